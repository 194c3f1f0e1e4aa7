// The answer to a write. Measured first and written once by the leader, read without protobufjs' objects by the driver.

import { positionBytes, readOrderedPosition, writePosition } from '../position-codec.ts'
import type { ClientResponse, WriteResult } from '../../messages/client-response.ts'
import { ABSENT, ProtobufReader } from '../../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
} from '../../protobuf/protobuf-writer.ts'

export function encodeWriteResult(
  id: number,
  { position, result, count }: WriteResult,
): Uint8Array {
  const placeBytes = positionBytes(position)
  const recordedBytes =
    lengthFieldBytes(placeBytes) + bytesFieldBytes(result) + numberFieldBytes(count)
  const writer = new ProtobufWriter(numberFieldBytes(id) + lengthFieldBytes(recordedBytes))
  writer.number(1, id)
  writer.begin(13, recordedBytes)
  writer.begin(1, placeBytes)
  writePosition(writer, position)
  writer.bytes(2, result)
  writer.number(3, count)
  return writer.finish()
}

/** Undefined for any other answer, and for one that is not as `encodeRecorded` writes it. */
export function decodeWriteResult(bytes: Uint8Array): ClientResponse | undefined {
  const reader = new ProtobufReader(bytes)
  const id = reader.number(1)
  const recorded = reader.enter(13)
  if (recorded === ABSENT) return undefined
  const position = readOrderedPosition(reader, 1)
  if (!position) return undefined
  const result = reader.bytes(2)
  const count = reader.uint32(3)
  reader.leave(recorded)
  if (!reader.isComplete) return undefined
  return { id, body: { kind: 'writeResult', value: { position, result, count } } }
}
