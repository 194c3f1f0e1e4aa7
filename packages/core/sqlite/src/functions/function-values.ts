// Converts the arguments and results of SQL functions. https://sqlite.org/c3ref/value_blob.html
import { isNumberObject, isPromise } from 'node:util/types'
import { bytesOf, isBlob } from '../connection/encode-parameters.ts'
import {
  type Pointer,
  SQLITE_BLOB,
  SQLITE_FLOAT,
  SQLITE_INTEGER,
  SQLITE_TEXT,
} from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'

/**
 * The largest result that is passed to SQLite. SQLite checks its own limit, but its API takes
 * lengths of only 31 bits.
 */
const RESULT_BYTES_MAX = 2 ** 30

/**
 * Fails the statement that has called a function. In the SQL error, the message follows the name of
 * the function, so it reads like "returned a promise".
 */
export class CallFailure extends Error {}

/**
 * Converts an argument from a `sqlite3_value` to JavaScript.
 * @throws CallFailure if an integer does not fit a number, or memory runs out
 */
export function readArgument(
  { exports, heap }: Runtime,
  value: Pointer,
  safeIntegers: boolean | undefined,
): unknown {
  const type = exports.sqlite3_value_type(value)
  if (type === SQLITE_FLOAT) return exports.sqlite3_value_double(value)
  if (type === SQLITE_INTEGER) {
    if (safeIntegers) return exports.sqlite3_value_int64(value)
    const number = exports.sqlite3_value_double(value)
    if (Number.isSafeInteger(number)) return number
    throw new CallFailure(
      'received an integer that a JavaScript number cannot represent exactly: set safeIntegers',
    )
  }
  if (type !== SQLITE_TEXT && type !== SQLITE_BLOB) return null
  const start = exports.sqlite3_value_blob(value) >>> 0
  const end = start + exports.sqlite3_value_bytes(value)
  if (start === 0 && end > 0) throw new CallFailure('could not read an argument: out of memory')
  heap.refreshUpTo(end)
  if (type === SQLITE_TEXT) return heap.text.toString('utf8', start, end)
  return Buffer.from(heap.u8.subarray(start, end))
}

/**
 * Sets the result of a function call. Values are converted like parameters, and undefined becomes
 * NULL.
 * @throws CallFailure if SQLite cannot store the value
 */
export function writeResult(runtime: Runtime, context: Pointer, value: unknown): void {
  const { exports } = runtime
  if (value === null || value === undefined) return exports.sqlite3_result_null(context)
  if (typeof value === 'boolean') return exports.sqlite3_result_int(context, Number(value))
  if (typeof value === 'number') {
    if ((value | 0) === value) return exports.sqlite3_result_int(context, value)
    if (Number.isSafeInteger(value)) return exports.sqlite3_result_int64(context, BigInt(value))
    return exports.sqlite3_result_double(context, notNaN(value))
  }
  if (typeof value === 'bigint') {
    if (BigInt.asIntN(64, value) === value) return exports.sqlite3_result_int64(context, value)
    throw new CallFailure('returned a bigint that is out of range for a 64-bit integer')
  }
  if (isNumberObject(value))
    return exports.sqlite3_result_double(context, notNaN(Number.prototype.valueOf.call(value)))
  if (typeof value !== 'string' && !isBlob(value)) {
    const type = Object.prototype.toString.call(value).slice('[object '.length, -1)
    throw new CallFailure(
      `returned a value of type ${type}: expected null, number, bigint, string, boolean, Uint8Array or Float32Array`,
    )
  }
  const { address, bytes } = copyIn(
    runtime,
    context,
    typeof value === 'string' ? value : bytesOf(value),
  )
  if (address === 0) return
  const free = exports.getSqliteFree()
  if (typeof value === 'string') exports.sqlite3_result_text(context, address, bytes, free)
  else exports.sqlite3_result_blob(context, address, bytes, free)
}

/** SQLite would turn NaN into NULL. */
function notNaN(value: number): number {
  if (!Number.isNaN(value)) return value
  throw new CallFailure('returned NaN, which SQLite cannot store: return null for a missing value')
}

export function writeError(runtime: Runtime, context: Pointer, message: string): void {
  const { address, bytes } = copyIn(runtime, context, message)
  if (address === 0) return
  runtime.exports.sqlite3_result_error(context, address, bytes)
  runtime.exports.sqlite3_free(address)
}

/** @throws CallFailure if a function has returned a promise */
export function refusePromise(value: unknown): void {
  if (!isPromise(value)) return
  // An unhandled rejection would end the thread.
  value.catch(() => undefined)
  throw new CallFailure('returned a promise: SQL functions must be synchronous')
}

/**
 * Copies a text or blob into newly allocated memory. The scratch buffer cannot be used, because it
 * holds the parameters of the running statement. If there is no memory, the address is 0 and the
 * error is already set on the context.
 */
function copyIn(
  { exports, heap }: Runtime,
  context: Pointer,
  value: string | Uint8Array,
): { address: Pointer; bytes: number } {
  const bytes = Buffer.byteLength(value)
  if (bytes > RESULT_BYTES_MAX)
    throw new CallFailure(`returned a value that is too large (${bytes} bytes)`)
  const address = exports.ql_function_allocate(context, bytes) >>> 0
  if (address === 0 || bytes === 0) return { address, bytes }
  heap.refreshUpTo(address + bytes)
  if (typeof value === 'string') heap.text.write(value, address, bytes, 'utf8')
  else heap.u8.set(value, address)
  return { address, bytes }
}
