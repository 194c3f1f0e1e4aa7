// Results of statements, and the result of a write as the log records it.

import { malformed } from '../errors.ts'
import type { Failure } from '../failure.ts'
import type { BatchResult, RecordedResult, StatementResult } from '../messages/statement.ts'
import {
  type Maybe,
  readBytes,
  readFlag,
  readList,
  readNumber,
  readPlainList,
  readText,
} from '../protobuf/fields.ts'
import { ABSENT, ProtobufReader } from '../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
  textItemBytes,
} from '../protobuf/protobuf-writer.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'

/** The result shares its memory with nothing, so that it may be sent to another thread as it is. */
export function encodeRecordedResult(result: RecordedResult): Uint8Array {
  if (result.kind === 'ok') return encodeOk(result.value)
  return encodeMessage(pb.RecordedResult, writeWithoutRows(result), WITHOUT_ROWS_BYTES).slice()
}

/** Byte fields are views of `bytes`. */
export function decodeRecordedResult(bytes: Uint8Array): RecordedResult {
  const ok = decodeOk(bytes)
  if (ok) return ok
  const result = decodeMessage(pb.RecordedResult, bytes)
  switch (result.outcome) {
    case 'ok':
      return { kind: 'ok', value: { results: readList(result.ok?.results, readStatementResult) } }
    case 'failure':
      return { kind: 'failure', value: readFailure(result.failure) }
    case 'notExecuted':
      return { kind: 'notExecuted' }
    case 'resultNotKept':
      return { kind: 'resultNotKept', limit: readText(result.resultNotKept) }
    default:
      throw malformed('the outcome of a recorded result is missing')
  }
}

/** Field 2 of a RecordedResult, length-delimited. */
const FAILURE_TAG = 0x12

/** The failure in a result of `encodeRecordedResult`. Other results are not decoded. */
export function decodeRecordedFailure(bytes: Uint8Array): Failure | undefined {
  if (bytes[0] !== FAILURE_TAG) return undefined
  return readFailure(decodeMessage(pb.RecordedResult, bytes).failure)
}

export function encodeStatementResult(result: StatementResult): Uint8Array {
  return encodeMessage(pb.StatementResult, result, resultCapacity(result))
}

/** Byte fields are views of `bytes`. */
export function decodeStatementResult(bytes: Uint8Array): StatementResult {
  return readStatementResult(decodeMessage(pb.StatementResult, bytes))
}

function readStatementResult(result: pb.StatementResult.$Properties): StatementResult {
  return {
    changes: readNumber(result.changes),
    lastInsertRowid: readBytes(result.lastInsertRowid),
    columns: readPlainList(result.columns),
    rowCount: readNumber(result.rowCount),
    cells: readBytes(result.cells),
  }
}

export function readFailure(failure: Maybe<pb.Failure.$Properties>): Failure {
  return {
    code: readText(failure?.code),
    message: readText(failure?.message),
    hint: readText(failure?.hint),
    retryable: readFlag(failure?.retryable),
    sqliteCode: readNumber(failure?.sqliteCode),
    sqlOffset: failure?.sqlOffset ?? undefined,
    leaderId: readNumber(failure?.leaderId),
    leaderAddresses: readPlainList(failure?.leaderAddresses),
    statementIndex: failure?.statementIndex ?? undefined,
    rowIndex: failure?.rowIndex ?? undefined,
  }
}

/** Room for a result of so many columns, besides its cells. */
function resultCapacity(result: {
  readonly columns: readonly string[]
  readonly cells: Uint8Array
}): number {
  return result.cells.length + result.columns.length * 16 + 64
}

function encodeOk({ results }: BatchResult): Uint8Array {
  let batchBytes = 0
  for (const result of results) batchBytes += lengthFieldBytes(resultBytes(result))
  const writer = new ProtobufWriter(lengthFieldBytes(batchBytes), 'own')
  writer.begin(1, batchBytes)
  for (const result of results) {
    writer.begin(1, resultBytes(result))
    writer.number(1, result.changes)
    writer.bytes(2, result.lastInsertRowid)
    for (const column of result.columns) writer.textItem(3, column)
    writer.number(4, result.rowCount)
    writer.bytes(5, result.cells)
  }
  return writer.finish()
}

function resultBytes(result: StatementResult): number {
  let bytes =
    numberFieldBytes(result.changes) +
    bytesFieldBytes(result.lastInsertRowid) +
    numberFieldBytes(result.rowCount) +
    bytesFieldBytes(result.cells)
  for (const column of result.columns) bytes += textItemBytes(column)
  return bytes
}

/** Undefined if it is another outcome, or not as `encodeOk` writes one. */
function decodeOk(bytes: Uint8Array): RecordedResult | undefined {
  const reader = new ProtobufReader(bytes)
  const batch = reader.enter(1)
  if (batch === ABSENT) return undefined
  const results: StatementResult[] = []
  for (let message = reader.enter(1); message !== ABSENT; message = reader.enter(1)) {
    const changes = reader.number(1)
    const lastInsertRowid = reader.bytes(2)
    const columns: string[] = []
    while (reader.isNext(3)) columns.push(reader.text(3))
    const rowCount = reader.number(4)
    results.push({ changes, lastInsertRowid, columns, rowCount, cells: reader.bytes(5) })
    reader.leave(message)
  }
  reader.leave(batch)
  return reader.isComplete ? { kind: 'ok', value: { results } } : undefined
}

type WithoutRows = Exclude<RecordedResult, { kind: 'ok' }>

function writeWithoutRows(result: WithoutRows): pb.RecordedResult.$Properties {
  if (result.kind === 'resultNotKept') return { resultNotKept: result.limit }
  return result.kind === 'failure' ? { failure: result.value } : { notExecuted: true }
}

const WITHOUT_ROWS_BYTES = 256

/** Of encoded RecordedResults, for coalesced writes. */
export function encodeResultList(results: readonly Uint8Array[]): Uint8Array {
  let bytes = 0
  for (const result of results) bytes += lengthFieldBytes(result.length)
  const writer = new ProtobufWriter(bytes, 'own')
  for (const result of results) writer.bytes(1, result)
  return writer.finish()
}

/** Views of `bytes`. Throws MALFORMED if there are not `count` results. */
export function decodeResultList(bytes: Uint8Array, count: number): Uint8Array[] {
  const reader = new ProtobufReader(bytes)
  const ordered: Uint8Array[] = []
  while (reader.isNext(1)) ordered.push(reader.bytes(1))
  // A newer version may have added fields.
  const results = reader.isComplete
    ? ordered
    : readPlainList(decodeMessage(pb.ResultList, bytes).results)
  if (results.length === count) return [...results]
  throw malformed(`there are ${results.length} results for ${count} coalesced writes`)
}
