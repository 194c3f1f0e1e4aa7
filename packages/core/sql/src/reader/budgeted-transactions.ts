// Runs transaction statements in the application thread, each within `READ_BUDGET`. A statement
// falls back to a worker if it exceeds the budget or fails. Constraint violations are the
// exception: they are the only errors that depend solely on the data, and so are the same on every
// path.

import assert from 'node:assert'
import { type Connection, type ReaderStore, SETTINGS, SqliteError } from '@quorumlite/sqlite'
import {
  type CommittedWriter,
  describesSchema,
  encodeStatementResult,
  firstWord,
  isSlowPath,
  type LocalOutcome,
  type LocalSnapshot,
  type LocalWriter,
  parseOnOff,
  parsePragma,
  type PinnedSnapshot,
  type SlowPath,
  type Statement,
  type UnlockedWriter,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { RowError, toStatementFailure } from '../execution/errors.ts'
import type { PrivateConnections } from '../execution/private-connections.ts'
import { type FirstRun, RecordedInputs } from '../execution/recorded-inputs.ts'
import { isRepeatable } from '../execution/repeatable-statements.ts'
import { EMPTY_RESULT, encodeStepped, ResultBudget } from '../execution/result-encoding.ts'
import {
  beginInner,
  endInner,
  mayHaveVirtualTables,
  schemaMayShare,
} from '../execution/shared-transactions.ts'
import { SpareKeys } from '../execution/spare-keys.ts'
import { StatementRunner } from '../execution/statement-runner.ts'
import { type UnlockedHost, UnlockedTransaction } from '../execution/unlocked-transaction.ts'
import { INTEGRITY_CHECK } from './query-runner.ts'
import { Failures, READ_BUDGET, TEXTS_MAX, type ThreadBudget } from './thread-budget.ts'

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
/**
 * The engine limits each statement's run time, and an SQL string here has too few statements to
 * need an overall limit.
 */
const NO_TIMER = { check: (): void => undefined }

interface KnownText {
  readonly kind: 'data' | 'settings' | 'savepoints' | 'unsuitable_sql' | 'mismatch'
  readonly failures: Failures
}

/** A version of the database that transactions are reading. */
interface OpenVersion {
  readonly connection: Connection
  readonly runner: StatementRunner
  readonly pinned: PinnedSnapshot
  /**
   * Keeps the version available to a worker, even if a statement caused the connection to close.
   */
  readonly pin: Disposable
  users: number
  /** Why the connection has lost its transaction, which SQLite ends if a page cannot be read in time. */
  lostBy?: SlowPath
}

/** The connections for the transactions on one database. */
export class BudgetedTransactions {
  readonly #budget: ThreadBudget
  readonly #store: ReaderStore
  readonly #storeId: number
  readonly #texts = new LRUCache<string, KnownText>({ max: TEXTS_MAX })
  readonly #slowSchemas = new Failures()
  /** The connections are kept between transactions, because a new one has to read the schema. */
  readonly #idleWriters: Connection[] = []
  readonly #idleReaders: Connection[] = []
  /** Whether the writer of a grant has begun, and is not released. */
  #hasWriter = false
  readonly #unlocked: UnlockedHost
  /** The number of other writers that are not released. */
  #otherWriters = 0
  /** The newest is last. */
  readonly #open: OpenVersion[] = []

  constructor(
    budget: ThreadBudget,
    store: ReaderStore,
    storeId: number,
    connections: PrivateConnections,
  ) {
    this.#budget = budget
    this.#store = store
    this.#storeId = storeId
    const spareKeys = new SpareKeys(budget.clock)
    const { statements } = budget
    this.#unlocked = {
      owner: this,
      connections,
      spareKeys,
      statements,
      begin: (it) => this.#beginPrivate(it),
    }
  }

  get isIdle(): boolean {
    return !this.#hasWriter && this.#otherWriters === 0 && this.#open.length === 0
  }

  /** Begins to write on top of the committed version. */
  beginWriting(): LocalWriter | SlowPath {
    if (this.#hasWriter) return 'node_unavailable'
    const writer = this.#openWriter(() => (this.#hasWriter = false))
    this.#hasWriter = !isSlowPath(writer)
    return writer
  }

  /** Begins a concurrent transaction. Its first statement pins the committed version. */
  beginUnlocked(): UnlockedWriter {
    const transaction = new UnlockedTransaction(this.#unlocked)
    this.#otherWriters++
    return {
      attempt: (statement, log) => transaction.attempt(statement, log),
      keysToReserve: () => transaction.keysToReserve(),
      addKeys: (reserved, release) => transaction.addKeys(reserved, release),
      releaseKeys: () => transaction.releaseKeys(),
      release: () => {
        this.#otherWriters--
        transaction.release()
      },
    }
  }

  #openCommitted(): CommittedWriter | SlowPath {
    const writer = this.#openWriter(() => this.#otherWriters--)
    if (!isSlowPath(writer)) this.#otherWriters++
    return writer
  }

  #openWriter(onRelease: () => void): (LocalWriter & CommittedWriter) | SlowPath {
    const { versions } = this.#budget
    const mark = versions.mark()
    let mayShareCommit = false
    const connection = this.#begin(true, (begun) => {
      mayShareCommit = schemaMayShare(begun, READ_BUDGET.schemaBytes)
      beginInner(begun)
    })
    if (isSlowPath(connection)) return connection
    const seen = { id: this.#storeId, version: this.#store.committedVersion }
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
    let isHeld = true
    // After its release, the connection may have the transaction of the next writer.
    const assertHeld = (): void => assert(isHeld, 'the local writer was used after it was released')
    return {
      index: versions.indexOf(mark, [seen]) ?? 0,
      mayShareCommit,
      hasVirtualTables: mayHaveVirtualTables(connection),
      get writtenTables() {
        return connection.takeWrittenTables()
      },
      run: (statement, clock) => {
        assertHeld()
        return this.#run(connection, runner, statement, { clock })
      },
      endTransaction: (rollsBack) => {
        assertHeld()
        return this.#budget.attempt(() => endTransaction(rollsBack)) === true
      },
      avoid: (sql) => {
        this.#texts.set(sql, { kind: 'mismatch', failures: new Failures() })
        // The mismatch may have been caused by state cached in the connection.
        connection[Symbol.dispose]()
      },
      openCommitted: () => this.#openCommitted(),
      release: () => {
        assertHeld()
        isHeld = false
        onRelease()
        this.#putBack(connection)
      },
    }
  }

  #beginPrivate(slot: { connection: Connection | undefined }): ReturnType<UnlockedHost['begin']> {
    const connection = this.#beginOn(slot, true)
    if (isSlowPath(connection)) return connection
    const runner = new StatementRunner(connection, 'interactive')
    return {
      run: (statement, takeKey) => this.#run(connection, runner, statement, { takeKey }),
      reset: () => void this.#reset(connection),
    }
  }

  /** Begins to read a version with at least this log index, which has to be published. */
  beginReading(minimum: number): LocalSnapshot | SlowPath {
    const newest = this.#open.at(-1)
    const isUsable = newest && !newest.lostBy && !newest.connection.closed
    const version = isUsable && newest.pinned.index >= minimum ? newest : this.#openVersion()
    if (isSlowPath(version)) return version
    version.users++
    const { pinned } = version
    const settings: Statement[] = []
    const run = (statement: Statement): LocalOutcome | SlowPath => {
      const kind = this.#lookUp(statement.sql)?.kind
      if (kind === 'data' || statement.describe) return this.#read(version, statement)
      // No setting changes the result of a query, so the shared connection can keep its own.
      if (kind !== 'settings' || statement.parameters.cells.length > 0)
        return kind ? 'unsuitable_sql' : 'large_request'
      settings.push(statement)
      return { statement, result: EMPTY_RESULT, encoded: encodeStatementResult(EMPTY_RESULT) }
    }
    return { pinned, settings, run, release: () => this.#leave(version) }
  }

  #read(version: OpenVersion, statement: Statement): LocalOutcome | SlowPath {
    assert(version.users > 0, 'a version is read only while it is pinned')
    const { connection, runner, lostBy } = version
    this.#budget.statements?.beginAttempt()
    const outcome = lostBy ?? this.#run(connection, runner, statement)
    this.#budget.statements?.endAttempt(!isSlowPath(outcome))
    if (isSlowPath(outcome) && (connection.closed || connection.autocommit))
      version.lostBy = outcome
    return outcome
  }

  #openVersion(): OpenVersion | SlowPath {
    if (this.#open.length >= SNAPSHOTS_MAX) return 'many_snapshots'
    const { versions } = this.#budget
    const mark = versions.mark()
    const connection = this.#begin(false)
    if (isSlowPath(connection)) return connection
    const [store, version] = [this.#storeId, this.#store.committedVersion]
    const index = versions.indexOf(mark, [{ id: store, version }])
    if (index === undefined) {
      this.#putBack(connection)
      return 'slow_statement'
    }
    const runner = new StatementRunner(connection, 'interactive')
    const pin = this.#store.keepVersion()
    const open = { connection, runner, pinned: { store, version, index }, pin, users: 0 }
    this.#open.push(open)
    return open
  }

  #leave(version: OpenVersion): void {
    assert(version.users > 0, 'each snapshot is released once')
    if (--version.users > 0) return
    this.#open.splice(this.#open.indexOf(version), 1)
    if (!this.#budget.engine.closed) version.pin[Symbol.dispose]()
    this.#putBack(version.connection)
  }

  /** Returns a connection whose transaction has pinned the committed version, and read its schema. */
  #begin(writable: boolean, prepare?: (connection: Connection) => void): Connection | SlowPath {
    const slot = { connection: this.#idle(writable).pop() }
    const begun = this.#beginOn(slot, writable, prepare)
    if (isSlowPath(begun) && slot.connection?.closed === false)
      this.#idle(writable).push(slot.connection)
    return begun
  }

  /** Opens the connection of `slot` if necessary. After a failure, it is reset or closed. */
  #beginOn(
    slot: { connection: Connection | undefined },
    writable: boolean,
    prepare?: (connection: Connection) => void,
  ): Connection | SlowPath {
    if (slot.connection?.closed) slot.connection = undefined
    const begun = this.#budget.attempt(() => {
      const connection = (slot.connection ??= this.#store.connect({
        profile: writable ? 'writer' : 'reader',
        writable,
        valueBytesMax: this.#budget.bytesMax,
        cachedStatements: TEXTS_MAX,
      }))
      const unread = this.#budget.readSchema(connection, this.#slowSchemas)
      if (unread) return unread
      connection.begin(writable ? 'immediate' : 'deferred')
      connection.refresh()
      prepare?.(connection)
      return connection
    })
    if (isSlowPath(begun) && slot.connection) this.#reset(slot.connection)
    return begun
  }

  #putBack(connection: Connection): void {
    if (this.#reset(connection)) this.#idle(connection.writable).push(connection)
  }

  /** Rolls back. Closes the connection and returns false unless it can be used again. */
  #reset(connection: Connection): boolean {
    const isReset = this.#budget.attempt(() => {
      connection.resetRequestState()
      return connection.isResettable
    })
    if (isReset !== true) connection[Symbol.dispose]()
    return isReset === true
  }

  #idle(writable: boolean): Connection[] {
    return writable ? this.#idleWriters : this.#idleReaders
  }

  #run(
    connection: Connection,
    runner: StatementRunner,
    statement: Statement,
    firstRun?: FirstRun,
  ): LocalOutcome | SlowPath {
    const known = this.#lookUp(statement.sql)
    if (!known || statement.parameters.cells.length > this.#budget.bytesMax) return 'large_request'
    if (known.kind === 'unsuitable_sql' || known.kind === 'mismatch') return known.kind
    const skipped = known.failures.skips()
    if (skipped) return skipped
    const outcome = this.#budget.attempt((): LocalOutcome | SlowPath => {
      if (!isRepeatable(connection, statement)) return 'unsuitable_sql'
      const inputs = new RecordedInputs(statement, firstRun)
      const stepped = this.#step(
        connection,
        runner,
        statement,
        inputs,
        connection.writable && !firstRun?.takeKey,
      )
      if (connection.autocommit) return 'error'
      return inputs.usesTimeZone ? 'unsuitable_sql' : stepped
    })
    if (!isSlowPath(outcome)) known.failures.clear()
    else if (outcome !== 'cache_miss') known.failures.add(outcome)
    return outcome
  }

  /** @throws the error of the statement, unless it has violated a constraint */
  #step(
    connection: Connection,
    runner: StatementRunner,
    statement: Statement,
    inputs: RecordedInputs,
    isInGrant: boolean,
  ): LocalOutcome {
    const { engine, bytesMax } = this.#budget
    engine.setTimeLimit(connection.writable ? READ_BUDGET.runWithWriteLockMs : READ_BUDGET.runMs)
    const room = new ResultBudget(bytesMax, statement.rowsBytesMax)
    if (isInGrant) engine.beginFootprint()
    try {
      const result = inputs.apply(engine, connection, () => runner.step(statement, room, NO_TIMER))
      const encoded = encodeStepped(result, room)
      // The caller may change the array of names, and the compiled statement keeps its own.
      const copy = { ...result, columns: [...result.columns] }
      const footprint = isInGrant ? engine.endFootprint() : undefined
      return {
        statement: inputs.statement,
        generated: inputs.generated,
        footprint,
        result: copy,
        encoded,
      }
    } catch (error) {
      const footprint = isInGrant && !engine.closed ? engine.endFootprint() : undefined
      if (!violatesConstraint(error)) throw error
      const failure = toStatementFailure(error, { sql: statement.sql })
      return { statement: inputs.statement, generated: inputs.generated, footprint, failure }
    }
  }

  #lookUp(sql: string): KnownText | undefined {
    if (sql.length > READ_BUDGET.textUnitsMax) return undefined
    let known = this.#texts.get(sql)
    if (!known) this.#texts.set(sql, (known = { kind: kindOf(sql), failures: new Failures() }))
    return known
  }
}

function violatesConstraint(error: unknown): boolean {
  const cause = error instanceof RowError ? error.cause : error
  return cause instanceof SqliteError && cause.name.startsWith('SQLITE_CONSTRAINT')
}

function kindOf(sql: string): KnownText['kind'] {
  const verb = firstWord(sql)
  if (describesSchema(sql)) return 'data'
  if (verb !== 'pragma' && !SAVEPOINT_VERBS.has(verb))
    return DEPENDS_ON_NODE.test(sql) || INTEGRITY_CHECK.test(sql) ? 'unsuitable_sql' : 'data'
  // A semicolon within quotes makes a part that passes neither test.
  const parts = sql.split(';').filter((part) => part.trim() !== '')
  if (parts.every(changesSetting)) return 'settings'
  return parts.every((part) => SAVEPOINT_VERBS.has(firstWord(part)))
    ? 'savepoints'
    : 'unsuitable_sql'
}

function changesSetting(sql: string): boolean {
  const { schema, name = '', value } = parsePragma(sql) ?? {}
  return schema === 'main' && SWITCHES.has(name) && parseOnOff(value) !== undefined
}
