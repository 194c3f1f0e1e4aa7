// Results of statements, and the result of a write as the log records it.

import * as pb from '../../generated/messages.js'
import { malformed } from '../errors.ts'
import type { Failure } from '../failure.ts'
import type {
  RecordedResult,
  StatementDescription,
  StatementResult,
} from '../messages/statement.ts'
import { decodeMessage, encodeMessage, readOneOf } from './protobuf.ts'

/** The protobuf tag of `failure` in a RecordedResult: field 2, length-delimited. */
const FAILURE_TAG = 0x12

/** The result shares its memory with nothing, so that it may be sent to another thread as it is. */
export function encodeRecordedResult(result: RecordedResult): Uint8Array {
  return encodeMessage(pb.RecordedResult, { outcome: writeOutcome(result) }, 'own')
}

/** The byte fields of the result are views of `bytes`, not copies. */
export function decodeRecordedResult(bytes: Uint8Array): RecordedResult {
  const result = decodeMessage(pb.RecordedResult, bytes)
  const outcome = readOneOf(result.outcome, 'recorded write outcome')
  if (outcome.kind === 'notExecuted') return { kind: outcome.kind }
  if (outcome.kind === 'numberReused') return { kind: 'notExecuted', isNumberReused: true }
  if (outcome.kind === 'resultNotKept') return { kind: outcome.kind, limit: outcome.value }
  return outcome
}

/**
 * Returns the failure in an encoded RecordedResult, or undefined, without decoding, for any other
 * outcome.
 */
export function decodeRecordedFailure(bytes: Uint8Array): Failure | undefined {
  if (bytes[0] !== FAILURE_TAG) return undefined
  const result = decodeRecordedResult(bytes)
  return result.kind === 'failure' ? result.value : undefined
}

/** A large result has a buffer of its own, so that it can be transferred to another thread. */
export function encodeStatementResult(result: StatementResult): Uint8Array {
  return encodeMessage(pb.StatementResult, result, 'own-if-large')
}

/** The byte fields of the result are views of `bytes`, not copies. */
export function decodeStatementResult(bytes: Uint8Array): StatementResult {
  return decodeMessage(pb.StatementResult, bytes)
}

export function encodeDescription(description: StatementDescription): Uint8Array {
  return encodeMessage(pb.StatementDescription, description)
}

export function decodeDescription(bytes: Uint8Array): StatementDescription {
  return decodeMessage(pb.StatementDescription, bytes)
}

/** Joins the encoded RecordedResults of coalesced writes into one message. */
export function encodeResultList(results: readonly Uint8Array[]): Uint8Array {
  return encodeMessage(pb.ResultList, { results }, 'own')
}

/**
 * Returns the encoded RecordedResults as views of `bytes`. Throws MALFORMED unless there are
 * `count` of them.
 */
export function decodeResultList(bytes: Uint8Array, count: number): readonly Uint8Array[] {
  const { results } = decodeMessage(pb.ResultList, bytes)
  if (results.length === count) return results
  throw malformed(
    `wrong number of results for coalesced writes: expected ${count}, got ${results.length}`,
  )
}

function writeOutcome(result: RecordedResult): pb.RecordedResult['outcome'] {
  if (result.kind === 'notExecuted')
    return { kind: result.isNumberReused ? 'numberReused' : result.kind, value: true }
  if (result.kind === 'resultNotKept') return { kind: result.kind, value: result.limit }
  return result
}
