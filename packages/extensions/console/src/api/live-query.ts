import { fromHex, type Value } from '../values.ts'
import { type Gateway, readLines } from './gateway.ts'
import { type ErrorBody, GatewayError, noResponse } from './gateway-error.ts'

export interface LiveRows {
  readonly columns: readonly string[]
  readonly rows: Value[][]
}

type WireValue = Value | { $integer: string } | { $real: string } | { $blob: string }

/**
 * Yields the rows of a live query whenever they change, from a stream of server-sent events.
 *
 * @throws GatewayError for an error of the query, and also when the stream ends
 */
export async function* followQuery(
  gateway: Gateway,
  database: string,
  sql: string,
  signal: AbortSignal,
): AsyncIterable<LiveRows> {
  const path = ['api', 'databases', database, 'live']
  const response = await gateway.fetch('POST', path, { body: { sql }, signal })
  let isError = false
  for await (const line of readLines(response)) {
    isError ||= line === 'event: error'
    if (!line.startsWith('data: ')) continue
    const data = line.slice('data: '.length)
    if (isError) throw new GatewayError(JSON.parse(data) as ErrorBody)
    const { columns, rows } = JSON.parse(data, revive) as { columns: string[]; rows: WireValue[][] }
    yield { columns, rows: rows.map((row) => row.map(decode)) }
  }
  throw noResponse(false)
}

/**
 * A JSON reviver that turns integers into bigints. Only the source text distinguishes the REAL 2.0
 * from an integer. Older browsers do not pass that text, so they show such a value as an integer.
 */
function revive(_key: string, value: unknown, context?: { source?: string }): unknown {
  const isInteger = Number.isSafeInteger(value) && !/[.e]/.test(context?.source ?? '')
  return isInteger ? BigInt(value as number) : value
}

function decode(value: WireValue): Value {
  if (typeof value !== 'object' || value === null) return value
  if ('$integer' in value) return BigInt(value.$integer)
  if ('$real' in value) return Number(value.$real)
  return '$blob' in value ? fromHex(value.$blob) : value
}
