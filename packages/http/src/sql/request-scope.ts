import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import type { AttachOptions, ColumnTypes, ReadOptions } from '@quorumlite/client'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { type BodyReader, SMALL_BODY_BYTES, tooManyBodies } from '../body-reader.ts'
import type { RequestContext } from '../context.ts'
import { HttpError } from '../http-error.ts'
import type { GatewayLimits } from '../options.ts'
import { type ParsedSql, parseScript } from './parse-sql.ts'

/** Integers are bigints, so that they differ from reals. */
export interface SqlResult {
  readonly columns: readonly string[]
  readonly columnTypes?: ColumnTypes
  readonly rows: readonly (readonly SqlValue[])[]
  readonly changes: number
  readonly lastInsertRowid: number | bigint | undefined
}

export const NO_RESULT: SqlResult = {
  columns: [],
  rows: [],
  changes: 0,
  lastInsertRowid: undefined,
}

/** The memory beyond their text, roughly. A statement of two bytes becomes several objects. */
const STATEMENT_BYTES = 256
const VALUE_BYTES = 16

/** What all statements of one HTTP request share. */
export class RequestScope {
  /** Aborted when the client has gone. */
  readonly signal: AbortSignal
  readonly readOptions: ReadOptions & AttachOptions
  /** Whether something is or may be committed. The request must then not get a status that invites a retry. */
  hasWritten = false
  readonly #limits: GatewayLimits
  readonly #body: BodyReader
  #bytes = 0
  #statements = 0

  constructor(
    c: RequestContext,
    limits: GatewayLimits,
    readOptions: ReadOptions & AttachOptions = {},
  ) {
    this.signal = signalOf(c)
    this.readOptions = readOptions
    this.#limits = limits
    this.#body = c.var.body
  }

  /** Before objects are made for these statements. @throws HttpError 413, 429 */
  countStatements(count: number): void {
    const { statementsMax } = this.#limits
    this.#statements += count
    if (this.#statements > statementsMax) {
      const message = `the request has more than ${statementsMax} statements (limit statementsMax)`
      const hint = 'Send less at once. `quorumlite load` runs scripts of any size.'
      throw new HttpError(413, 'FRAME_TOO_LARGE', message, hint)
    }
    if (this.#statements * STATEMENT_BYTES > SMALL_BODY_BYTES && !this.#body.hasRoom)
      throw tooManyBodies()
    this.#body.hold(count * STATEMENT_BYTES)
  }

  /** @throws as `countStatements` */
  parseScript(sql: string): ParsedSql[] {
    const statements = parseScript(sql, this.#limits.statementsMax - this.#statements + 1)
    this.countStatements(statements.length)
    return statements
  }

  /** For the rows of the next statement. @throws QuorumliteError RESULT_TOO_LARGE; HttpError 429 */
  bytesLeft(): number {
    // The rows so far would stay in memory for as long as that statement waits.
    if (this.#bytes > SMALL_BODY_BYTES && !this.#body.hasRoom) throw tooManyBodies()
    const { responseBytesMax } = this.#limits
    if (this.#bytes < responseBytesMax) return responseBytesMax - this.#bytes
    const message = `earlier results of the request take ${this.#bytes} bytes (limit responseBytesMax)`
    throw new QuorumliteError('RESULT_TOO_LARGE', message)
  }

  /** Counts a result that stays in memory until the response is sent. */
  keep({ columns, columnTypes, rows }: Pick<SqlResult, 'columns' | 'columnTypes' | 'rows'>): void {
    const before = this.#bytes
    for (const row of rows) this.#count(row)
    this.#count(columns)
    for (const type of columnTypes ?? []) this.#bytes += type?.length ?? 0
    this.#body.hold(this.#bytes - before + rows.length * columns.length * VALUE_BYTES)
  }

  #count(values: readonly SqlValue[]): void {
    for (const value of values) {
      this.#bytes +=
        typeof value === 'string' || (typeof value === 'object' && value) ? 4 + value.length : 4
    }
  }
}

const socketSignals = new WeakMap<Socket, AbortSignal>()

/** One for each connection, because creating a signal takes a tenth of the time of a request. */
export function signalOf(c: RequestContext): AbortSignal {
  const socket = c.env.incoming?.socket
  if (!socket) return c.req.raw.signal
  let signal = socketSignals.get(socket)
  if (!signal) {
    const controller = new AbortController()
    socketSignals.set(socket, (signal = controller.signal))
    setMaxListeners(0, signal)
    if (socket.destroyed) controller.abort()
    else socket.once('close', () => controller.abort())
  }
  return signal
}
