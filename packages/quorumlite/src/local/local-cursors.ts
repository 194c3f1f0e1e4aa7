import type { Connection, Statement } from '@quorumlite/sqlite'
import {
  QuorumliteError,
  type IntegerMode,
  type SqlParameters,
  type SqlValue,
  limitExceeded,
} from '@quorumlite/wire'

const OPEN_MAX = 64
const IDLE_MAX = 4
const ROWS_PER_BATCH = 256

/** An open iteration, with its current batch of rows. */
export interface LocalCursor extends Disposable {
  readonly batch: {
    readonly rows: readonly SqlValue[][]
    readonly columns: readonly string[]
    /** This is the last batch. */
    readonly done: boolean
  }
  /** Reads the next batch. @throws SqliteError */
  advance(): void
}

export interface CursorRequest {
  readonly sql: string
  readonly params: SqlParameters
  readonly integers: IntegerMode
  /** The connection of the open snapshot, if there is one. */
  readonly inSnapshot: Connection | undefined
}

/**
 * The open iterations of `db.local` over one database. Each has its own connection, because while a
 * statement of a connection is open, its other statements would read the same old version.
 */
export class LocalCursors {
  readonly #connect: () => Connection
  readonly #idle: Connection[] = []
  readonly #inSnapshot = new Set<WasmCursor>()
  #open = 0

  constructor(connect: () => Connection) {
    this.#connect = connect
  }

  /** @throws QuorumliteError TOO_MANY_REQUESTS; SqliteError */
  open(request: CursorRequest): LocalCursor {
    if (request.inSnapshot) return this.#openInSnapshot(request.inSnapshot, request)
    if (this.#open >= OPEN_MAX) {
      const message = `this database already has ${OPEN_MAX} open iterators`
      throw limitExceeded('TOO_MANY_REQUESTS', 'localIterationsMax', message)
    }
    const connection = this.#acquire()
    this.#open++
    const onEnd = (isReusable: boolean): void => {
      this.#open--
      if (isReusable) this.#release(connection)
      else connection[Symbol.dispose]()
    }
    return begin(connection, request, onEnd)
  }

  /** Closes the iterations of the snapshot. */
  endSnapshot(): void {
    for (const cursor of this.#inSnapshot) cursor[Symbol.dispose]()
  }

  /** Closes the idle connections. Call it after the pages of the database were replaced. */
  closeIdle(): void {
    for (const connection of this.#idle.splice(0)) connection[Symbol.dispose]()
  }

  #openInSnapshot(connection: Connection, request: CursorRequest): LocalCursor {
    let cursor: WasmCursor | undefined
    const onEnd = (): void => {
      if (cursor) this.#inSnapshot.delete(cursor)
    }
    cursor = begin(connection, request, onEnd)
    this.#inSnapshot.add(cursor)
    return cursor
  }

  #acquire(): Connection {
    for (;;) {
      const connection = this.#idle.pop() ?? this.#connect()
      if (!connection.closed) return connection
    }
  }

  #release(connection: Connection): void {
    if (connection.closed) return
    if (this.#idle.length >= IDLE_MAX) return connection[Symbol.dispose]()
    this.#idle.push(connection)
  }
}

function begin(
  connection: Connection,
  { sql, params, integers }: CursorRequest,
  onEnd: (isReusable: boolean) => void,
): WasmCursor {
  let cursor: WasmCursor | undefined
  try {
    const { statement } = connection.prepare(sql)
    if (!statement)
      throw new QuorumliteError('INVALID_ARGUMENT', 'the SQL string contains no statement')
    cursor = new WasmCursor(statement, integers, onEnd)
    statement.observeRun()
    statement.bind(params)
    cursor.advance()
    return cursor
  } catch (error) {
    if (cursor) cursor[Symbol.dispose]()
    else onEnd(false)
    throw error
  }
}

class WasmCursor implements LocalCursor {
  batch: LocalCursor['batch'] = { rows: [], columns: [], done: false }
  readonly #statement: Statement
  readonly #integers: IntegerMode
  readonly #onEnd: (isReusable: boolean) => void
  #isReusable = false
  #isOpen = true

  constructor(statement: Statement, integers: IntegerMode, onEnd: (isReusable: boolean) => void) {
    this.#statement = statement
    this.#integers = integers
    this.#onEnd = onEnd
  }

  advance(): void {
    this.#isReusable = false
    const { rows, done } = this.#statement.step(ROWS_PER_BATCH, { integers: this.#integers })
    this.batch = { rows, columns: this.#statement.columns, done }
    this.#isReusable = true
  }

  [Symbol.dispose](): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#statement[Symbol.dispose]()
    this.#onEnd(this.#isReusable)
  }
}
