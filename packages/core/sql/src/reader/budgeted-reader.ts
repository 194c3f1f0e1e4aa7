import {
  ClosedError,
  PageStoreError,
  type ReaderEngine,
  type StoreAddress,
} from '@quorumlite/sqlite'
import type { LocalSnapshot, LocalWriter, Statement } from '@quorumlite/wire'
import type { ConnectionBudget, ConnectionOwner } from '../execution/connection-budget.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import { BudgetedConnection, type BudgetedRows } from './budgeted-connection.ts'
import { BudgetedTransactions } from './budgeted-transactions.ts'

interface Connected extends ConnectionOwner {
  readonly connection: BudgetedConnection
  /** Created for the first transaction. */
  transactions?: BudgetedTransactions
}

/**
 * Tries queries of any shape in a thread that must not be blocked: the thread of the application,
 * or the replica worker. A query has to stay within `READ_BUDGET`, and must need neither the disk
 * nor a function in JavaScript. Otherwise, and after any error, there is no result. The workers
 * then run the query and report its rows or its error, so errors are the same on every path.
 */
export class BudgetedReader {
  readonly #engine: ReaderEngine
  readonly #versions: VersionHistory
  readonly #bytesMax: number
  readonly #budget: ConnectionBudget
  readonly #connected = new Map<number, Connected>()

  /** `bytesMax` limits the size of a result, and that of each value that a query computes. */
  constructor(
    engine: ReaderEngine,
    versions: VersionHistory,
    budget: ConnectionBudget,
    bytesMax: number,
  ) {
    this.#budget = budget
    this.#engine = engine
    this.#versions = versions
    this.#bytesMax = bytesMax
  }

  /** All rows of a query on the store at `address`; undefined if the workers have to run it. */
  query(database: number, address: StoreAddress, statement: Statement): BudgetedRows | undefined {
    if (statement.describe || statement.parameters.cells.length > this.#bytesMax) return undefined
    return this.#use(database, address, ({ connection }) => connection.query(statement))
  }

  /**
   * Returns the tables on which the result of a query depends; undefined if any commit may change
   * it. Finding them takes much longer than a query, so they are kept for as long as `schema` is
   * the same. That number has to change whenever the schema of the database may have changed.
   */
  tablesOf(
    database: number,
    address: StoreAddress,
    sql: string,
    schema: number,
  ): readonly string[] | undefined {
    return this.#use(database, address, ({ connection }) => connection.tablesOf(sql, schema))
  }

  /** Begins to write on top of the committed version, without changing it for anybody else. */
  beginWriting(database: number, address: StoreAddress): LocalWriter | undefined {
    return this.#use(database, address, (known) => this.#transactionsOf(known).beginWriting())
  }

  /** Begins to read a version with at least the log index `minimum`, which has to be published. */
  beginReading(
    database: number,
    address: StoreAddress,
    minimum: number,
  ): LocalSnapshot | undefined {
    return this.#use(database, address, (known) =>
      this.#transactionsOf(known).beginReading(minimum),
    )
  }

  /** Closes the connection to a database whose store was dropped or replaced. */
  forget(database: number): void {
    const known = this.#connected.get(database)
    if (!known) return
    this.#connected.delete(database)
    this.#budget.forget(known)
    if (!this.#engine.closed) known.connection.close()
  }

  #use<T>(database: number, address: StoreAddress, use: (known: Connected) => T): T | undefined {
    // A function of `db.local` may call the driver while the engine is in use.
    if (this.#engine.isInFunction) return undefined
    try {
      return use(this.#connect(database, address))
    } catch (error) {
      if (!(error instanceof ClosedError) && !(error instanceof PageStoreError)) throw error
      this.forget(database)
      return undefined
    }
  }

  #transactionsOf(known: Connected): BudgetedTransactions {
    const { store, storeId } = known.connection
    return (known.transactions ??= new BudgetedTransactions(
      this.#engine,
      store,
      storeId,
      this.#versions,
      this.#bytesMax,
    ))
  }

  #connect(database: number, address: StoreAddress): Connected {
    let known = this.#connected.get(database)
    if (known?.connection.storeId !== address.id) {
      this.forget(database)
      known = {
        connection: new BudgetedConnection(this.#engine, address, this.#versions, this.#bytesMax),
        // Only a transaction outlasts the call that begins it.
        disconnectIfIdle: () => {
          if (known?.transactions?.isIdle === false) return false
          this.forget(database)
          return true
        },
      }
      this.#connected.set(database, known)
    }
    this.#budget.touch(known)
    return known
  }
}
