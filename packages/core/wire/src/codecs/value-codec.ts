// Encodes SQL values as cells. A cell is a little-endian u32 tag and the payload, padded to a
// multiple of four bytes. The low three bits of the tag are the type, and the rest is the length of
// the payload. SQLite in WASM reads and writes the same cells, so rows are not decoded between the
// page and the client. The WASM side writes a length of 0 for numbers, because their type
// determines it.

import assert from 'node:assert'
import { isFloat32Array, isNumberObject, isUint8Array } from 'node:util/types'
import type { Parameters } from '../../generated/messages.js'
import { orderByNumbers, type ParameterNumbers } from '../browser/array-binder.ts'
import { malformed, QuorumliteError } from '../errors.ts'
import { limitExceeded } from '../limit-errors.ts'
import { PARAMETERS_MAX, UPLOADED_BATCH_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts'
import { invalidParameters } from '../sql/order-parameters.ts'
import {
  describeType,
  type IntegerMode,
  type SqlParameter,
  type SqlParameters,
  type SqlValue,
} from '../sql/sql-value.ts'
import { toBuffer } from '../to-buffer.ts'
import { EMPTY_BYTES, plainView } from './protobuf.ts'

/** The parameters of one statement. */
export type EncodedParameters = Parameters

export const CellType = {
  null: 0,
  int32: 1,
  int64: 2,
  double: 3,
  text: 4,
  blob: 5,
} as const

/** Payload length of the types with a fixed one. */
const NUMBER_BYTES: readonly (number | undefined)[] = [0, 4, 8, 8]

const TAG_BYTES = 4
const COUNT_BYTES = 4
const INT64_MIN = -(2n ** 63n)
const INT64_MAX = 2n ** 63n - 1n
export const NO_PARAMETERS: EncodedParameters = Object.freeze({
  cells: EMPTY_BYTES,
  names: Object.freeze([]),
})

/**
 * Encodes parameters. Safe integers are sent as integers, other numbers as doubles. Throws
 * INVALID_PARAMETER, INTEGER_OUT_OF_RANGE or INVALID_ARGUMENT (too many, too large), naming the
 * parameter.
 *
 * @param checkBytes throws if the encoded size is too large, before anything is copied
 * @param numbers the result of `numbersToBind`
 * @example
 * encodeParameters([1, 'one', null])
 * encodeParameters({ id: 1, name: 'one' })
 */
export function encodeParameters(
  parameters: SqlParameters,
  checkBytes: (bytes: number) => void = checkBatchBytes,
  numbers?: ParameterNumbers,
): EncodedParameters {
  if (typeof parameters !== 'object' || parameters === null) {
    throw new QuorumliteError(
      'INVALID_PARAMETER',
      `invalid parameters: expected an array or an object, got ${parameters === null ? 'null' : typeof parameters}`,
      {
        hint: 'Pass an array for positional parameters, or an object for named parameters.',
      },
    )
  }
  if (isPositional(parameters)) {
    if (parameters.length === 0) return NO_PARAMETERS
    const values = numbers ? orderByNumbers(numbers, parameters, invalidParameters) : parameters
    return {
      cells: encodeCounted(values, nameByNumber(numbers), checkBytes),
      names: NO_PARAMETERS.names,
    }
  }
  const names = Object.keys(parameters)
  if (names.length === 0) return NO_PARAMETERS
  const cells = encodeCounted(
    Object.values(parameters),
    (i) => `parameter '${names[i]}'`,
    checkBytes,
  )
  return { cells, names }
}

/**
 * Call this while a batch is encoded, because many parameters can refer to one large value.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function checkBatchBytes(bytes: number): void {
  if (bytes <= UPLOADED_BATCH_BYTES_MAX) return
  throw limitExceeded(
    'INVALID_ARGUMENT',
    'batchBytesMax',
    `the batch is at least ${bytes} bytes, exceeding the maximum of ${UPLOADED_BATCH_BYTES_MAX}`,
    { hint: 'Split the batch, or execute its statements individually in a transaction.' },
  )
}

/** Encodes rows of parameters into one buffer, for a statement that runs once for each. */
export class ParameterRows {
  readonly #names: readonly string[]
  readonly #numbers: ParameterNumbers | undefined
  readonly #naming: Naming
  #buffer = Buffer.alloc(4096)
  #bytes = 0

  /**
   * @param names one for each value of a row, or none for positional parameters
   * @param numbers the result of `numbersToBind`
   */
  constructor(names: readonly string[], numbers?: ParameterNumbers) {
    this.#names = names
    this.#numbers = numbers
    this.#naming = names.length === 0 ? nameByNumber(numbers) : (i) => `parameter '${names[i]}'`
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Appends one row. It throws the same errors as `encodeParameters`. */
  add(row: readonly SqlParameter[], checkBytes?: (bytes: number) => void): void {
    const values = this.#numbers ? orderByNumbers(this.#numbers, row, invalidParameters) : row
    const end = this.#bytes + COUNT_BYTES + cellsBytes(values, this.#naming)
    checkBatchBytes(end)
    checkBytes?.(end)
    if (end > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.#buffer], Math.max(end, 2 * this.#buffer.length))
    }
    let at = this.#buffer.writeUInt32LE(values.length, this.#bytes)
    for (const value of values) at = writeCell(this.#buffer, at, value)
    this.#bytes = at
  }

  finish(): EncodedParameters {
    const cells = plainView(this.#buffer.subarray(0, this.#bytes))
    return { cells, names: this.#names, many: true }
  }
}

/** Decodes parameters; booleans become numbers. Blobs are views of `cells`. */
export function decodeParameters(cells: Uint8Array, integers: IntegerMode = 'mixed'): SqlValue[] {
  if (cells.length === 0) return []
  if (cells.length < COUNT_BYTES) throw malformed('encoded parameter count is truncated')
  const reader = new CellReader(cells, COUNT_BYTES)
  const count = new DataView(cells.buffer, cells.byteOffset, COUNT_BYTES).getUint32(0, true)
  if (count * TAG_BYTES > cells.length) {
    throw malformed(`parameter count ${count} is too large for ${cells.length} bytes of data`)
  }
  const values: SqlValue[] = []
  for (let i = 0; i < count; i++) values.push(reader.next(integers, nameByPosition, i))
  reader.end()
  return values
}

/** Encodes cells without a count: one or several rows. */
export function encodeCells(values: readonly SqlParameter[]): Uint8Array {
  const cells = zeroes(cellsBytes(values, nameByPosition))
  writeCells(values, cells, 0)
  return plainView(cells)
}

/** Encodes one integer. Faster than `encodeCells`, for the row id of each insert. */
export function encodeIntegerCell(value: number | bigint): Uint8Array {
  if (typeof value === 'bigint' || (value | 0) !== value) return encodeCells([value])
  const cell = new Uint8Array(TAG_BYTES + 4)
  cell[0] = (4 << 3) | CellType.int32
  for (let i = 0; i < 4; i++) cell[TAG_BYTES + i] = value >> (8 * i)
  return cell
}

/**
 * Rows as arrays of values. Throws INTEGER_OUT_OF_RANGE, naming the column, for an integer that
 * `integers` cannot give, and MALFORMED. Blobs are views of `cells`: copy what outlives the frame.
 */
export function decodeRows(
  cells: Uint8Array,
  rowCount: number,
  columns: readonly string[],
  integers: IntegerMode = 'number',
): SqlValue[][] {
  if (rowCount === 0 && cells.length === 0) return []
  const width = columns.length
  if (rowCount * width * TAG_BYTES > cells.length || (width === 0 && rowCount > 0)) {
    throw malformed(
      `row data is too short: ${cells.length} bytes for row count ${rowCount} and column count ${width}`,
    )
  }
  const reader = new CellReader(cells, 0)
  const nameByColumn = (i: number): string => `column '${columns[i]}'`
  const rows: SqlValue[][] = []
  // An array that grows by `push` has room for at least 17 values. `map` allocates the exact size.
  const readValue = (_: string, i: number): SqlValue => reader.next(integers, nameByColumn, i)
  for (let row = 0; row < rowCount; row++) rows.push(columns.map(readValue))
  reader.end()
  return rows
}

/** V8's memory overhead for each row array and each kind of value. */
export const DECODED_BYTES = { row: 64, null: 8, int32: 32, value: 32, blob: 208 } as const

/** Estimates the memory that `decodeRows` needs for these rows. That can be 50 times their size. */
export function decodedBytes(
  cells: Uint8Array,
  rowCount: number,
  overhead: Readonly<Record<keyof typeof DECODED_BYTES, number>> = DECODED_BYTES,
): number {
  let total = rowCount * overhead.row
  for (let at = 0; at + TAG_BYTES <= cells.length;) {
    const tag = readInt32(cells, at)
    const [type, bytes] = [tag & 7, tag >>> 3]
    if (type === CellType.null) total += overhead.null
    else if (type === CellType.int32) total += bytes + overhead.int32
    else total += bytes + (type === CellType.blob ? overhead.blob : overhead.value)
    at += cellBytesOf(tag)
  }
  return total
}

/**
 * Splits encoded rows into slices of whole rows, each with about `cellsPerSlice` values. Whatever is
 * malformed stays in the last slice, for `decodeRows` to refuse.
 */
export function* sliceRows(
  { cells, rowCount }: { readonly cells: Uint8Array; readonly rowCount: number },
  width: number,
  cellsPerSlice: number,
): Generator<{ cells: Uint8Array; rowCount: number }, void> {
  const rowsPerSlice = Math.ceil(cellsPerSlice / width)
  for (; rowCount > rowsPerSlice; rowCount -= rowsPerSlice) {
    let at = 0
    for (let i = 0; i < rowsPerSlice * width && at + TAG_BYTES <= cells.length; i++)
      at += cellBytesOf(readInt32(cells, at))
    yield { cells: cells.subarray(0, at), rowCount: rowsPerSlice }
    cells = cells.subarray(at)
  }
  yield { cells, rowCount }
}

function cellBytesOf(tag: number): number {
  return TAG_BYTES + padded(tag >>> 3 || (NUMBER_BYTES[tag & 7] ?? 0))
}

/** Decodes one value; undefined for no bytes, as in `lastInsertRowid` of a statement that inserted nothing. */
export function decodeCell(
  cell: Uint8Array,
  integers: IntegerMode = 'number',
): SqlValue | undefined {
  if (cell.length === 0) return undefined
  const reader = new CellReader(cell, 0)
  const value = reader.next(integers, () => 'the value', 0)
  reader.end()
  return value
}

/** Returns the name of a value by its position, for error messages. */
type Naming = (position: number) => string

const nameByPosition: Naming = (i) => `parameter ${i + 1}`

function nameByNumber(numbers: ParameterNumbers | undefined): Naming {
  return numbers ? (i) => `parameter ${numbers[i]}` : nameByPosition
}

function isPositional(parameters: SqlParameters): parameters is readonly SqlParameter[] {
  return Array.isArray(parameters)
}

function encodeCounted(
  values: readonly SqlParameter[],
  naming: Naming,
  checkBytes: (bytes: number) => void,
): Uint8Array {
  if (values.length > PARAMETERS_MAX) {
    throw limitExceeded(
      'INVALID_ARGUMENT',
      'parametersMax',
      `statement has ${values.length} parameters, but the maximum is ${PARAMETERS_MAX}`,
    )
  }
  const bytes = COUNT_BYTES + cellsBytes(values, naming)
  checkBytes(bytes)
  const cells = zeroes(bytes)
  cells.writeUInt32LE(values.length, 0)
  writeCells(values, cells, COUNT_BYTES)
  return plainView(cells)
}

/** Allocates zeroed bytes. Unlike `Buffer.alloc`, it takes small buffers from Node's pool. */
function zeroes(bytes: number): Buffer {
  return Buffer.allocUnsafe(bytes).fill(0)
}

function cellsBytes(values: readonly SqlParameter[], naming: Naming): number {
  let bytes = 0
  for (let i = 0; i < values.length; i++) bytes += TAG_BYTES + payloadBytes(values[i], naming, i)
  return bytes
}

/** Validates a value and returns the bytes of its padded payload. */
function payloadBytes(value: unknown, naming: Naming, i: number): number {
  switch (typeof value) {
    case 'number':
      return (value | 0) === value ? 4 : doubleBytes(value, naming, i)
    case 'bigint':
      if (value < INT64_MIN || value > INT64_MAX) {
        throw new QuorumliteError(
          'INTEGER_OUT_OF_RANGE',
          `${naming(i)} is out of range for a 64-bit integer`,
          { hint: 'Store the value as text or as a floating-point number.' },
        )
      }
      return isInt32(value) ? 4 : 8
    case 'boolean':
      return 4
    case 'string':
      return padded(checkLength(Buffer.byteLength(value), naming, i))
    default:
      if (value === null) return 0
      if (isUint8Array(value) || isFloat32Array(value)) {
        if (isDetached(value)) {
          throw new QuorumliteError(
            'INVALID_PARAMETER',
            `${naming(i)} is a detached (transferred) ${value[Symbol.toStringTag]}, which cannot be bound`,
            value instanceof Date ? { hint: 'Pass date.toISOString().' } : {},
          )
        }
        return padded(checkLength(value.byteLength, naming, i))
      }
      if (isNumberObject(value)) return doubleBytes(value.valueOf(), naming, i)
      throw new QuorumliteError(
        'INVALID_PARAMETER',
        `${naming(i)} is ${describeType(value)}, which cannot be bound`,
      )
  }
}

/** SQLite would turn NaN into NULL. */
function doubleBytes(value: number, naming: Naming, i: number): number {
  if (!Number.isNaN(value)) return 8
  throw invalidParameters(`${naming(i)} is NaN, which SQLite cannot store`)
}

/**
 * Whether the buffer was transferred to another thread. Without this check, such a value would be
 * stored as an empty blob.
 */
function isDetached(value: Uint8Array | Float32Array): boolean {
  return value.length === 0 && 'detached' in value.buffer && value.buffer.detached
}

function checkLength(bytes: number, naming: Naming, i: number): number {
  if (bytes <= VALUE_BYTES_MAX) return bytes
  throw limitExceeded(
    'INVALID_ARGUMENT',
    'valueBytesMax',
    `${naming(i)} is ${bytes} bytes long, but the maximum is ${VALUE_BYTES_MAX}`,
  )
}

/**
 * Writes validated values at `offset` into `target`, which is zeroed and has exactly the required
 * length.
 */
function writeCells(values: readonly SqlParameter[], target: Buffer, offset: number): void {
  let at = offset
  for (const value of values) at = writeCell(target, at, value)
  assert(at === target.length, 'the encoded cells match their computed length')
}

function writeCell(buffer: Buffer, at: number, value: SqlParameter): number {
  const payload = at + TAG_BYTES
  const tag = (type: number, bytes: number): number => {
    buffer.writeUInt32LE(((bytes << 3) | type) >>> 0, at)
    return payload + padded(bytes)
  }
  if (value === null) return tag(CellType.null, 0)
  if (typeof value === 'string') {
    return tag(CellType.text, buffer.write(value, payload, 'utf8'))
  }
  if (typeof value === 'number') {
    if ((value | 0) === value) {
      buffer.writeInt32LE(value, payload)
      return tag(CellType.int32, 4)
    }
    if (Number.isSafeInteger(value)) {
      buffer.writeBigInt64LE(BigInt(value), payload)
      return tag(CellType.int64, 8)
    }
    buffer.writeDoubleLE(value, payload)
    return tag(CellType.double, 8)
  }
  if (typeof value === 'bigint') {
    if (isInt32(value)) {
      buffer.writeInt32LE(Number(value), payload)
      return tag(CellType.int32, 4)
    }
    buffer.writeBigInt64LE(value, payload)
    return tag(CellType.int64, 8)
  }
  if (typeof value === 'boolean') {
    buffer.writeInt32LE(value ? 1 : 0, payload)
    return tag(CellType.int32, 4)
  }
  if (isFloat32Array(value)) {
    buffer.set(new Uint8Array(value.buffer, value.byteOffset, value.byteLength), payload)
    return tag(CellType.blob, value.byteLength)
  }
  if (!isUint8Array(value)) {
    buffer.writeDoubleLE(value.valueOf(), payload)
    return tag(CellType.double, 8)
  }
  buffer.set(value, payload)
  return tag(CellType.blob, value.length)
}

function isInt32(value: bigint): boolean {
  return value >= -0x8000_0000n && value <= 0x7fff_ffffn
}

function padded(bytes: number): number {
  return (bytes + 3) & ~3
}

class CellReader {
  readonly #cells: Uint8Array
  #buffer: Buffer | undefined
  #at: number

  constructor(cells: Uint8Array, offset: number) {
    // A plain view, so that blobs are plain views too: the slice() of a Buffer would not copy.
    this.#cells = Buffer.isBuffer(cells) ? plainView(cells) : cells
    this.#at = offset
  }

  next(integers: IntegerMode, naming: Naming, position: number): SqlValue {
    const cells = this.#cells
    const start = this.#at + TAG_BYTES
    if (start > cells.length) throw malformed('encoded SQL value has a truncated tag')
    const tag = readInt32(cells, this.#at)
    const bytes = tag >>> 3 || (NUMBER_BYTES[tag & 7] ?? 0)
    const end = start + padded(bytes)
    if (end > cells.length) throw malformed('encoded SQL value is truncated')
    this.#at = end
    switch (tag & 7) {
      case CellType.text:
        // Invalid UTF-8 is accepted, because SQLite stores any bytes as text.
        return this.#view.toString('utf8', start, start + bytes)
      case CellType.blob:
        return cells.subarray(start, start + bytes)
      case CellType.int32: {
        if (bytes !== 4) throw malformed(`invalid length ${bytes} for an int32 value`)
        const value = readInt32(cells, start)
        return integers === 'bigint' ? BigInt(value) : value
      }
      case CellType.int64:
        if (bytes !== 8) throw malformed(`invalid length ${bytes} for an int64 value`)
        return toJsInteger(this.#view.readBigInt64LE(start), integers, naming, position)
      case CellType.double:
        if (bytes !== 8) throw malformed(`invalid length ${bytes} for a double value`)
        return this.#view.readDoubleLE(start)
      case CellType.null:
        if (bytes !== 0) throw malformed(`invalid length ${bytes} for a null value`)
        return null
      default:
        throw malformed(`unknown SQL value type ${tag & 7}`)
    }
  }

  get #view(): Buffer {
    return (this.#buffer ??= toBuffer(this.#cells))
  }

  end(): void {
    if (this.#at !== this.#cells.length) {
      throw malformed(
        `unexpected data of length ${this.#cells.length - this.#at} after the last SQL value`,
      )
    }
  }
}

/** Reads a little-endian int32 from single bytes, because creating a DataView costs more. */
function readInt32(cells: Uint8Array, at: number): number {
  return cells[at]! | (cells[at + 1]! << 8) | (cells[at + 2]! << 16) | (cells[at + 3]! << 24)
}

function toJsInteger(
  value: bigint,
  integers: IntegerMode,
  naming: Naming,
  position: number,
): number | bigint {
  if (integers === 'bigint') return value
  const number = Number(value)
  if (Number.isSafeInteger(number)) return number
  if (integers === 'mixed') return value
  throw new QuorumliteError(
    'INTEGER_OUT_OF_RANGE',
    `${naming(position)} is ${value}, which is outside JavaScript's safe integer range`,
  )
}
