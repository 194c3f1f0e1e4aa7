import type { AttachOptions, ReadOptions } from '@quorumlite/client'
import type { ParsedSql, RunResult, SessionCall } from '@quorumlite/client/internal'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import type { Exchange, Steps } from '../exchange/exchange.ts'
import type { HttpError } from '../exchange/http-error.ts'
import { measureRows } from '../json/encode-rows.ts'
import type { GatewayLimits } from '../options.ts'
import { parseScriptInSteps, STATEMENT_BYTES } from './parse-in-steps.ts'

/** The result of one statement. Integers are bigints, so that they can be told from reals. */
export type SqlResult = RunResult<SqlValue[]>

const COLUMN_BYTES = 32

/**
 * The state that all statements of one HTTP request share: options, and the accounting of their
 * memory and of the response size.
 */
export class RequestScope implements SessionCall {
  readonly exchange: Exchange
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal
  readonly readOptions: ReadOptions & AttachOptions
  readonly timeoutMs: number | undefined
  /**
   * Whether something is or may be committed. The request must then not get a status that invites a
   * retry.
   */
  hasWritten = false
  readonly #limits: GatewayLimits
  #bytes = 0
  #lastError: QuorumliteError | HttpError | undefined

  constructor(
    exchange: Exchange,
    limits: GatewayLimits,
    readOptions: ReadOptions & AttachOptions = {},
    timeoutMs?: number,
  ) {
    this.exchange = exchange
    this.signal = exchange.signal
    this.readOptions = readOptions
    this.timeoutMs = timeoutMs === undefined ? undefined : Math.min(timeoutMs, limits.timeoutMs)
    this.#limits = limits
  }

  onWrite(): void {
    this.hasWritten = true
  }

  /**
   * Reserves memory for `count` statements. Call it before their objects are created.
   *
   * @throws the errors of `Exchange.hold`
   */
  countStatements(count: number): void {
    this.exchange.hold(count * STATEMENT_BYTES)
  }

  /**
   * Splits a script into statements, and reserves their memory.
   *
   * @throws the errors of `Exchange.hold`
   */
  parseScript(sql: string): Steps<ParsedSql[]> {
    return parseScriptInSteps(sql, (count) => this.countStatements(count))
  }

  /**
   * Returns how many bytes of the response are left for the rows of the next statement.
   *
   * @throws QuorumliteError RESULT_TOO_LARGE if none are left, and the errors of `Exchange.hold`
   */
  bytesLeft(): number {
    // Results and errors are charged after they exist, so they can exceed the budget. Holding 0
    // bytes then throws, which stops the next statement.
    this.exchange.hold(0)
    const { responseBytesMax } = this.#limits
    if (this.#bytes < responseBytesMax) return responseBytesMax - this.#bytes
    const message = `response too large: earlier results in this request already total ${this.#bytes} bytes (limit responseBytesMax)`
    throw new QuorumliteError('RESULT_TOO_LARGE', message)
  }

  /** Counts a result that stays in memory until the response is sent. */
  keep({ columns, columnTypes, rows }: Pick<SqlResult, 'columns' | 'columnTypes' | 'rows'>): void {
    if (columns.length === 0 && rows.length === 0) return
    const { encodedBytes, memoryBytes } = measureRows(rows)
    let nameBytes = 0
    for (const name of columns) nameBytes += 4 + name.length
    for (const type of columnTypes ?? []) nameBytes += type?.length ?? 0
    this.#bytes += encodedBytes + nameBytes
    this.exchange.count(STATEMENT_BYTES + memoryBytes + nameBytes + columns.length * COLUMN_BYTES)
  }

  /**
   * Counts an error that stays in memory until the response is sent. Returns it without its stack,
   * cause and SQL, which take many times as much and are never sent.
   */
  keepError<E extends QuorumliteError | HttpError>(error: E): E {
    const last = this.#lastError
    const { name, code, hint, status, retryable, details } = error as Pick<HttpError, 'status'> &
      QuorumliteError
    // All statements of a failed transaction have the same message, so they share one string.
    const message = last?.message === error.message ? last.message : error.message
    const fields = { name, code, message, hint, status, retryable, details }
    if (message !== last?.message) this.exchange.count(message.length)
    return (this.#lastError = Object.assign(
      Object.create(Object.getPrototypeOf(error)) as E,
      fields,
    ))
  }
}
