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

/** Field 2 of a RecordedResult, length-delimited. */
const FAILURE_TAG = 0x12

/** The result shares its memory with nothing, so that it may be sent to another thread as it is. */
export function encodeRecordedResult(result: RecordedResult): Uint8Array {
  return encodeMessage(pb.RecordedResult, { outcome: writeOutcome(result) }, 'own')
}

/** Byte fields are views of `bytes`. */
export function decodeRecordedResult(bytes: Uint8Array): RecordedResult {
  const result = decodeMessage(pb.RecordedResult, bytes)
  const outcome = readOneOf(result.outcome, 'the outcome of a recorded result')
  if (outcome.kind === 'notExecuted') return { kind: outcome.kind }
  if (outcome.kind === 'resultNotKept') return { kind: outcome.kind, limit: outcome.value }
  return outcome
}

/** The failure in a result of `encodeRecordedResult`. Other results are not decoded. */
export function decodeRecordedFailure(bytes: Uint8Array): Failure | undefined {
  if (bytes[0] !== FAILURE_TAG) return undefined
  const result = decodeRecordedResult(bytes)
  return result.kind === 'failure' ? result.value : undefined
}

/** Has its own memory, as the result of `encodeRecordedResult`. */
export function encodeStatementResult(result: StatementResult): Uint8Array {
  return encodeMessage(pb.StatementResult, result, 'own')
}

/** Byte fields are views of `bytes`. */
export function decodeStatementResult(bytes: Uint8Array): StatementResult {
  return decodeMessage(pb.StatementResult, bytes)
}

export function encodeDescription(description: StatementDescription): Uint8Array {
  return encodeMessage(pb.StatementDescription, description)
}

export function decodeDescription(bytes: Uint8Array): StatementDescription {
  return decodeMessage(pb.StatementDescription, bytes)
}

/** Of encoded RecordedResults, for coalesced writes. */
export function encodeResultList(results: readonly Uint8Array[]): Uint8Array {
  return encodeMessage(pb.ResultList, { results }, 'own')
}

/** Views of `bytes`. Throws MALFORMED if there are not `count` results. */
export function decodeResultList(bytes: Uint8Array, count: number): readonly Uint8Array[] {
  const { results } = decodeMessage(pb.ResultList, bytes)
  if (results.length === count) return results
  throw malformed(`there are ${results.length} results for ${count} coalesced writes`)
}

function writeOutcome(result: RecordedResult): pb.RecordedResult['outcome'] {
  if (result.kind === 'notExecuted') return { kind: result.kind, value: true }
  if (result.kind === 'resultNotKept') return { kind: result.kind, value: result.limit }
  return result
}
