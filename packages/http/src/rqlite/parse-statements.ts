// The body of rqlite's data API: https://rqlite.io/docs/api/api/

import { real, type SqlParameter, type SqlParameters } from '@quorumlite/wire'
import { parseJson } from '../body-reader.ts'
import { badRequest, HttpError } from '../http-error.ts'
import { parseSql } from '../sql/parse-sql.ts'
import type { RequestScope } from '../sql/request-scope.ts'
import type { Statement } from '../sql/sql-session.ts'

const SHAPE = 'Send an array like ["SQL", ["SQL", 1, "a"], ["SQL", {"name": 1}]].'
const HEX_BLOB = /^[xX]'([\da-fA-F]*)'$/
const INTEGER = /^-?\d{1,19}$/
/** Each takes 200 bytes of memory for as few as 4 of the body. */
const MARKS_MAX = 1_000_000

/** @throws HttpError 400, 413, 429 */
export function parseStatements(text: string, scope: RequestScope): Statement[] {
  let body = parseJson(text)
  const marked = markNumbers(text)
  if (marked !== text) body = JSON.parse(marked)
  if (!Array.isArray(body) || body.length === 0)
    throw badRequest('the body has no statements', SHAPE)
  scope.countStatements(body.length)
  return body.map((item: unknown, index) => {
    const [sql, ...values] = Array.isArray(item) ? (item as unknown[]) : [item]
    if (typeof sql !== 'string') throw badRequest(`statement ${index} has no SQL text`, SHAPE)
    return { parsed: parseSql(sql), params: toParameters(values) }
  })
}

/**
 * `JSON.parse` rounds large integers, and reads `2.0` as `2`. This replaces such numbers in valid
 * JSON by `[null, "their text"]`.
 */
function markNumbers(json: string): string {
  const parts: string[] = []
  let copied = 0
  const token = /"|-?\d[\d.eE+-]*/g
  for (let match; (match = token.exec(json));) {
    const [text] = match
    if (text === '"') token.lastIndex = endOfString(json, token.lastIndex)
    else if (INTEGER.test(text) ? text.length > 15 : Number.isInteger(Number(text))) {
      if (parts.length === 2 * MARKS_MAX) {
        const message = `the request has more than ${MARKS_MAX} whole reals and long integers`
        throw new HttpError(413, 'FRAME_TOO_LARGE', message, 'Send less at once.')
      }
      parts.push(json.slice(copied, match.index), `[null,"${text}"]`)
      copied = token.lastIndex
    }
  }
  return copied === 0 ? json : parts.join('') + json.slice(copied)
}

function endOfString(json: string, start: number): number {
  let at = start
  while (json[at] !== '"') at += json[at] === '\\' ? 2 : 1
  return at + 1
}

function toParameters(values: readonly unknown[]): SqlParameters {
  const named = values.filter((it) => typeof it === 'object' && it !== null && !Array.isArray(it))
  if (named.length === 0) return values.map(toValue)
  if (named.length < values.length) throw badRequest('give the parameters by position or by name')
  const entries = named.flatMap((object) => Object.entries(object as Record<string, unknown>))
  return Object.fromEntries(entries.map(([name, value]) => [name, toValue(value)]))
}

function toValue(value: unknown): SqlParameter {
  if (value === null || typeof value === 'number' || typeof value === 'boolean') return value
  if (typeof value === 'string') {
    const hex = HEX_BLOB.exec(value)?.[1]
    return hex !== undefined && hex.length % 2 === 0 ? Buffer.from(hex, 'hex') : value
  }
  if (Array.isArray(value)) {
    const [first, text] = value as unknown[]
    if (first === null && typeof text === 'string' && !Number.isNaN(Number(text)))
      return toNumber(text)
    if (value.every((byte: unknown) => typeof byte === 'number' && byte === (byte & 0xff)))
      return Uint8Array.from(value as number[])
  }
  throw badRequest('a parameter is not null, a boolean, a number, a text or an array of bytes')
}

function toNumber(text: string): SqlParameter {
  const fits = INTEGER.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)
  return fits ? BigInt(text) : real(Number(text))
}
