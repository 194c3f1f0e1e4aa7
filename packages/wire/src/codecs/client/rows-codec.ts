// Rows on their way to a driver. Measured first and written once by the node, read without protobufjs' objects by the driver.

import { positionBytes, readOrderedPosition, writePosition } from '../position-codec.ts'
import type { ClientResponse, Rows } from '../../messages/client-response.ts'
import { ABSENT, ProtobufReader } from '../../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
  textItemBytes,
} from '../../protobuf/protobuf-writer.ts'

export function encodeRows(id: number, rows: Rows): Uint8Array {
  const { columns, rowCount, cells, last, unfinished, position, nodeId } = rows
  const placeBytes = position ? positionBytes(position) : 0
  let rowsBytes =
    numberFieldBytes(rowCount) +
    bytesFieldBytes(cells) +
    numberFieldBytes(last ? 1 : 0) +
    (position ? lengthFieldBytes(placeBytes) : 0) +
    numberFieldBytes(nodeId) +
    numberFieldBytes(unfinished ? 1 : 0)
  for (const column of columns) rowsBytes += textItemBytes(column)

  const writer = new ProtobufWriter(numberFieldBytes(id) + lengthFieldBytes(rowsBytes))
  writer.number(1, id)
  writer.begin(14, rowsBytes)
  for (const column of columns) writer.textItem(1, column)
  writer.number(2, rowCount)
  writer.bytes(3, cells)
  writer.flag(4, last)
  if (position) {
    writer.begin(5, placeBytes)
    writePosition(writer, position)
  }
  writer.number(6, nodeId)
  writer.flag(7, unfinished)
  return writer.finish()
}

/** Undefined for any other answer, and for one that is not as `encodeRows` writes it. */
export function decodeRowsResponse(bytes: Uint8Array): ClientResponse | undefined {
  const reader = new ProtobufReader(bytes)
  const id = reader.number(1)
  const rows = reader.enter(14)
  if (rows === ABSENT) return undefined
  const columns: string[] = []
  while (reader.isNext(1)) columns.push(reader.text(1))
  const value: Rows = {
    columns,
    rowCount: reader.number(2),
    cells: reader.bytes(3),
    last: reader.flag(4),
    position: readOrderedPosition(reader, 5),
    nodeId: reader.number(6),
    unfinished: reader.flag(7),
  }
  reader.leave(rows)
  return reader.isComplete ? { id, body: { kind: 'rows', value } } : undefined
}
