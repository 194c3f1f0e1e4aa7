// Writes and queries, which are nearly all requests. Encoded without intermediate objects: this costs half of what protobufjs does.

import { keyBytes, readOrderedKey, writeKey } from '../commit-codec.ts'
import { positionBytes, readOrderedPosition, writePosition } from '../position-codec.ts'
import { decodeBatch } from '../statement-codec.ts'
import type {
  ClientRequest,
  ClientRequestBody,
  Consistency,
  QueryRequest,
  WriteRequest,
} from '../../messages/client-request.ts'
import type { EncodedWrites } from '../../messages/statement.ts'
import { ABSENT, ProtobufReader } from '../../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
  textFieldBytes,
} from '../../protobuf/protobuf-writer.ts'

/** By the numbers that stand for them. */
export const CONSISTENCIES: readonly Consistency[] = ['linearizable', 'session', 'stale']

// Fields of a ClientRequest, and of a WriteRequest.
const WRITE = 13
const QUERY = 14
const EXECUTE = 2
const EXECUTE_COALESCED = 9

/** Undefined for any other request. */
export function encodeFrequentRequest(request: ClientRequest): Uint8Array | undefined {
  const { body } = request
  if (body.kind === 'query') return encodeQuery(request, body.value)
  if (body.kind !== 'write' || body.value.operation.kind !== 'execute') return undefined
  return encodeWriteRequest(request, body.value.request, body.value.operation.value)
}

/** Undefined for any other request, and for one whose fields are in another order. */
export function decodeFrequentRequest(bytes: Uint8Array): ClientRequest | undefined {
  const reader = new ProtobufReader(bytes)
  const id = reader.number(1)
  const group = reader.number(2)
  const timeoutMs = reader.number(3)
  const body = readWriteRequest(reader) ?? readQuery(reader)
  return body && { id, group, timeoutMs, body }
}

function begin(
  { id, group, timeoutMs }: ClientRequest,
  field: number,
  bodyBytes: number,
): ProtobufWriter {
  const headBytes = numberFieldBytes(id) + numberFieldBytes(group) + numberFieldBytes(timeoutMs)
  const writer = new ProtobufWriter(headBytes + lengthFieldBytes(bodyBytes))
  writer.number(1, id)
  writer.number(2, group)
  writer.number(3, timeoutMs)
  writer.begin(field, bodyBytes)
  return writer
}

function encodeWriteRequest(
  request: ClientRequest,
  key: WriteRequest['request'],
  { database, count, statements }: EncodedWrites,
): Uint8Array {
  const requestBytes = keyBytes(key)
  const isCoalesced = count > 1
  const writesBytes =
    textFieldBytes(database) +
    (isCoalesced ? numberFieldBytes(count) + bytesFieldBytes(statements) : statements.length)
  const bodyBytes = lengthFieldBytes(requestBytes) + lengthFieldBytes(writesBytes)
  const writer = begin(request, WRITE, bodyBytes)
  writer.begin(1, requestBytes)
  writeKey(writer, key)
  writer.begin(isCoalesced ? EXECUTE_COALESCED : EXECUTE, writesBytes)
  writer.text(1, database)
  if (isCoalesced) {
    writer.number(2, count)
    writer.bytes(3, statements)
  } else {
    writer.raw(statements)
  }
  return writer.finish()
}

function readWriteRequest(reader: ProtobufReader): ClientRequestBody | undefined {
  const write = reader.enter(WRITE)
  if (write === ABSENT) return undefined
  const request = readOrderedKey(reader, 1)
  const batch = reader.isNext(EXECUTE) ? reader.bytes(EXECUTE) : undefined
  const coalesced = batch ? undefined : readCoalesced(reader)
  reader.leave(write)
  if (!reader.isComplete) return undefined
  const value = batch ? decodeBatch(batch) : coalesced
  return value && { kind: 'write', value: { request, operation: { kind: 'execute', value } } }
}

function readCoalesced(reader: ProtobufReader): EncodedWrites | undefined {
  const message = reader.enter(EXECUTE_COALESCED)
  if (message === ABSENT) return undefined
  const database = reader.text(1)
  const count = reader.uint32(2)
  const statements = reader.bytes(3)
  reader.leave(message)
  return count > 0 ? { database, count, statements } : undefined
}

function encodeQuery(request: ClientRequest, query: QueryRequest): Uint8Array {
  const { database, statement, minimum, stalenessMaxMs, window } = query
  const consistency = CONSISTENCIES.indexOf(query.consistency)
  const minimumBytes = minimum ? positionBytes(minimum) : 0
  const queryBytes =
    textFieldBytes(database) +
    bytesFieldBytes(statement) +
    numberFieldBytes(consistency) +
    (minimum ? lengthFieldBytes(minimumBytes) : 0) +
    numberFieldBytes(stalenessMaxMs) +
    numberFieldBytes(window)
  const writer = begin(request, QUERY, queryBytes)
  writer.text(1, database)
  writer.bytes(2, statement)
  writer.number(3, consistency)
  if (minimum) {
    writer.begin(4, minimumBytes)
    writePosition(writer, minimum)
  }
  writer.number(5, stalenessMaxMs)
  writer.number(6, window)
  return writer.finish()
}

function readQuery(reader: ProtobufReader): ClientRequestBody | undefined {
  const query = reader.enter(QUERY)
  if (query === ABSENT) return undefined
  const database = reader.text(1)
  const statement = reader.bytes(2)
  const consistency = CONSISTENCIES[reader.number(3)]
  const minimum = readOrderedPosition(reader, 4)
  const stalenessMaxMs = reader.number(5)
  const window = reader.uint32(6)
  reader.leave(query)
  if (!reader.isComplete || consistency === undefined) return undefined
  const value = { database, statement, consistency, minimum, stalenessMaxMs, window }
  return { kind: 'query', value }
}
