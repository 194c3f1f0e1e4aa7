// Runs the statements of transactions in the thread of the application, each within `READ_BUDGET`.
// Whatever does not fit, or fails, is left to a worker, so errors are the same on every path.

import {
  ClosedError,
  type Connection,
  PageStoreError,
  ParameterError,
  type ReaderEngine,
  type ReaderStore,
  SETTINGS,
  SqliteError,
  type StatementInputs,
} from '@quorumlite/sqlite'
import {
  describesSchema,
  encodeStatementResult,
  firstWord,
  type LocalOutcome,
  type LocalSnapshot,
  type LocalWriter,
  parseOnOff,
  parsePragma,
  type PinnedSnapshot,
  QuorumliteError,
  type Statement,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { inputsOf, isRepeatable, withUsedInputs } from '../execution/repeatable-statements.ts'
import { EMPTY_RESULT, encodeStepped, ResultBudget } from '../execution/result-encoding.ts'
import { beginInner, endInner, schemaMayShare } from '../execution/shared-transactions.ts'
import { StatementRunner } from '../execution/statement-runner.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import { Failures, READ_BUDGET, TEXTS_MAX } from './budgeted-connection.ts'
import { INTEGRITY_CHECK } from './query-runner.ts'

/**
 * At most this many versions of a database are read at a time. Each needs a connection, which all
 * transactions on that version share.
 */
const SNAPSHOTS_MAX = 4
/** SQL that may read what only the leader has: the change feed, or the layout of the pages. */
const DEPENDS_ON_NODE = /sqlite_quorumlite|dbstat|pragma_/i
const SAVEPOINT_VERBS = new Set(['savepoint', 'release', 'rollback'])
/** Sequelize sets the isolation level with `read_uncommitted`, which has no effect. */
const SWITCHES: ReadonlySet<string> = new Set([...SETTINGS, 'read_uncommitted'])
/** The engine limits the time of each statement, and a text has too few for a limit of its own. */
const NO_TIMER = { check: (): void => undefined }

interface KnownText {
  kind: 'data' | 'settings' | 'savepoints' | 'for a worker'
  readonly failures: Failures
}

/** A version of the database that transactions are reading. */
interface OpenVersion {
  readonly connection: Connection
  readonly runner: StatementRunner
  readonly pinned: PinnedSnapshot
  /** Keeps the version for a worker, even if a statement has cost the connection. */
  readonly pin: Disposable
  users: number
}

/** The connections for the transactions on one database. */
export class BudgetedTransactions {
  readonly #engine: ReaderEngine
  readonly #store: ReaderStore
  readonly #storeId: number
  readonly #versions: VersionHistory
  readonly #bytesMax: number
  readonly #texts = new LRUCache<string, KnownText>({ max: TEXTS_MAX })
  /** Counts the transactions that could not begin, for example for the size of the schema. */
  readonly #failedBegins = new Failures()
  /** The connections are kept between transactions, because a new one has to parse the schema. */
  #idleWriter: Connection | undefined
  readonly #idleReaders: Connection[] = []
  #isWriting = false
  /** The newest is last. */
  readonly #open: OpenVersion[] = []

  constructor(
    engine: ReaderEngine,
    store: ReaderStore,
    storeId: number,
    versions: VersionHistory,
    bytesMax: number,
  ) {
    this.#engine = engine
    this.#store = store
    this.#storeId = storeId
    this.#versions = versions
    this.#bytesMax = bytesMax
  }

  get isIdle(): boolean {
    return !this.#isWriting && this.#open.length === 0
  }

  /** Begins to write on top of the committed version. Returns undefined if that fails. */
  beginWriting(): LocalWriter | undefined {
    if (this.#isWriting) return undefined
    let mayShareCommit = false
    const connection = this.#begin(this.#idleWriter, true, (begun) => {
      mayShareCommit = schemaMayShare(begun)
      beginInner(begun)
    })
    this.#idleWriter = undefined
    if (!connection) return undefined
    this.#isWriting = true
    let runner = new StatementRunner(connection, 'interactive')
    const endTransaction = (rollsBack: boolean): boolean => {
      endInner(connection, rollsBack)
      connection.nextRequest()
      beginInner(connection)
      runner = new StatementRunner(connection, 'interactive')
      // The settings of an FTS5 table outlast a rollback to a savepoint, and changed statistics
      // take effect only in a new connection.
      return connection.isResettable
    }
    return {
      mayShareCommit,
      get writtenTables() {
        return connection.takeWrittenTables()
      },
      run: (statement, clock) => this.#run(connection, runner, statement, clock),
      endTransaction: (rollsBack) => this.#attempt(() => endTransaction(rollsBack)) ?? false,
      avoid: (sql) => {
        this.#texts.set(sql, { kind: 'for a worker', failures: new Failures() })
        // The other outcome may stem from what the connection has cached.
        connection[Symbol.dispose]()
      },
      release: () => {
        this.#isWriting = false
        if (this.#reset(connection)) this.#idleWriter = connection
      },
    }
  }

  /** Begins to read a version with at least this log index, which has to be published. */
  beginReading(minimum: number): LocalSnapshot | undefined {
    const newest = this.#open.at(-1)
    const isRecent = newest && newest.pinned.index >= minimum && !newest.connection.closed
    const version = isRecent ? newest : this.#openVersion()
    if (!version) return undefined
    version.users++
    const { connection, runner, pinned } = version
    const settings: Statement[] = []
    const run = (statement: Statement): LocalOutcome | undefined => {
      const kind = this.#lookUp(statement.sql)?.kind
      if (kind === 'data' || statement.describe) return this.#run(connection, runner, statement)
      // No setting changes the result of a query, so the shared connection can keep its own.
      if (kind !== 'settings' || statement.parameters.cells.length > 0) return undefined
      settings.push(statement)
      return { statement, result: EMPTY_RESULT, encoded: encodeStatementResult(EMPTY_RESULT) }
    }
    return { pinned, settings, run, release: () => this.#leave(version) }
  }

  #openVersion(): OpenVersion | undefined {
    if (this.#open.length >= SNAPSHOTS_MAX) return undefined
    const mark = this.#versions.mark()
    const connection = this.#begin(this.#idleReaders.pop(), false)
    if (!connection) return undefined
    const [store, version] = [this.#storeId, this.#store.committedVersion]
    const index = this.#versions.indexOf(mark, [{ id: store, version }])
    if (index === undefined) {
      connection[Symbol.dispose]()
      return undefined
    }
    const runner = new StatementRunner(connection, 'interactive')
    const pin = this.#store.keepVersion()
    const open = { connection, runner, pinned: { store, version, index }, pin, users: 0 }
    this.#open.push(open)
    return open
  }

  #leave(version: OpenVersion): void {
    if (--version.users > 0) return
    this.#open.splice(this.#open.indexOf(version), 1)
    if (!this.#engine.closed) version.pin[Symbol.dispose]()
    if (this.#reset(version.connection)) this.#idleReaders.push(version.connection)
  }

  /** Returns a connection whose transaction has pinned the committed version, and read its schema. */
  #begin(
    idle: Connection | undefined,
    writable: boolean,
    prepare?: (connection: Connection) => void,
  ): Connection | undefined {
    let connection = idle?.closed ? undefined : idle
    const begin = (): Connection => {
      connection ??= this.#store.connect({
        profile: writable ? 'writer' : 'reader',
        writable,
        valueBytesMax: this.#bytesMax,
        cachedStatements: TEXTS_MAX,
      })
      connection.begin(writable ? 'immediate' : 'deferred')
      connection.refresh()
      prepare?.(connection)
      return connection
    }
    const isSkipped = this.#failedBegins.skips()
    const begun = isSkipped ? undefined : this.#attempt(begin)
    if (begun) this.#failedBegins.clear()
    else if (!isSkipped) this.#failedBegins.add()
    if (!begun) connection?.[Symbol.dispose]()
    return begun
  }

  /** Rolls back. Returns whether the connection can be used again, and closes it otherwise. */
  #reset(connection: Connection): boolean {
    const isReset = this.#attempt(() => {
      connection.resetRequestState()
      return connection.isResettable
    })
    if (!isReset) connection[Symbol.dispose]()
    return isReset ?? false
  }

  #run(
    connection: Connection,
    runner: StatementRunner,
    statement: Statement,
    clock?: () => number,
  ): LocalOutcome | undefined {
    const known = this.#lookUp(statement.sql)
    const { many, cells } = statement.parameters
    if (!known || known.kind === 'for a worker' || many || cells.length > this.#bytesMax)
      return undefined
    if (known.failures.skips()) return undefined
    const engine = this.#engine
    const outcome = this.#attempt(() => {
      if (!isRepeatable(connection, statement)) return undefined
      engine.setTimeLimit(READ_BUDGET.runMs)
      const inputs: StatementInputs = inputsOf(statement)
      if (clock) inputs.clock = clock
      const budget = new ResultBudget(this.#bytesMax, statement.rowsBytesMax)
      const result = engine.withInputs(inputs, () => runner.step(statement, budget, NO_TIMER))
      if (inputs.usesTimeZone || connection.autocommit) return undefined
      const encoded = encodeStepped(result, budget)
      // The caller may change the array of names, and the compiled statement keeps its own.
      const copy = { ...result, columns: [...result.columns] }
      return { statement: withUsedInputs(statement, inputs), result: copy, encoded }
    })
    if (outcome) known.failures.clear()
    else known.failures.add()
    return outcome
  }

  /** Returns undefined if `work` exceeds the time for a compilation, or fails as a statement can. */
  #attempt<T>(work: () => T): T | undefined {
    try {
      return this.#engine.withinBudget(READ_BUDGET.compileMs, work)
    } catch (error) {
      if (EXPECTED_ERRORS.some((kind) => error instanceof kind)) return undefined
      throw error
    }
  }

  #lookUp(sql: string): KnownText | undefined {
    if (sql.length > READ_BUDGET.textUnitsMax) return undefined
    let known = this.#texts.get(sql)
    if (!known) this.#texts.set(sql, (known = { kind: kindOf(sql), failures: new Failures() }))
    return known
  }
}

const EXPECTED_ERRORS = [SqliteError, ParameterError, QuorumliteError, ClosedError, PageStoreError]

function kindOf(sql: string): KnownText['kind'] {
  const verb = firstWord(sql)
  if (describesSchema(sql)) return 'data'
  if (verb !== 'pragma' && !SAVEPOINT_VERBS.has(verb))
    return DEPENDS_ON_NODE.test(sql) || INTEGRITY_CHECK.test(sql) ? 'for a worker' : 'data'
  // A semicolon within quotes makes a part that passes neither test.
  const parts = sql.split(';').filter((part) => part.trim() !== '')
  if (parts.every(changesSetting)) return 'settings'
  return parts.every((part) => SAVEPOINT_VERBS.has(firstWord(part))) ? 'savepoints' : 'for a worker'
}

function changesSetting(sql: string): boolean {
  const { schema, name = '', value } = parsePragma(sql) ?? {}
  return schema === 'main' && SWITCHES.has(name) && parseOnOff(value) !== undefined
}
