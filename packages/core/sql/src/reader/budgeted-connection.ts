import type {
  CellBatch,
  Connection,
  ReaderStore,
  Statement,
  StoreAddress,
} from '@quorumlite/sqlite'
import {
  describesSchema,
  firstWord,
  fromTableList,
  isSlowPath,
  type SlowPath,
  type Statement as StatementText,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { findReadTables, QUERY_WORDS } from '../execution/find-read-tables.ts'
import { areNamesShort } from '../execution/result-encoding.ts'
import { bindParameters } from '../execution/prepare-and-run.ts'
import { SchemaRelations } from '../execution/schema-relations.ts'
import { INTEGRITY_CHECK } from './query-runner.ts'
import { Failures, READ_BUDGET, TEXTS_MAX, type ThreadBudget } from './thread-budget.ts'

/** The whole result of a query that has stayed within its budget. */
export interface BudgetedRows extends Pick<CellBatch, 'rowCount' | 'cells'> {
  /** The rows reflect exactly the commits up to this log index. */
  readonly index: number
  readonly columns: readonly string[]
  /** The declared types of the columns, if the statement asks for them. */
  readonly columnTypes?: readonly string[]
}

/** What a connection remembers of an SQL text. */
interface KnownText {
  /** False for texts that never run here, such as writes and most pragmas. */
  readonly isQuery: boolean
  readonly describesSchema: boolean
  readonly failures: Failures
  /** The failures of `tablesOf`. */
  readonly failedSearches: Failures
  /** The last result of `tablesOf`, and the schema that it is valid for. */
  tables?: { readonly schema: number; readonly names: readonly string[] | undefined }
}

/** Runs queries on one database within `READ_BUDGET`. See `BudgetedReader`. */
export class BudgetedConnection {
  readonly storeId: number
  readonly store: ReaderStore
  readonly #budget: ThreadBudget
  readonly #texts = new LRUCache<string, KnownText>({ max: TEXTS_MAX })
  /**
   * Counts the compilations that ran out of time, whatever their text. Every new text would otherwise
   * block the thread again.
   */
  readonly #slowCompilations = new Failures()
  readonly #slowSchemas = new Failures()
  #connection: Connection | undefined
  /** False until the connection has read the whole schema, and again after that has changed. */
  #hasSchema = false
  #relations: { readonly schema: number; readonly read: SchemaRelations } | undefined

  /** @throws ClosedError, PageStoreError */
  constructor(budget: ThreadBudget, address: StoreAddress) {
    this.storeId = address.id
    this.store = budget.engine.open(address)
    this.#budget = budget
  }

  /** Returns all rows of a query, or why the workers have to run it. */
  query(text: StatementText): BudgetedRows | SlowPath {
    const known = this.#lookUp(text.sql)
    if (!known?.isQuery) return known ? 'unsuitable_sql' : 'large_request'
    const skipped = known.failures.skips() ?? this.#slowCompilations.skips()
    if (skipped) return skipped
    const rows = known.describesSchema
      ? this.#describeSchema(text)
      : this.#withinBudget(text.sql, (statement) => this.#run(statement, text))
    if (!isSlowPath(rows)) known.failures.clear()
    else if (rows !== 'schema_unread') known.failures.add(rows)
    return rows
  }

  /** See `BudgetedReader.tablesOf`. */
  tablesOf(sql: string, schema: number, maySearch: boolean): readonly string[] | undefined {
    const known = this.#lookUp(sql)
    if (!known?.isQuery) return undefined
    if (known.tables?.schema !== schema) {
      if (!maySearch) return undefined
      if (known.failedSearches.skips() ?? this.#slowCompilations.skips()) return undefined
      const names = this.#findTables(sql, schema)
      if (isSlowPath(names)) {
        if (names !== 'schema_unread') known.failedSearches.add(names)
        return undefined
      }
      known.tables = { schema, names }
    }
    return known.tables?.names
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
    const [failures, failedSearches] = [new Failures(), new Failures()]
    this.#texts.set(sql, (known = { isQuery, describesSchema: isPragma, failures, failedSearches }))
    return known
  }

  #findTables(sql: string, schema: number): readonly string[] | undefined | SlowPath {
    if (this.#relations?.schema !== schema)
      this.#relations = { schema, read: new SchemaRelations() }
    const relations = this.#relations.read
    return this.#withinBudget(sql, (statement, connection) => {
      connection.refresh()
      if (!relations.read(connection, this.#timer(READ_BUDGET.runMs))) return 'schema_unread'
      const hasTime = this.#timer(READ_BUDGET.compileMs)
      const list = findReadTables(connection, statement, relations, hasTime)
      if (list !== undefined) return fromTableList(list)
      return hasTime() ? undefined : 'slow_statement'
    })
  }

  /** Returns a function that returns true until `durationMs` has elapsed. */
  #timer(durationMs: number): () => boolean {
    const { clock } = this.#budget
    const endMs = clock.nowMs() + durationMs
    return () => clock.nowMs() < endMs
  }

  /**
   * SQLite answers such a pragma while it compiles it, from the schema that it has read last. So a
   * transaction has to pin a version and read its schema first.
   */
  #describeSchema(text: StatementText): BudgetedRows | SlowPath {
    const mark = this.#budget.versions.mark()
    return this.#withinBudget('SELECT 1', (refresh, connection) => {
      connection.begin('deferred')
      try {
        refresh.run()
        return this.#run(connection.cached(text.sql), text, mark)
      } finally {
        connection.rollback()
      }
    })
  }

  /** Compiles a text and passes it to `use`. */
  #withinBudget<T>(
    sql: string,
    use: (statement: Statement, connection: Connection) => T | SlowPath,
  ): T | SlowPath {
    const hadSchema = this.#hasSchema
    let statement: Statement | undefined
    const result = this.#budget.attempt(() => {
      const connection = this.#connect()
      const unread = !this.#hasSchema && this.#budget.readSchema(connection, this.#slowSchemas)
      if (unread) return unread
      this.#hasSchema = true
      statement = connection.cached(sql)
      this.#slowCompilations.clear()
      return use(statement, connection)
    })
    if (result === 'slow_statement' && !statement) this.#slowCompilations.add('slow_statement')
    if (result !== 'schema_unread') return result
    // The statement has noticed a new schema. One step reads all of a small one.
    this.#hasSchema = false
    if (!hadSchema) return result
    this.#budget.statements?.restartAttempt()
    return this.#withinBudget(sql, use)
  }

  /** Opens the connection on first use, and reopens it if the watchdog closed it. */
  #connect(): Connection {
    if (this.#connection && !this.#connection.closed) return this.#connection
    this.#hasSchema = false
    return (this.#connection = this.store.connect({
      profile: 'reader',
      valueBytesMax: this.#budget.bytesMax,
      cachedStatements: TEXTS_MAX,
    }))
  }

  #run(
    statement: Statement,
    text: StatementText,
    mark = this.#budget.versions.mark(),
  ): BudgetedRows | SlowPath {
    const { engine, versions, bytesMax } = this.#budget
    // The time limit cannot stop a function in JavaScript.
    if (statement.mayCallFunction || !statement.readonly) return 'unsuitable_sql'
    engine.setTimeLimit(READ_BUDGET.runMs)
    statement.observeRun()
    bindParameters(statement, text.parameters)
    // SQLite reports the end only when it is asked for a further row.
    const { rowCount, cells, done } = statement.stepCells(READ_BUDGET.rowsMax + 1, bytesMax)
    if (!done) {
      statement.reset()
      return 'large_result'
    }
    const version = this.store.committedVersion
    const index = versions.indexOf(mark, [{ id: this.storeId, version }])
    const { columns } = statement
    const columnTypes = text.columnTypes ? statement.columnTypes : undefined
    if (index === undefined) return 'slow_statement'
    if (!areNamesShort(columns, columnTypes)) return 'large_result'
    if (columnTypes) return { index, columns, columnTypes, rowCount, cells }
    return { index, columns, rowCount, cells }
  }
}
