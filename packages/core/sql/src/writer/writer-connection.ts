import assert from 'node:assert'
import type { ChangeListener, Connection, KeySource, PageStore } from '@quorumlite/sqlite'
import { TABLE_LIST_UNITS_MAX, type TableList } from '@quorumlite/wire'
import type { WriteOutcome } from './batch-execution.ts'

/**
 * The number of compiled statements that are kept. An application has a few hundred, of a few
 * kilobytes each.
 */
export const WRITER_STATEMENTS = 256

/** Resets a connection. Closes it if that is not enough, as after temporary objects. */
export function resetForNextRequest(connection: Connection): void {
  if (connection.closed) return
  connection.resetRequestState()
  if (connection.closed || !connection.isResettable) return connection[Symbol.dispose]()
  assert(connection.autocommit, 'no transaction outlives its request')
}

/**
 * The connection that runs all writes of a database. It is opened when it is needed, and again
 * after speculative commits were aborted. Its settings are reset after each request.
 */
export class WriterConnection {
  /** Set while a long write has to learn which rows change. */
  changeListener: ChangeListener | undefined
  readonly #store: PageStore
  readonly #keys: { readonly source: KeySource | undefined }
  #connection: Connection | undefined

  constructor(store: PageStore, keys: { readonly source: KeySource | undefined }) {
    this.#store = store
    this.#keys = keys
  }

  /**
   * The connection, which is opened if necessary. It has no settings or temporary state of earlier
   * requests.
   */
  get connection(): Connection {
    if (this.#connection?.closed !== false) {
      this.#connection = this.#store.connect({
        view: 'speculative',
        writable: true,
        profile: 'writer',
        cachedStatements: WRITER_STATEMENTS,
      })
    }
    this.#connection.keySource = this.#keys.source
    this.#connection.changeListener = this.changeListener
    return this.#connection
  }

  endRequest(): void {
    const connection = this.#connection
    if (!connection || connection.closed) return
    resetForNextRequest(connection)
    if (connection.closed) this.close()
  }

  /**
   * Returns the tables that the commit with this outcome may have written. The result is undefined
   * (any table) if the connection was closed since the commit, or the list is too long.
   */
  takeTables({ written }: WriteOutcome): TableList {
    const own = this.#connection?.takeWrittenTables()
    const tables = written ? written.tables : own
    return tables !== undefined && tables.length > TABLE_LIST_UNITS_MAX ? undefined : tables
  }

  close(): void {
    this.#connection?.[Symbol.dispose]()
    this.#connection = undefined
  }
}
