import type { Database } from '@quorumlite/client'
import {
  beginsConcurrent,
  checkDatabase,
  type HandleSettings,
  NO_RESULT,
  type ParsedSql,
  parseScript,
  parseSql,
  type RunResult,
  type SettingChange,
  settingsAfterScript,
  settingsIn,
  SqlSession,
  TransactionGuard,
  usesSeveralDatabases,
} from '@quorumlite/client/internal'
import {
  allowingQuotedStrings,
  parsePragma,
  QuorumliteError,
  type SqlParameters,
} from '@quorumlite/wire'
import { SQLITE_READONLY } from './native-errors.ts'
import { SequelizeRebuilds } from './sequelize-rebuilds.ts'
import { fromDriverRows } from './shared/adapter-values.ts'
import { MigrationScope } from './shared/migration-scope.ts'
import {
  type AdapterOptions,
  checkAdapterOptions,
  mayWrite,
  toCallOptions,
} from './shared/run-statement.ts'
import { editSchema, editsSchema } from './schema-edit.ts'

/** What all connections of one tool have in common. */
export interface Target {
  readonly database: Database
  readonly options: AdapterOptions
  /**
   * Whether reads and writes outside of transactions may overlap. Sequelize needs that, because it
   * sends those of the whole process through one connection.
   */
  readonly allowsOverlap?: boolean
  /** Whether the statements of Sequelize's table rebuilds are recognized and made atomic. */
  readonly hasSequelizeRebuilds?: boolean
  /**
   * Whether each statement outside a transaction uses and changes the settings of the tool. Otherwise
   * the adapter decides when a connection does, with `adoptSettings` and `shareSettings`.
   */
  readonly sharesSettings?: boolean
  /** A pragma that the tool sends first on each connection. It must not undo the tool's settings. */
  readonly openingSql?: string
  /** Set if the connections stand in for node-sqlite3 connections. They then use its defaults. */
  readonly emulatesSqlite3?: boolean
  /** Whether writes are refused. Each transaction is then a read-only one. */
  readonly isReadOnly?: boolean
}

const FOREIGN_KEYS_OFF = [{ name: 'foreign_keys', on: false }]
const BEGIN_READ_ONLY = parseSql('BEGIN READ ONLY')

/** @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database */
export function toTarget(database: Database, options: AdapterOptions): Target {
  checkDatabase(database)
  checkAdapterOptions(options)
  const concurrent = beginsConcurrent(database, options)
  return { database, options: toCallOptions(database, { ...options, concurrent }) }
}

/**
 * Stands in for an ORM's connection to an SQLite file: an SQL session with a queue in front of it.
 * It holds no resources outside a transaction.
 */
export class Connection {
  readonly #target: Target
  readonly #session: SqlSession<object>
  readonly #rebuilds: SequelizeRebuilds | undefined
  /** Settles when the next statement may begin. */
  #lastCall: Promise<unknown> = Promise.resolve()
  #queuedCount = 0
  #isClosed = false
  #isUsed = false
  #sharesSettings: boolean
  /** Marks the code of the open transaction, until the tool sends its COMMIT or ROLLBACK. */
  #guard: TransactionGuard | undefined

  constructor(target: Target) {
    this.#target = target
    this.#sharesSettings = target.sharesSettings ?? false
    this.#session = this.#createSession(target.emulatesSqlite3 ? FOREIGN_KEYS_OFF : [])
    if (target.hasSequelizeRebuilds)
      this.#rebuilds = new SequelizeRebuilds(target.database, (sql) => this.#run(parseSql(sql), []))
  }

  /** The settings of the tool, which all of its connections have in common. */
  get sharedSettings(): HandleSettings {
    return settingsIn(this.#target.options)!
  }

  get isInTransaction(): boolean {
    return !this.#session.isAutocommit
  }

  /** Runs a statement or a script after the earlier ones. */
  run(parsed: ParsedSql, params: SqlParameters = []): Promise<RunResult<object>> {
    const isOpening = !this.#isUsed && parsed.sql === this.#target.openingSql
    this.#isUsed = true
    if (isOpening) return Promise.resolve({ ...NO_RESULT, rows: [] })
    if (parsed.kind === 'commit' || parsed.kind === 'rollback') this.#releaseGuard()
    const run = (): Promise<RunResult<object>> => this.#run(this.#translate(parsed), params)
    if (!this.#rebuilds || this.isInTransaction || MigrationScope.current(this.#target.database))
      return run()
    return this.#rebuilds.run(parsed.sql, run)
  }

  /**
   * Calls the function of the open transaction in an async context by which the driver finds a deadlock
   * between databases. A client with one database cannot have one, and needs no context.
   */
  callInTransaction(work: () => unknown): unknown {
    const { transaction, holdsWriteLock } = this.#session
    if (!transaction || !holdsWriteLock || !usesSeveralDatabases(this.#target.database))
      return work()
    this.#guard ??= new TransactionGuard('wait')
    this.#guard.watch(transaction)
    return this.#guard.call(() => {
      const result = work()
      // A query of Knex starts when its `then` is called, which has to happen within the context.
      return isThenable(result) ? Promise.resolve(result) : result
    })
  }

  /**
   * Replaces the settings of this connection with those of the tool, after the queued statements. The
   * settings of a tool's first connection become those of the tool instead.
   */
  async adoptSettings(isFirst: boolean): Promise<void> {
    await this.#lastCall
    const shared = this.sharedSettings.changed
    const own = this.#session.settings
    if (!isFirst) return this.#session.replaceSettings(shared)
    const lacks = (list: readonly SettingChange[]) => (change: SettingChange) =>
      !list.some(({ name }) => name === change.name)
    const undone = shared.filter(lacks(own)).map(({ name, on }) => ({ name, on: !on }))
    this.sharedSettings.remember([...undone, ...own.filter(lacks(shared))])
  }

  /** Applies the settings in `sql`, which has run, to the tool, unless a transaction or migration ran it. */
  shareSettings(sql: string): void {
    if (!MigrationScope.current(this.#target.database)) this.#share(sql)
  }

  /** While `isOwn`, this connection has settings of its own. Only for a target that shares them. */
  setOwnSettings(isOwn: boolean): void {
    this.#sharesSettings = !isOwn
  }

  /** Compiles a statement after the earlier ones, and rejects with its error. Runs nothing. */
  async check(parsed: ParsedSql): Promise<void> {
    // The session does not see the tables that a migration has created so far.
    if (MigrationScope.current(this.#target.database)) return
    if (parsed.kind !== 'read' && parsed.kind !== 'write') return
    const described = this.#lastCall.then(() => this.#session.describe(this.#translate(parsed)))
    this.#lastCall = described.catch(() => undefined)
    await described
  }

  /** Waits for the queued statements, and rolls an open transaction back. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#releaseGuard()
    await this.#lastCall
    this.#session.close()
  }

  #share(sql: string): void {
    if (!this.isInTransaction) this.sharedSettings.remember(settingsAfterScript(sql))
  }

  #releaseGuard(): void {
    this.#guard?.release()
    this.#guard = undefined
  }

  async #run(parsed: ParsedSql, params: SqlParameters): Promise<RunResult<object>> {
    if (this.#isClosed) throw new QuorumliteError('CLOSED', 'the connection is closed')
    const { database, isReadOnly } = this.#target
    if (hasNoEffect(parsed)) return { ...NO_RESULT, rows: [] }
    if (isReadOnly && mayWrite(parsed)) {
      const details = { sqliteCode: SQLITE_READONLY }
      throw new QuorumliteError('SQL_ERROR', 'attempt to write a readonly database', { details })
    }
    const scope = MigrationScope.current(database)
    if (scope) return scope.execute(this, parsed.sql, params)
    const result = await this.#enqueue(parsed, params)
    // Callers may change the array, which the session shares among results without rows.
    const rows = result.rows.length > 0 ? fromDriverRows([...result.rows]) : []
    return { ...result, rows }
  }

  #translate(parsed: ParsedSql): ParsedSql {
    const { emulatesSqlite3, isReadOnly } = this.#target
    const { sql, kind, verb } = parsed
    if (isReadOnly && kind === 'begin') return BEGIN_READ_ONLY
    if (!emulatesSqlite3) return parsed
    if (kind === 'script') {
      const texts = parseScript(sql).map((each) => this.#translate(each).sql)
      return { kind, sql: texts.join(sql.includes('--') ? '\n;' : ';') }
    }
    if (verb === 'pragma' || (kind !== 'read' && kind !== 'write')) return parsed
    return { ...parsed, sql: allowingQuotedStrings(sql) }
  }

  #enqueue(parsed: ParsedSql, params: SqlParameters): Promise<RunResult<object>> {
    this.#queuedCount++
    return new Promise((resolve) => {
      this.#lastCall = this.#lastCall.then(async () => {
        this.#queuedCount--
        const shares = this.#sharesSettings && !this.isInTransaction
        if (shares) this.#session.replaceSettings(this.sharedSettings.changed)
        if (this.#mayOverlap(parsed))
          return resolve(this.#createSession(this.#session.settings).run({ parsed, params }))
        let result = this.#runSteps(parsed, params)
        if (shares && (parsed.kind === 'setting' || parsed.kind === 'script'))
          result = result.then((value) => {
            this.#share(parsed.sql)
            return value
          })
        resolve(result)
        await result.catch(() => undefined)
      })
    })
  }

  #mayOverlap({ kind, verb }: ParsedSql): boolean {
    if (!this.#target.allowsOverlap || !this.#session.isAutocommit) return false
    if (this.#session.settings.some(({ name }) => name === 'defer_foreign_keys')) return false
    return kind === 'read' || (kind === 'write' && verb === undefined)
  }

  /** Runs a script that leaves a transaction open, or ends an earlier one, statement by statement. */
  async #runSteps(parsed: ParsedSql, params: SqlParameters): Promise<RunResult<object>> {
    const isScript = parsed.kind === 'script' && Object.keys(params).length === 0
    const steps = isScript ? parseScript(parsed.sql) : []
    // After an error in a script, a program on node-sqlite3 expects its transaction to be still open.
    const needsSteps = (step: ParsedSql): boolean =>
      /^(begin|savepoint|release|rollbackTo)$/.test(step.kind) ||
      step.verb === 'vacuum' ||
      this.#editsSchema(step)
    const isStepped = this.#target.emulatesSqlite3 && steps.some(needsSteps)
    if (endsOwnTransactions(steps) && !isStepped) return this.#runInSession(parsed, params)
    let result: RunResult<object> = NO_RESULT
    for (const step of steps) result = await this.#runInSession(step, [])
    return result
  }

  async #runInSession(parsed: ParsedSql, params: SqlParameters): Promise<RunResult<object>> {
    const session = this.#session
    if (this.#editsSchema(parsed)) return editSchema(session, parsed.sql, params)
    const wasAutocommit = session.isAutocommit
    try {
      return await session.run({ parsed, params })
    } catch (error) {
      // After a failed BEGIN, Knex returns the connection to its pool, and other tools send ROLLBACK.
      // Statements that are queued already were meant for the transaction, so they have to fail.
      if (wasAutocommit && session.failure && this.#queuedCount === 0)
        session.failCommit(session.failure, false)
      throw error
    }
  }

  readonly #editsSchema = ({ kind, sql }: ParsedSql): boolean =>
    kind === 'write' && this.#target.emulatesSqlite3 === true && editsSchema(sql)

  #createSession(settings: readonly SettingChange[]): SqlSession<object> {
    const { database, options, emulatesSqlite3 = false } = this.#target
    return new SqlSession({
      database: () => database,
      statementOptions: options,
      beginOptions: options,
      settings,
      yieldsWhileReading: emulatesSqlite3,
      // The caller's last write may have used another connection. With these unknown values,
      // last_insert_rowid() is refused instead of being 0.
      ...(!emulatesSqlite3 && {
        memory: { counters: undefined, isAfterFailedCommit: false },
      }),
    })
  }
}

/**
 * Makes `owner.transaction()` call its function with `Connection.callInTransaction`. `findConnection`
 * gets the argument of that function.
 */
export function guardTransactions<Tx>(
  owner: { transaction: (...args: unknown[]) => Promise<unknown> },
  findConnection: (tx: Tx) => Connection,
): void {
  const { transaction } = owner
  const guarded = (argument: unknown): unknown =>
    typeof argument === 'function'
      ? (tx: Tx): unknown => findConnection(tx).callInTransaction(() => argument(tx))
      : argument
  owner.transaction = function (...args) {
    return transaction.apply(this, args.map(guarded))
  }
}

function isThenable(value: unknown): boolean {
  return typeof (value as Partial<PromiseLike<unknown>> | undefined)?.then === 'function'
}

/**
 * Sequelize and TypeORM set the isolation level with `read_uncommitted`, which changes nothing here.
 * As a write, that pragma would make a read-only transaction wait for the write lock.
 */
function hasNoEffect({ sql, kind, verb }: ParsedSql): boolean {
  if (kind === 'empty') return true
  return kind === 'write' && verb === 'pragma' && parsePragma(sql)?.name === 'read_uncommitted'
}

/** Whether the statements end each transaction that they begin, and no other. */
function endsOwnTransactions(statements: readonly ParsedSql[]): boolean {
  let isOpen = false
  for (const { kind } of statements) {
    const ends = kind === 'commit' || kind === 'rollback'
    if (ends && !isOpen) return false
    if (ends || kind === 'begin') isOpen = !ends
  }
  return !isOpen
}
