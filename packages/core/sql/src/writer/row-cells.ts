// Encoded values (see value-codec.ts) as strings with one character for each byte, so that they can be
// compared and used as keys.

import { CellType, encodeIntegerCell } from '@quorumlite/wire'

const NUMBER_BYTES: readonly number[] = [0, 4, 8, 8]

export function integerCell(value: number | bigint): string {
  return latin1(encodeIntegerCell(value))
}

export function latin1({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1')
}

export function splitCells(cells: Uint8Array): string[] {
  const bytes = Buffer.from(cells.buffer, cells.byteOffset, cells.length)
  const values: string[] = []
  for (let at = 0; at < bytes.length;) {
    const tag = bytes.readUInt32LE(at)
    const length = (tag & 7) < CellType.text ? NUMBER_BYTES[tag & 7]! : tag >>> 3
    values.push(bytes.toString('latin1', at, (at += 4 + ((length + 3) & ~3))))
  }
  return values
}

/** The sizes of the serial types below 10: https://sqlite.org/fileformat2.html#record_format */
const SERIAL_BYTES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0]
const SERIAL_REAL = 7

/** Converts the first fields of a record to cells. */
export function recordToCells(record: Uint8Array, fields: number): string {
  const bytes = Buffer.from(record.buffer, record.byteOffset, record.length)
  let at = 0
  const readVarint = (): number => {
    let value = 0
    do value = value * 128 + (bytes[at]! & 127)
    while (bytes[at++]! > 127)
    return value
  }
  let offset = readVarint()
  let key = ''
  for (let field = 0; field < fields; field++) {
    const type = readVarint()
    const payload = bytes.subarray(offset, (offset += SERIAL_BYTES[type] ?? (type - 12) >> 1))
    if (type >= 12) key += cell(type % 2 ? CellType.text : CellType.blob, payload)
    else if (type === 0) key += cell(CellType.null, payload)
    else if (type === SERIAL_REAL) key += cell(CellType.double, Buffer.from(payload).reverse())
    else if (type > SERIAL_REAL) key += integerCell(type - 8)
    else
      key += integerCell(BigInt.asIntN(8 * payload.length, BigInt(`0x0${payload.toString('hex')}`)))
  }
  return key
}

function cell(type: number, payload: Buffer): string {
  const bytes = Buffer.alloc(4 + ((payload.length + 3) & ~3))
  bytes.writeUInt32LE(((payload.length << 3) | type) >>> 0)
  payload.copy(bytes, 4)
  return bytes.toString('latin1')
}
