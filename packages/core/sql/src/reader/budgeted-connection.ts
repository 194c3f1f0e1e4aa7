import { type Backoff, backoffMs } from '@quorumlite/runtime'
import {
  SqliteError,
  ParameterError,
  type CellBatch,
  type Connection,
  type ReaderEngine,
  type ReaderStore,
  type Statement,
  type StoreAddress,
} from '@quorumlite/sqlite'
import {
  describesSchema,
  firstWord,
  fromTableList,
  type Statement as StatementText,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { findReadTables, QUERY_WORDS } from '../execution/find-read-tables.ts'
import { areNamesShort } from '../execution/result-encoding.ts'
import { bindParameters } from '../execution/prepare-and-run.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import { INTEGRITY_CHECK } from './query-runner.ts'

/** The whole result of a query that has stayed within its budget. */
export interface BudgetedRows extends Pick<CellBatch, 'rowCount' | 'cells'> {
  /** The rows reflect exactly the commits up to this log index. */
  readonly index: number
  readonly columns: readonly string[]
  /** The declared types of the columns, if the statement asks for them. */
  readonly columnTypes?: readonly string[]
}

/** What a query may take in a thread that has other work to do. */
export const READ_BUDGET = {
  /** The time for running a query. */
  runMs: 1,
  /**
   * The time for compiling a query, which includes parsing the schema for the first query of a
   * connection. It is longer, because the result is kept for later calls.
   */
  compileMs: 10,
  rowsMax: 1_000,
  /** The length of the SQL text, in UTF-16 code units. */
  textUnitsMax: 16_384,
  /**
   * A text is skipped for a while after this many failures in a row. Single failures say little,
   * because the thread may have been preempted.
   */
  failuresMax: 3,
} as const

/** The number of calls for which a failing text is skipped. It counts calls, not milliseconds. */
const SKIPPED_CALLS: Backoff = { firstMs: 8, maxMs: 1_024 }
/** The number of SQL texts for which a connection keeps the statement and the past failures. */
export const TEXTS_MAX = 256

/** Counts the failures of an attempt that is repeated, and says when it is not worth making. */
export class Failures {
  #count = 0
  #skipsLeft = 0

  /** Returns true if this call should be skipped, and counts it. */
  skips(): boolean {
    if (this.#skipsLeft === 0) return false
    this.#skipsLeft--
    return true
  }

  add(): void {
    const excess = Math.max(0, ++this.#count - READ_BUDGET.failuresMax + 1)
    this.#skipsLeft = backoffMs(excess, SKIPPED_CALLS)
  }

  clear(): void {
    this.#count = 0
  }
}

/** What a connection remembers of an SQL text. */
interface KnownText {
  /** False for texts that never run here, such as writes and most pragmas. */
  readonly isQuery: boolean
  readonly describesSchema: boolean
  readonly failures: Failures
  /** The last result of `tablesOf`, and the schema that it is valid for. */
  tables?: { readonly schema: number; readonly names: readonly string[] | undefined }
}

/** Runs queries on one database within `READ_BUDGET`. See `BudgetedReader`. */
export class BudgetedConnection {
  readonly storeId: number
  readonly #engine: ReaderEngine
  readonly store: ReaderStore
  readonly #versions: VersionHistory
  readonly #bytesMax: number
  readonly #texts = new LRUCache<string, KnownText>({ max: TEXTS_MAX })
  /**
   * Counts the compilations that ran out of time, whatever their text. If the schema is too large
   * to be parsed within the budget, every new text would otherwise block the thread again.
   */
  readonly #slowCompilations = new Failures()
  #connection: Connection | undefined

  /** @throws ClosedError, PageStoreError */
  constructor(
    engine: ReaderEngine,
    address: StoreAddress,
    versions: VersionHistory,
    bytesMax: number,
  ) {
    this.storeId = address.id
    this.#engine = engine
    this.store = engine.open(address)
    this.#versions = versions
    this.#bytesMax = bytesMax
  }

  /**
   * Returns all rows of a query, or undefined if the workers have to run it.
   * @throws ClosedError if the store is closed or the engine has failed
   */
  query(text: StatementText): BudgetedRows | undefined {
    const known = this.#lookUp(text.sql)
    if (!known?.isQuery || known.failures.skips() || this.#slowCompilations.skips())
      return undefined
    const rows = known.describesSchema
      ? this.#describeSchema(text)
      : this.#withinBudget(text.sql, (statement) => this.#run(statement, text))
    if (rows) known.failures.clear()
    else known.failures.add()
    return rows
  }

  /** See `BudgetedReader.tablesOf`. @throws the errors of `query` */
  tablesOf(sql: string, schema: number): readonly string[] | undefined {
    const known = this.#lookUp(sql)
    if (!known?.isQuery) return undefined
    if (known.tables?.schema !== schema) {
      if (this.#slowCompilations.skips()) return undefined
      const list = this.#withinBudget(sql, (statement) =>
        findReadTables(this.#connect(), statement),
      )
      known.tables = { schema, names: list === undefined ? undefined : fromTableList(list) }
    }
    return known.tables.names
  }

  close(): void {
    this.store[Symbol.dispose]()
  }

  #lookUp(sql: string): KnownText | undefined {
    if (sql.length > READ_BUDGET.textUnitsMax) return undefined
    let known = this.#texts.get(sql)
    if (known) return known
    const isPragma = describesSchema(sql)
    const isQuery = isPragma || (QUERY_WORDS.has(firstWord(sql)) && !INTEGRITY_CHECK.test(sql))
    this.#texts.set(sql, (known = { isQuery, describesSchema: isPragma, failures: new Failures() }))
    return known
  }

  /**
   * SQLite answers such a pragma while it compiles it, from the schema that it has read last. So a
   * transaction has to pin a version and read its schema first.
   */
  #describeSchema(text: StatementText): BudgetedRows | undefined {
    const mark = this.#versions.mark()
    return this.#withinBudget('SELECT 1', (refresh) => {
      const connection = this.#connect()
      connection.begin('deferred')
      try {
        refresh.run()
        return this.#run(connection.cached(text.sql), text, mark)
      } finally {
        connection.rollback()
      }
    })
  }

  /** Compiles a text and passes it to `use`. Returns undefined after any error of the statement. */
  #withinBudget<T>(sql: string, use: (statement: Statement) => T): T | undefined {
    return this.#engine.withinBudget(READ_BUDGET.compileMs, () => {
      let statement: Statement | undefined
      try {
        statement = this.#connect().cached(sql)
        this.#slowCompilations.clear()
        return use(statement)
      } catch (error) {
        if (!(error instanceof SqliteError) && !(error instanceof ParameterError)) throw error
        if (!(error instanceof SqliteError) || !error.interruptedBy) return undefined
        // After a change of the schema, SQLite parses it again while the statement runs, which may
        // never fit into `runMs`. Without the statement, the next call does that while it compiles.
        if (statement) statement[Symbol.dispose]()
        else this.#slowCompilations.add()
        return undefined
      }
    })
  }

  /** Opens the connection at first, and again after the watchdog has had to close it. */
  #connect(): Connection {
    if (this.#connection && !this.#connection.closed) return this.#connection
    return (this.#connection = this.store.connect({
      profile: 'reader',
      valueBytesMax: this.#bytesMax,
      cachedStatements: TEXTS_MAX,
    }))
  }

  #run(
    statement: Statement,
    text: StatementText,
    mark = this.#versions.mark(),
  ): BudgetedRows | undefined {
    // The time limit cannot stop a function in JavaScript.
    if (statement.mayCallFunction || !statement.readonly) return undefined
    this.#engine.setTimeLimit(READ_BUDGET.runMs)
    bindParameters(statement, text.parameters)
    // SQLite reports the end only when it is asked for a further row.
    const { rowCount, cells, done } = statement.stepCells(READ_BUDGET.rowsMax + 1, this.#bytesMax)
    if (!done) {
      statement.reset()
      return undefined
    }
    const version = this.store.committedVersion
    const index = this.#versions.indexOf(mark, [{ id: this.storeId, version }])
    const { columns } = statement
    const columnTypes = text.columnTypes ? statement.columnTypes : undefined
    if (index === undefined || !areNamesShort(columns, columnTypes)) return undefined
    if (columnTypes) return { index, columns, columnTypes, rowCount, cells }
    return { index, columns, rowCount, cells }
  }
}
