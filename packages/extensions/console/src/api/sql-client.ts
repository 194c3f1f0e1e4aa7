// SQL over libSQL's protocol, Hrana 3:
// https://github.com/tursodatabase/libsql/blob/main/docs/HRANA_3_SPEC.md

import { fromBase64, toBase64, type Value } from '../values.ts'
import { type Gateway, readJson, readLines, type RequestOptions } from './gateway.ts'
import { type ErrorBody, GatewayError, noResponse } from './gateway-error.ts'

export interface Statement {
  readonly sql: string
  readonly args?: readonly Value[]
}

/** The error of a failed statement. `index` is its position in the script or transaction. */
export class StatementError extends GatewayError {
  readonly index: number

  constructor(body: ErrorBody, index: number) {
    super(body)
    this.index = index
  }
}

export type ScriptEvent =
  | { readonly kind: 'begin'; readonly index: number; readonly columns: readonly string[] }
  | { readonly kind: 'row'; readonly values: Value[] }
  | { readonly kind: 'end'; readonly changes: number }
  /** The script ended with an open transaction, which was therefore rolled back. */
  | { readonly kind: 'rolled back' }

type WireValue =
  | { type: 'null' }
  | { type: 'integer' | 'text'; value: string }
  | { type: 'float'; value: number }
  | { type: 'blob'; base64: string }

type PipelineResult<T> = { type: 'ok'; response: T } | { type: 'error'; error: ErrorBody }

interface BatchResult {
  readonly step_results: ({ rows: WireValue[][] } | null)[]
  readonly step_errors: (ErrorBody | null)[]
}

type CursorEntry =
  | { type?: undefined; baton: string | null }
  | { type: 'step_begin'; step: number; cols: { name: string | null }[] }
  | { type: 'row'; row: WireValue[] }
  | { type: 'step_end'; affected_row_count: number }
  | { type: 'replication_index' }
  | { type: 'step_error' | 'error'; step?: number; error: ErrorBody }

/** The console's own queries contain this name, by which the Statements page recognizes them. */
export const OWN_NAME = 'quorumlite_console'

/** Statement statistics leave out comments, so a query is labeled with a table that it never uses. */
export function asOwnQuery(sql: string): string {
  return sql.startsWith('select ') ? `with ${OWN_NAME} as (select 0) ${sql}` : sql
}

/** Runs SQL on one database through the gateway. No call leaves a Hrana stream open there. */
export class SqlClient {
  /** Whether the user may read only the tables and columns that were granted. */
  readonly isRestricted: boolean
  readonly mayChangeSchema: boolean
  readonly #gateway: Gateway
  readonly #database: string

  constructor(
    gateway: Gateway,
    database: string,
    { isRestricted = false, mayChangeSchema = true } = {},
  ) {
    this.isRestricted = isRestricted
    this.mayChangeSchema = mayChangeSchema
    this.#gateway = gateway
    this.#database = database
  }

  async query(statement: Statement, signal?: AbortSignal): Promise<Value[][]> {
    const request = { type: 'execute', stmt: toWire(labeled(statement)) }
    const { result } = await this.#request<{ result: { rows: WireValue[][] } }>(request, { signal })
    return result.rows.map((row) => row.map(decode))
  }

  /**
   * Runs all statements or none, in one request, and returns the rows of each.
   *
   * @param mode a `trial` is rolled back
   * @throws StatementError
   */
  async transaction(
    statements: readonly Statement[],
    mode: 'read' | 'write' | 'trial',
  ): Promise<Value[][][]> {
    const end = mode === 'trial' ? 'ROLLBACK' : 'COMMIT'
    const steps = inSequence([{ sql: 'BEGIN' }, ...statements.map(labeled), { sql: end }])
    const failed = { type: 'not', cond: { type: 'ok', step: steps.length - 1 } }
    const rollback = { condition: failed, stmt: { sql: 'ROLLBACK' } }
    const { result } = await this.#request<{ result: BatchResult }>(
      { type: 'batch', batch: { steps: [...steps, rollback] } },
      { isChange: mode === 'write' },
    )
    const step = result.step_errors.findIndex(Boolean)
    if (step >= 0) throw new StatementError(result.step_errors[step]!, step - 1)
    return statements.map((_, i) => result.step_results[i + 1]!.rows.map((row) => row.map(decode)))
  }

  /**
   * Runs statements until one fails, and yields their rows while they arrive. Leaving the loop
   * ends the request.
   *
   * @throws StatementError
   */
  async *script(
    statements: readonly Statement[],
    signal: AbortSignal,
    isChange = false,
  ): AsyncIterable<ScriptEvent> {
    const body = { baton: null, batch: { steps: inSequence(statements) } }
    const options = { body, signal, isChange, timeoutMs: Infinity }
    const response = await this.#gateway.fetch('POST', this.#path('cursor'), options)
    let isComplete = false
    let baton: string | null = null
    let failure: StatementError | undefined
    for await (const line of readLines(response)) {
      const entry = JSON.parse(line) as CursorEntry
      isComplete = entry.type === 'replication_index' || entry.type === 'error'
      if (entry.type === undefined) baton = entry.baton
      else if (entry.type === 'row') yield { kind: 'row', values: entry.row.map(decode) }
      else if (entry.type === 'step_end') yield { kind: 'end', changes: entry.affected_row_count }
      else if (entry.type === 'step_begin')
        yield {
          kind: 'begin',
          index: entry.step,
          columns: entry.cols.map(({ name }) => name ?? ''),
        }
      else if (entry.type !== 'replication_index')
        failure ??= new StatementError(entry.error, entry.step ?? -1)
    }
    if (!isComplete) throw failure ?? noResponse(isChange)
    if (baton !== null) {
      const request = { type: 'get_autocommit' }
      const closing = this.#request<{ is_autocommit: boolean }>(request, {}, baton)
      // This request fails if it reaches another gateway behind the same address, which does not
      // know the stream. The stream then times out by itself.
      const state = await closing.catch(() => undefined)
      if (state?.is_autocommit === false) yield { kind: 'rolled back' }
    }
    if (failure) throw failure
  }

  async #request<T>(request: object, options: RequestOptions, baton?: string): Promise<T> {
    const body = { baton: baton ?? null, requests: [request, { type: 'close' }] }
    const response = await this.#gateway.fetch('POST', this.#path('pipeline'), { ...options, body })
    const [result] = (await readJson<{ results: [PipelineResult<T>] }>(response)).results
    if (result.type === 'error') throw new GatewayError(result.error)
    return result.response
  }

  #path(endpoint: string): string[] {
    return ['d', this.#database, 'v3', endpoint]
  }
}

function labeled(statement: Statement): Statement {
  return { ...statement, sql: asOwnQuery(statement.sql) }
}

/** Each step runs only if the one before it has succeeded. */
function inSequence(statements: readonly Statement[]): object[] {
  return statements.map((statement, i) => ({
    ...(i > 0 && { condition: { type: 'ok', step: i - 1 } }),
    stmt: toWire(statement),
  }))
}

function toWire({ sql, args = [] }: Statement): object {
  return { sql, args: args.map(encode), want_rows: true }
}

function encode(value: Value): WireValue {
  if (value === null) return { type: 'null' }
  if (typeof value === 'bigint') return { type: 'integer', value: String(value) }
  if (typeof value === 'number') return { type: 'float', value }
  if (typeof value === 'string') return { type: 'text', value }
  return { type: 'blob', base64: toBase64(value) }
}

function decode(value: WireValue): Value {
  if (value.type === 'null') return null
  if (value.type === 'integer') return BigInt(value.value)
  return value.type === 'blob' ? fromBase64(value.base64) : value.value
}
