import { ClosedError, PageStoreError, type StoreAddress } from '@quorumlite/sqlite'
import {
  hasKeyedCursor,
  isSlowPath,
  type LocalSnapshot,
  type LocalWriter,
  PRIVATE_CONNECTIONS_MAX,
  type SlowPath,
  type Statement,
  type UnlockedWriter,
  withoutIndexRows,
} from '@quorumlite/wire'
import type { ConnectionBudget, ConnectionOwner } from '../execution/connection-budget.ts'
import { PrivateConnections } from '../execution/private-connections.ts'
import { BudgetedConnection, type BudgetedRows } from './budgeted-connection.ts'
import { BudgetedTransactions } from './budgeted-transactions.ts'
import { isFilteredFeedQuery } from './filtered-feed/answer-feed-query.ts'
import { ThreadBudget, type ThreadBudgetOptions } from './thread-budget.ts'

/** The memory for the connections of concurrent transactions. */
const PRIVATE_BYTES_MAX = 64 * 1024 * 1024

export interface BudgetedReaderOptions extends ThreadBudgetOptions {
  readonly connections: ConnectionBudget
  /** Called when a database gets its first connection in this thread. */
  readonly onConnect?: (database: number) => void
}

interface Connected extends ConnectionOwner {
  readonly connection: BudgetedConnection
  /** Created for the first transaction. */
  transactions?: BudgetedTransactions
}

/**
 * Tries queries of any shape in a thread that must not be blocked: the thread of the application,
 * or the replica worker. A query has to stay within `READ_BUDGET`, and must call no function in
 * JavaScript. Otherwise, and after any error, the result is a reason. The workers then run the query
 * and report its rows or its error, so errors are the same on every path.
 */
export class BudgetedReader {
  readonly #options: BudgetedReaderOptions
  readonly #budget: ThreadBudget
  readonly #private: PrivateConnections
  readonly #connected = new Map<number, Connected>()

  constructor(options: BudgetedReaderOptions) {
    this.#options = options
    this.#budget = new ThreadBudget(options)
    this.#private = new PrivateConnections(
      options.engine,
      PRIVATE_CONNECTIONS_MAX,
      PRIVATE_BYTES_MAX,
    )
  }

  get isDiskSlow(): boolean {
    return this.#budget.isDiskSlow
  }

  /** Returns all rows of a query on the store at `address`, or why the workers have to run it. */
  query(
    database: number,
    address: StoreAddress,
    statement: Statement,
    principal?: number,
  ): BudgetedRows | SlowPath {
    if (statement.describe || isFilteredFeedQuery(statement)) return 'option'
    if (hasKeyedCursor(statement) || withoutIndexRows(statement.sql) !== undefined) return 'option'
    if (statement.parameters.cells.length > this.#budget.bytesMax) return 'large_request'
    const { statements } = this.#budget
    statements?.beginRequest(database, principal)
    statements?.beginAttempt()
    const rows = this.#use(database, address, ({ connection }) => connection.query(statement))
    statements?.endAttempt(!isSlowPath(rows))
    return rows
  }

  /**
   * Returns the tables on which the result of a query depends; undefined if any commit may change
   * it. Finding them takes much longer than a query, so they are kept for as long as `schema` is
   * the same. That number has to change whenever the schema of the database may have changed.
   * Without `maySearch`, only tables that were found before are returned.
   */
  tablesOf(
    database: number,
    address: StoreAddress,
    sql: string,
    schema: number,
    maySearch: boolean,
  ): readonly string[] | undefined {
    const names = this.#use(database, address, ({ connection }) =>
      connection.tablesOf(sql, schema, maySearch),
    )
    return isSlowPath(names) ? undefined : names
  }

  /** Begins to write on top of the committed version, without changing it for anybody else. */
  beginWriting(database: number, address: StoreAddress): LocalWriter | SlowPath {
    return this.#use(database, address, (known) => this.#transactionsOf(known).beginWriting())
  }

  /** Begins a concurrent transaction. */
  beginUnlocked(database: number, address: StoreAddress): UnlockedWriter | SlowPath {
    return this.#use(database, address, (known) => this.#transactionsOf(known).beginUnlocked())
  }

  /** Begins to read a version with at least the log index `minimum`, which has to be published. */
  beginReading(database: number, address: StoreAddress, minimum: number): LocalSnapshot | SlowPath {
    return this.#use(database, address, (known) =>
      this.#transactionsOf(known).beginReading(minimum),
    )
  }

  /** Closes the connection to a database whose store was dropped or replaced. */
  forget(database: number): void {
    const known = this.#connected.get(database)
    if (!known) return
    this.#connected.delete(database)
    this.#options.connections.forget(known)
    if (known.transactions) this.#private.closeAll(known.transactions)
    if (!this.#budget.engine.closed) known.connection.close()
  }

  #use<T>(database: number, address: StoreAddress, use: (known: Connected) => T): T | SlowPath {
    // A function of `db.local` may call the driver while the engine is in use.
    if (this.#budget.engine.isInFunction) return 'unsuitable_sql'
    try {
      return use(this.#connect(database, address))
    } catch (error) {
      if (!(error instanceof ClosedError) && !(error instanceof PageStoreError)) throw error
      this.forget(database)
      return 'node_unavailable'
    }
  }

  #transactionsOf(known: Connected): BudgetedTransactions {
    const { store, storeId } = known.connection
    return (known.transactions ??= new BudgetedTransactions(
      this.#budget,
      store,
      storeId,
      this.#private,
    ))
  }

  #connect(database: number, address: StoreAddress): Connected {
    let known = this.#connected.get(database)
    if (known?.connection.storeId !== address.id) {
      this.forget(database)
      known = {
        connection: new BudgetedConnection(this.#budget, address),
        // Only a transaction outlasts the call that begins it.
        disconnectIfIdle: () => {
          if (known?.transactions?.isIdle === false) return false
          this.forget(database)
          return true
        },
      }
      this.#connected.set(database, known)
      this.#options.onConnect?.(database)
    }
    this.#options.connections.touch(known)
    return known
  }
}
