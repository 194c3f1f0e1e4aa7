// https://sqlite.org/fileformat2.html#record_format

import { ByteReader, ByteWriter, DamagedFile, toCount, toInt64 } from '../virtual-indexes/bytes.ts'
import type { ShadowValue } from '../virtual-indexes/shadow-rows.ts'

/** The sizes of the serial types 1 to 6. */
const INTEGER_BYTES = [1, 2, 3, 4, 6, 8]
const [FLOAT, ZERO, ONE, FIRST_BLOB] = [7, 8, 9, 12]

/** Blobs are views of the record. @throws DamagedFile */
export function decodeRecord(record: Buffer): ShadowValue[] {
  const header = new ByteReader(record)
  const headerBytes = toCount(header.varint())
  const body = new ByteReader(record, headerBytes)
  const values: ShadowValue[] = []
  while (header.at < headerBytes) values.push(readValue(toCount(header.varint()), body))
  return values
}

/** Returns up to `countMax` leading values of a record, whose end may be missing. */
export function decodeRecordStart(start: Buffer, countMax: number): ShadowValue[] {
  const values: ShadowValue[] = []
  try {
    const header = new ByteReader(start)
    const headerBytes = toCount(header.varint())
    const body = new ByteReader(start, headerBytes)
    while (header.at < headerBytes && values.length < countMax)
      values.push(readValue(toCount(header.varint()), body))
  } catch (error) {
    if (!(error instanceof DamagedFile)) throw error
  }
  return values
}

function readValue(type: number, body: ByteReader): ShadowValue {
  const { bytes } = body
  if (type === 0) return null
  if (type === ZERO || type === ONE) return type - ZERO
  if (type === FLOAT) return bytes.readDoubleBE(body.skip(8))
  if (type >= FIRST_BLOB) {
    const value = bytes.subarray(body.skip(Math.floor((type - FIRST_BLOB) / 2)), body.at)
    return type % 2 === 0 ? value : value.toString()
  }
  const size = INTEGER_BYTES[type - 1]
  if (size === undefined) throw new DamagedFile()
  const at = body.skip(size)
  return size === 8 ? toInt64(bytes.readBigInt64BE(at)) : bytes.readIntBE(at, size)
}

/** Encodes a few values, whose header is shorter than 128 bytes. Numbers must be integers. */
export function encodeRecord(values: readonly ShadowValue[]): Buffer {
  const types = new ByteWriter()
  const contents = values.map((value) => {
    const [type, content] = encodeValue(value)
    types.varint(type)
    return content
  })
  return Buffer.concat([Uint8Array.of(types.length + 1), types.take(), ...contents])
}

function encodeValue(value: ShadowValue): [type: number, content: Uint8Array] {
  if (value === null) return [0, new Uint8Array(0)]
  if (Buffer.isBuffer(value)) return [FIRST_BLOB + 2 * value.length, value]
  if (typeof value === 'string')
    return [FIRST_BLOB + 1 + 2 * Buffer.byteLength(value), Buffer.from(value)]
  const content = Buffer.alloc(8)
  content.writeBigInt64BE(BigInt(value))
  const type = INTEGER_BYTES.findIndex(
    (it) => BigInt.asIntN(8 * it, BigInt(value)) === BigInt(value),
  )
  return [type + 1, content.subarray(8 - INTEGER_BYTES[type]!)]
}
