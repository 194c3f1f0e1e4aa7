import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import type { ColumnTypes, ReadOptions } from '@quorumlite/client'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import type { RequestContext } from '../context.ts'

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

/** What all statements of one HTTP request share. */
export class RequestScope {
  /** Aborted when the client has gone. */
  readonly signal: AbortSignal
  readonly readOptions: ReadOptions
  /** Whether something is or may be committed. The request must then not get a status that invites a retry. */
  hasWritten = false
  readonly #bytesMax: number
  #bytes = 0

  constructor(c: RequestContext, responseBytesMax: number, readOptions: ReadOptions = {}) {
    this.signal = signalOf(c)
    this.readOptions = readOptions
    this.#bytesMax = responseBytesMax
  }

  /** For the rows of the next statement. @throws QuorumliteError RESULT_TOO_LARGE */
  bytesLeft(): number {
    if (this.#bytes < this.#bytesMax) return this.#bytesMax - this.#bytes
    const message = `earlier results of the request take ${this.#bytes} bytes (limit responseBytesMax)`
    throw new QuorumliteError('RESULT_TOO_LARGE', message)
  }

  /** Counts a result that stays in memory until the response is sent. */
  keep({ columns, rows }: Pick<SqlResult, 'columns' | 'rows'>): void {
    for (const row of rows) this.#count(row)
    this.#count(columns)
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
