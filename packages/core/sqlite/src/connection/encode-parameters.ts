// Encodes parameters for SQLite: u32 count, then a cell for each. See "Statements" in
// wasm/include/quorumlite.h. The wire protocol uses the same encoding.
import { isFloat32Array, isNumberObject, isUint8Array } from 'node:util/types'
import {
  type Pointer,
  CELL_BLOB,
  CELL_DOUBLE,
  CELL_INT32,
  CELL_INT64,
  CELL_NULL,
  CELL_TEXT,
  SQLITE_TOOBIG,
} from '../module/abi.ts'
import { ParameterError, SqliteError } from '../errors.ts'
import type { Heap } from '../module/heap.ts'
import type { SqlParameter } from './values.ts'

/** A cell's tag has 29 bits for the length. */
const CELL_BYTES_MAX = 2 ** 29 - 1
const TWO_32 = 2 ** 32

export interface EncodedParameters {
  /**
   * The address of the cells in the heap's scratch buffer. They are valid until that buffer is used
   * again.
   */
  readonly address: Pointer
  readonly bytes: number
}

/** Returns how an error refers to the parameter at an index. */
type Naming = (index: number) => string

/** Throws ParameterError for a value that SQLite has no type for, and for NaN. */
export function encodeParameters(
  heap: Heap,
  parameters: readonly SqlParameter[],
  naming: Naming,
): EncodedParameters {
  const address = heap.scratch(encodedBytesMax(parameters))
  const { i32 } = heap
  let word = address >>> 2
  i32[word++] = parameters.length
  for (let index = 0; index < parameters.length; index++) {
    const value = parameters[index]
    if (typeof value === 'number') word = writeNumber(heap, word, notNaN(value, naming, index))
    else if (typeof value === 'string') word = writeText(heap, word, value, naming, index)
    else if (value === null) i32[word++] = CELL_NULL
    else if (typeof value === 'bigint') word = writeBigint(heap, word, value, naming, index)
    else if (typeof value === 'boolean') word = writeNumber(heap, word, value ? 1 : 0)
    else if (isBlob(value)) word = writeBlob(heap, word, value, naming, index)
    else if (isNumberObject(value))
      word = writeDouble(heap, word, notNaN(Number.prototype.valueOf.call(value), naming, index))
    else throw unsupported(value, naming, index)
  }
  return { address, bytes: ((word << 2) >>> 0) - address }
}

/**
 * Sorts named parameters in the order of the statement. Throws ParameterError if a parameter is
 * missing, unknown, or has no name in the statement.
 */
export function orderByName<T>(
  given: ReadonlyMap<string, T>,
  parameterNames: readonly (string | undefined)[],
): T[] {
  const used = new Set<string>()
  const ordered = parameterNames.map((name, index) => {
    if (name === undefined) {
      throw new ParameterError(
        'INVALID_PARAMETER',
        `parameter ${index + 1} has no name: pass the parameters by position`,
      )
    }
    const key = given.has(name) ? name : name.slice(1)
    if (!given.has(key))
      throw new ParameterError('INVALID_PARAMETER', `parameter ${name} is missing`)
    used.add(key)
    return given.get(key) as T
  })
  for (const name of given.keys()) {
    if (used.has(name)) continue
    throw new ParameterError('INVALID_PARAMETER', `the statement has no parameter named ${name}`)
  }
  return ordered
}

/** Splits encoded parameters into their cells. Throws ParameterError MALFORMED. */
export function splitCells(cells: Uint8Array): Uint8Array[] {
  const view = new DataView(cells.buffer, cells.byteOffset, cells.byteLength)
  if (cells.length < 4) throw malformedCells()
  const count = view.getUint32(0, true)
  const split: Uint8Array[] = []
  let offset = 4
  while (split.length < count) {
    if (offset + 4 > cells.length) throw malformedCells()
    const end = offset + cellBytes(view.getUint32(offset, true))
    if (end > cells.length) throw malformedCells()
    split.push(cells.subarray(offset, end))
    offset = end
  }
  if (offset !== cells.length) throw malformedCells()
  return split
}

/**
 * Returns the offset at which the encoded parameters that begin at `offset` end. Throws
 * ParameterError MALFORMED.
 */
export function endOfParameters(cells: DataView, offset: number): number {
  const { byteLength } = cells
  if (offset + 4 > byteLength) throw malformedCells()
  let end = offset + 4
  for (let left = cells.getUint32(offset, true); left > 0; left--) {
    if (end + 4 > byteLength) throw malformedCells()
    end += cellBytes(cells.getUint32(end, true))
  }
  if (end > byteLength) throw malformedCells()
  return end
}

/** The reverse of `splitCells`. */
export function joinCells(cells: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(cells.reduce((bytes, cell) => bytes + cell.length, 4))
  new DataView(joined.buffer).setUint32(0, cells.length, true)
  let offset = 4
  for (const cell of cells) {
    joined.set(cell, offset)
    offset += cell.length
  }
  return joined
}

function cellBytes(tag: number): number {
  switch (tag & 7) {
    case CELL_NULL:
      return 4
    case CELL_INT32:
      return 8
    case CELL_INT64:
    case CELL_DOUBLE:
      return 12
    case CELL_TEXT:
    case CELL_BLOB:
      return 4 + 4 * Math.ceil((tag >>> 3) / 4)
    default:
      throw malformedCells()
  }
}

/** An upper bound of the encoded size, so that the writes below need no checks. */
function encodedBytesMax(parameters: readonly SqlParameter[]): number {
  let bytes = 4 + 12 * parameters.length
  for (const value of parameters) {
    if (typeof value === 'string') {
      bytes += 4 + (value.length < 4096 ? value.length * 3 : Buffer.byteLength(value))
    } else if (isBlob(value)) bytes += 4 + value.byteLength
  }
  return bytes
}

const f64 = new Float64Array(1)
const i64 = new BigInt64Array(f64.buffer)
const halves = new Int32Array(f64.buffer)

function writeHalves(heap: Heap, word: number): number {
  heap.i32[word] = halves[0] as number
  heap.i32[word + 1] = halves[1] as number
  return word + 2
}

/** SQLite would turn NaN into NULL. */
function notNaN(value: number, naming: Naming, index: number): number {
  if (!Number.isNaN(value)) return value
  throw new ParameterError(
    'INVALID_PARAMETER',
    `${naming(index)} is NaN, which SQLite cannot store`,
  )
}

function writeNumber(heap: Heap, word: number, value: number): number {
  const { i32 } = heap
  if ((value | 0) === value) {
    i32[word] = CELL_INT32
    i32[word + 1] = value
    return word + 2
  }
  if (Number.isSafeInteger(value)) {
    i32[word] = CELL_INT64
    i32[word + 1] = value | 0
    i32[word + 2] = Math.floor(value / TWO_32)
    return word + 3
  }
  return writeDouble(heap, word, value)
}

function writeDouble(heap: Heap, word: number, value: number): number {
  heap.i32[word] = CELL_DOUBLE
  f64[0] = value
  return writeHalves(heap, word + 1)
}

function writeBigint(
  heap: Heap,
  word: number,
  value: bigint,
  naming: Naming,
  index: number,
): number {
  if (BigInt.asIntN(64, value) !== value) {
    throw new ParameterError(
      'INTEGER_OUT_OF_RANGE',
      `${naming(index)} is out of range for a 64-bit integer: ${value}`,
    )
  }
  heap.i32[word] = CELL_INT64
  i64[0] = value
  return writeHalves(heap, word + 1)
}

/** Up to this length, a loop over ASCII characters is faster than Buffer.write. */
const SHORT_TEXT_UNITS = 48

function writeText(heap: Heap, word: number, value: string, naming: Naming, index: number): number {
  const units = value.length
  const start = ((word + 1) << 2) >>> 0
  let bytes = 0
  if (units <= SHORT_TEXT_UNITS) {
    const { u8 } = heap
    while (bytes < units) {
      const unit = value.charCodeAt(bytes)
      if (unit > 127) break
      u8[start + bytes++] = unit
    }
  }
  if (bytes < units) bytes = heap.text.write(value, start, 'utf8')
  return endCell(heap, word, CELL_TEXT, bytes, naming, index)
}

/** Whether a value is stored as a blob. */
export function isBlob(value: unknown): value is Uint8Array | Float32Array {
  return isUint8Array(value) || isFloat32Array(value)
}

/** Returns a view of the bytes of a blob. */
export function bytesOf(value: Uint8Array | Float32Array): Uint8Array {
  return isUint8Array(value)
    ? value
    : new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
}

function writeBlob(
  heap: Heap,
  word: number,
  value: Uint8Array | Float32Array,
  naming: Naming,
  index: number,
): number {
  if (value.length === 0 && isDetached(value)) {
    const why = `${naming(index)} is a detached (transferred) ${value[Symbol.toStringTag]}, which cannot be bound`
    throw new ParameterError('INVALID_PARAMETER', why)
  }
  heap.u8.set(bytesOf(value), ((word + 1) << 2) >>> 0)
  return endCell(heap, word, CELL_BLOB, value.byteLength, naming, index)
}

/**
 * Detects an array whose buffer was transferred to another thread, which otherwise looks like an
 * empty one.
 */
function isDetached({ buffer }: ArrayBufferView): boolean {
  return 'detached' in buffer && buffer.detached
}

function endCell(
  heap: Heap,
  word: number,
  type: number,
  bytes: number,
  naming: Naming,
  index: number,
): number {
  if (bytes > CELL_BYTES_MAX) {
    throw new SqliteError(`${naming(index)} is too large: ${bytes} bytes`, {
      code: SQLITE_TOOBIG,
    })
  }
  heap.i32[word] = type | (bytes << 3)
  return word + 1 + ((bytes + 3) >>> 2)
}

function unsupported(value: unknown, naming: Naming, index: number): ParameterError {
  const type = typeof value === 'object' ? (value?.constructor.name ?? 'object') : typeof value
  return new ParameterError(
    'INVALID_PARAMETER',
    `${naming(index)} has unsupported type ${type}: expected null, number, bigint, string, boolean, Uint8Array or Float32Array`,
  )
}

function malformedCells(): ParameterError {
  return new ParameterError('MALFORMED', 'the encoded parameters are malformed')
}
