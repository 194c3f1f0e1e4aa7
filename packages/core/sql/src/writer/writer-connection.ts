import assert from 'node:assert'
import type { Connection, PageStore } from '@quorumlite/sqlite'
import { TABLE_LIST_UNITS_MAX, type TableList } from '@quorumlite/wire'
import type { WriteOutcome } from './batch-execution.ts'

/**
 * The number of compiled statements that are kept. An application has a few hundred, of a few
 * kilobytes each.
 */
const CACHED_STATEMENTS = 256

/**
 * The connection that runs all writes of a database. It is opened when it is needed, and again
 * after speculative commits were aborted. Its settings are reset after each request.
 */
export class WriterConnection {
  readonly #store: PageStore
  #connection: Connection | undefined

  constructor(store: PageStore) {
    this.#store = store
  }

  /**
   * The connection, which is opened if necessary. It has no settings or temporary state of earlier
   * requests.
   */
  get connection(): Connection {
    if (this.#connection && !this.#connection.closed) return this.#connection
    this.#connection = this.#store.connect({
      view: 'speculative',
      writable: true,
      profile: 'writer',
      cachedStatements: CACHED_STATEMENTS,
    })
    return this.#connection
  }

  /** Resets the connection. Closes it if that is not enough, as after temporary objects. */
  endRequest(): void {
    const connection = this.#connection
    if (!connection || connection.closed) return
    connection.resetRequestState()
    if (connection.closed || !connection.isResettable) return this.close()
    assert(connection.autocommit, 'no transaction outlives its request')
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
