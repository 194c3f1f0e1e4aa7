// Parses the statements and parameters in a request body of rqlite: https://rqlite.io/docs/api/api/

import { isNumberObject } from 'node:util/types'
import type { ParsedSql, SessionStatement } from '@quorumlite/client/internal'
import {
  DECODED_BYTES,
  inSqliteOrder,
  PARAMETERS_MAX,
  real,
  type Real,
  type SqlParameter,
  type SqlParameters,
} from '@quorumlite/wire'
import type { Exchange, Steps } from '../exchange/exchange.ts'
import { badRequest } from '../exchange/http-error.ts'
import { keyBytes, parseJson } from '../json/parse-json.ts'
import { parseSqlInSteps } from '../sql/parse-in-steps.ts'
import type { RequestScope } from '../sql/request-scope.ts'

type HexStrings = 'blob' | 'text' | undefined

const SHAPE = 'Send an array like ["SQL", ["SQL", 1, "a"], ["SQL", {"name": 1}]].'
const HEX_BLOB = /^[xX]'([\da-fA-F]*)'$/
/** Statements that repeat the text before them are converted in steps of this many values. */
const VALUES_PER_STEP = 256
const INTEGER = /^-?\d{1,19}$/

/**
 * @param hexStrings the `hex_strings` query parameter: whether a string like `x'00ff'` is a `blob`
 * or `text`. rqlite always reads it as a blob, so that text from a user can turn into any bytes.
 * @throws HttpError 400, and the errors of `Exchange.hold`
 */
export function* parseStatements(
  text: string,
  scope: RequestScope,
  hexStrings: string | undefined,
): Steps<SessionStatement[]> {
  if (hexStrings !== undefined && hexStrings !== 'blob' && hexStrings !== 'text')
    throw badRequest('invalid hex_strings: expected text or blob')
  const body = yield* parseJson(text, scope.exchange, toNumber)
  if (!Array.isArray(body) || body.length === 0)
    throw badRequest('the request body must be a non-empty array of statements', SHAPE)
  scope.countStatements(body.length)
  let last: { readonly sql: string; readonly parsed: ParsedSql } | undefined
  for (let index = 0, work = 0; index < body.length; index++) {
    const item: unknown = body[index]
    const values: unknown[] = Array.isArray(item) ? item : [item]
    const sql = values[0]
    if (typeof sql !== 'string')
      throw badRequest(`statement ${index} is missing its SQL string`, SHAPE)
    const params = inSqliteOrder(toParameters(values.slice(1), scope.exchange, hexStrings))
    work += sql === last?.sql && values.every(isScalar) ? values.length : VALUES_PER_STEP
    if (sql !== last?.sql) last = { sql, parsed: yield* parseSqlInSteps(sql) }
    // The statement replaces its item of the body, so the memory charged for the item covers it.
    body[index] = { parsed: last.parsed, params } satisfies SessionStatement
    if (work < VALUES_PER_STEP) continue
    work = 0
    yield
  }
  return body as SessionStatement[]
}

function toParameters(
  values: readonly unknown[],
  exchange: Exchange,
  hexStrings: HexStrings,
): SqlParameters {
  checkCount(values.length)
  if (values.every(isScalar)) return values
  const toCounted = (value: unknown): SqlParameter => {
    const parameter = toValue(value, hexStrings)
    if (parameter !== value) exchange.hold(DECODED_BYTES.blob)
    return parameter
  }
  const named = values.filter(
    (it) => typeof it === 'object' && it !== null && !Array.isArray(it) && !isNumberObject(it),
  )
  if (named.length === 0) return values.map(toCounted)
  if (named.length < values.length) throw badRequest('cannot mix positional and named parameters')
  const entries: [string, SqlParameter][] = []
  for (const object of named) {
    for (const [name, value] of Object.entries(object as object)) {
      exchange.hold(keyBytes(name))
      checkCount(entries.push([name, toCounted(value)]))
    }
  }
  return Object.fromEntries(entries)
}

/** Whether the value is a parameter as it is. */
function isScalar(value: unknown): value is string | number | null {
  return typeof value === 'string' ? value[1] !== "'" : typeof value === 'number' || value === null
}

function checkCount(count: number): void {
  if (count > PARAMETERS_MAX)
    throw badRequest(`a statement cannot have more than ${PARAMETERS_MAX} parameters`)
}

function toValue(value: unknown, hexStrings: HexStrings): SqlParameter {
  if (value === null || typeof value === 'number' || typeof value === 'boolean') return value
  if (typeof value === 'bigint' || isNumberObject(value)) return value as bigint | Real
  if (typeof value === 'string') {
    const hex = HEX_BLOB.exec(value)?.[1]
    if (hex === undefined || hex.length % 2 !== 0 || hexStrings === 'text') return value
    if (hexStrings === 'blob') return Buffer.from(hex, 'hex')
    throw badRequest(
      "ambiguous parameter: a string like x'00ff' could be text or a blob",
      'Add hex_strings=text or hex_strings=blob to the URL, or send a blob as an array of bytes.',
    )
  }
  const isByte = (byte: unknown): boolean => typeof byte === 'number' && byte === (byte & 0xff)
  if (Array.isArray(value) && value.every(isByte)) return new Uint8Array(value as number[])
  throw badRequest(
    'invalid parameter: expected null, a boolean, a number, a string or an array of bytes',
  )
}

/**
 * Converts a JSON number to a parameter. `JSON.parse` would round large integers, and would read
 * the real `2.0` as the integer `2`.
 */
function toNumber(text: string): SqlParameter {
  const number = Number(text)
  if (!INTEGER.test(text)) return Number.isInteger(number) ? real(number) : number
  if (text.length <= 15) return number
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? BigInt(text) : real(number)
}
