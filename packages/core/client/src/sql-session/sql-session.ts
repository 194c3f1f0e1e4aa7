// The driver has methods for transactions, but the shell, the HTTP gateway and migrations get BEGIN,
// COMMIT, savepoints and pragmas as text. SqlSession is the one place that turns such text into
// calls of the driver. docs/reference/pragmas.md#sql-sessions lists how the result differs from SQLite.

import { parsePragma, QuorumliteError, READ_COUNTERS, type SqlParameters } from '@quorumlite/wire'
import assert from 'node:assert'
import type { BeginOptions, StreamOptions } from '../api/options.ts'
import type { Row, StatementDescription } from '../api/result.ts'
import type { StatementInput } from '../api/sql-template.ts'
import type { RowStream } from '../api/stream-types.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import { mayBeCommitted } from '../api/write-error.ts'
import { settingsAfterScript } from '../sql-text/handle-settings.ts'
import type { BeginMode, ParsedSql, SettingChange } from '../sql-text/parse-sql.ts'
import { mayDeferViolation } from './deferred-keys.ts'
import {
  countersAfter,
  countersAfterError,
  INITIAL_COUNTERS,
  setsChanges,
  substituteCounters,
} from './session-counters.ts'
import {
  type CodedError,
  endedBy,
  isDenied,
  sqliteError,
  withoutFirstStatements,
} from './session-errors.ts'
import {
  type Counters,
  type SessionMemory,
  NO_RESULT,
  type RunResult,
  type SessionCall,
  type SessionStatement,
  type SqlSessionOptions,
} from './session-options.ts'
import { SessionSettings } from './session-settings.ts'
import { abortingWith, type Failed, type Open, openTransaction } from './session-transaction.ts'

const BLOCK_SAVEPOINT = 'quorumlite_block'

/**
 * Emulates an SQLite connection on top of the driver, with settings and at most one transaction.
 * `T` is the row type. Calls must not overlap, and the host must `close` the session, since an open
 * transaction blocks other writers.
 *
 * A transaction can be aborted, for example by a leader failure. As in PostgreSQL, every statement
 * then fails until ROLLBACK or COMMIT, so that none of them is autocommitted.
 *
 * Async methods reject with driver errors, with SQLite's errors for misplaced statements, or with
 * the error passed to `fail`.
 *
 * @example
 * const session = new SqlSession({ database: () => db })
 * for (const parsed of parseScript('savepoint a; delete from cart; release a'))
 *   await session.run({ parsed })
 * session.close()
 */
export class SqlSession<T = Row> {
  readonly #options: SqlSessionOptions
  readonly #settings: SessionSettings
  #transaction: Open | Failed | undefined
  #counters: Counters | undefined
  /** Set until the statement after a failed COMMIT, because many clients send a ROLLBACK then. */
  #failedCommit: { readonly inDoubtError?: CodedError } | undefined

  constructor(options: SqlSessionOptions) {
    const { within, memory } = options
    this.#options = options
    this.#settings = new SessionSettings(options)
    this.#counters = memory ? memory.counters : INITIAL_COUNTERS
    this.#failedCommit = memory?.isAfterFailedCommit ? {} : undefined
    this.#transaction = within && { kind: 'open', tx: within, isHeld: true }
  }

  /** The settings that differ from SQLite's defaults. */
  get settings(): readonly SettingChange[] {
    return this.#settings.changed
  }

  /** Outside a transaction, this and `settings` are all the state. */
  get memory(): SessionMemory {
    const isAfterFailedCommit = this.#failedCommit !== undefined && !this.#failedCommit.inDoubtError
    return { counters: this.#counters, isAfterFailedCommit }
  }

  get hasForeignKeys(): boolean {
    return this.#settings.hasForeignKeys
  }

  /** As `sqlite3_get_autocommit`. False after a failure, too: some clients skip COMMIT otherwise. */
  get isAutocommit(): boolean {
    return !this.failure && !this.#open?.block
  }

  /** The open transaction of the driver, also if it is only held. */
  get transaction(): OpenTransaction | undefined {
    return this.#open?.tx
  }

  /** Whether a transaction is open that can write, and has not given up the write lock. */
  get holdsWriteLock(): boolean {
    return (
      this.#open !== undefined && (this.#open.deferred?.holdsWriteLock ?? !this.#open.isReadOnly)
    )
  }

  /** The error with which statements fail until ROLLBACK, if the transaction has ended early. */
  get failure(): CodedError | undefined {
    return this.#transaction?.kind === 'failed' ? this.#transaction.error : undefined
  }

  /** The options with which a transaction of the driver begins with the settings of this session. */
  get beginOptions(): BeginOptions {
    return this.#settings.toOptions(this.#options.beginOptions)
  }

  /** Takes over the settings of another session. Only without a transaction. */
  replaceSettings(settings: readonly SettingChange[]): void {
    this.#settings.replace(settings)
  }

  /** Runs one statement, or a script that ends all transactions that it begins. */
  async run(statement: SessionStatement, call: SessionCall = {}): Promise<RunResult<T>> {
    const { parsed } = statement
    if (parsed.kind !== 'rollback') this.#failedCommit = undefined
    if (parsed.kind === 'begin') await this.begin(parsed.mode, call)
    else if (parsed.kind === 'commit') await this.commit(call)
    else if (parsed.kind === 'rollback') await this.rollback(call)
    else if (this.failure) throw this.failure
    else if (parsed.kind === 'savepoint' && this.isAutocommit)
      await this.#begin('deferred', call, parsed)
    else if ((parsed.kind === 'release' || parsed.kind === 'rollbackTo') && this.isAutocommit)
      throw sqliteError(`no such savepoint: ${parsed.name}`)
    else if (parsed.kind === 'release' && this.#savepoints?.lastIndexOf(parsed.name) === 0)
      await this.commit(call)
    else return this.#runCounting(statement, call)
    return NO_RESULT
  }

  /** Streams the rows of a read. It does not see the open transaction, if there is one. */
  async stream(
    sql: string,
    params?: SqlParameters,
    options?: StreamOptions,
  ): Promise<RowStream<T>> {
    const database = await this.#options.database(options?.signal)
    return database.stream<T>(sql, params, { ...this.#settings.statementOptions({}), ...options })
  }

  /**
   * Runs the statements between a BEGIN and its COMMIT in one round trip, which survives a change
   * of the leader. Only without a transaction. With `end: 'rollback'`, it only returns their results.
   *
   * @throws QuorumliteError with `details.statementIndex` if one of them fails
   */
  async runBlock(
    statements: readonly SessionStatement[],
    end: 'commit' | 'rollback',
    call: SessionCall = {},
  ): Promise<RunResult<T>[]> {
    this.#failedCommit = undefined
    let known = this.#counters
    const substituted = statements.map(({ parsed, params = [] }) => {
      const each = substituteCounters(this.#settings.textInTransaction(parsed), known)
      if (known && setsChanges(parsed)) known = { ...known, changes: undefined }
      return { sql: each.sql, restore: each.restore, params }
    })
    const texts = substituted.map(({ sql, params }) => ({ sql, params }))
    const options = this.#settings.statementOptions(call)
    const database = await this.#options.database(call.signal)
    const run = async (first: string[], last: string[]): Promise<RunResult<T>[]> => {
      const batch: StatementInput[] = [...first, ...texts, ...last]
      const all = await database.batch(batch, options).catch((error: unknown) => {
        throw withoutFirstStatements(error, first.length)
      })
      return substituted.map(({ restore }, i) => restore(all[first.length + i] as RunResult<T>))
    }
    if (end === 'rollback') return run(['BEGIN'], ['ROLLBACK'])
    const results = await reportingWrite(run([], []), call).catch((error: unknown) => {
      if (statements[0])
        this.#counters = countersAfterError(this.#counters, statements[0].parsed, error)
      throw error
    })
    for (const [i, { parsed }] of statements.entries()) {
      assert(results[i], 'each statement of a batch has a result')
      this.#counters = countersAfter(this.#counters, parsed, results[i])
      this.#settings.rememberInBlock(parsed)
    }
    this.#settings.endTransaction()
    return results
  }

  /**
   * Whether writes outside a transaction have the same results if they share a commit. They may not
   * with deferred foreign keys, because a later write could repair the violation of an earlier one.
   */
  async mayShareCommit(texts: readonly string[], { signal }: SessionCall = {}): Promise<boolean> {
    if (this.#transaction) return false
    if (!this.hasForeignKeys) return true
    if (this.settings.some(({ name }) => name === 'defer_foreign_keys')) return false
    const database = await this.#options.database(signal)
    return !(await mayDeferViolation(database, texts, signal))
  }

  /**
   * Runs INSERT, UPDATE and DELETE statements in one request: within the open transaction, or else
   * with one commit. They must not return rows, or call last_insert_rowid() or changes(). Resolves
   * with false if nothing has changed, as after a failed statement: `run` then has to run them, which
   * reports its error.
   *
   * @throws QuorumliteError the error that has ended the transaction, or of a write that may be
   * committed
   */
  async runSeries(texts: readonly string[], call: SessionCall = {}): Promise<boolean> {
    const open = this.#open
    const isPossible = open
      ? open.block && !open.block.isReadOnly && !open.isConcurrent
      : await this.mayShareCommit(texts, call)
    if (!isPossible) return false
    // The line break ends a comment at the end of a statement.
    const script = ['BEGIN', ...texts, READ_COUNTERS, 'COMMIT'].join('\n;')
    const format = { values: true, integers: 'bigint' } as const
    const commit = async (): Promise<RunResult<[bigint, bigint]>> => {
      const database = await this.#options.database(call.signal)
      const options = { ...this.#settings.statementOptions(call), ...format }
      this.#settings.endTransaction()
      return reportingWrite(database.execute<[bigint, bigint]>(script, [], options), call)
    }
    try {
      const { rows } = await (open
        ? this.useTransaction(call, (tx) => tx.execute<[bigint, bigint]>(script, [], format))
        : commit())
      const [rowid, changes] = rows[0]!
      const { lastInsertRowid } = this.#counters ?? INITIAL_COUNTERS
      this.#counters = { lastInsertRowid: rowid || lastInsertRowid, changes: Number(changes) }
      return true
    } catch (error) {
      if (mayBeCommitted(error)) throw error
      if (!open) return false
      // Only the next statement shows whether the error has ended the transaction, as OR ROLLBACK does.
      const probe = abortingWith(call.signal, open.controller, () => open.tx.query('SELECT 1'))
      await probe.catch(() => Promise.reject(error as Error))
      return false
    }
  }

  /** Compiles a statement without running it, within the open transaction if there is one. */
  async describe({ sql, kind }: ParsedSql, call: SessionCall = {}): Promise<StatementDescription> {
    // These may have a syntax that SQLite lacks, and ROLLBACK is needed when no node answers.
    if (['begin', 'commit', 'rollback', 'alterColumn'].includes(kind))
      return { columns: [], parameters: [], readOnly: kind !== 'alterColumn' }
    if (this.#transaction) return this.#use(call, ({ tx }) => tx.describe(sql))
    const { signal } = call
    return (await this.#options.database(signal)).describe(sql, signal && { signal })
  }

  /**
   * As BEGIN. `long` runs the transaction in a write thread. `deferred` becomes `readOnly` for a
   * token that may not write.
   */
  begin(mode: BeginMode | 'long', call: SessionCall = {}): Promise<void> {
    return this.#begin(mode, call)
  }

  /** As COMMIT. As in PostgreSQL, it ends the transaction even if it fails. */
  async commit(call: SessionCall = {}): Promise<void> {
    const current = this.#transaction
    if (current?.kind === 'failed') {
      this.failCommit(current.error, current.isInDoubt)
      throw current.error
    }
    if (!current?.block) throw sqliteError('cannot commit - no transaction is active')
    if (current.isHeld) return this.#endHeldBlock(current, `RELEASE ${BLOCK_SAVEPOINT}`, call)
    await this.#commit(current, call)
  }

  /** As ROLLBACK. It ends a failed transaction, too, but rejects if that may have been committed. */
  async rollback(call: SessionCall = {}): Promise<void> {
    const failedCommit = this.#failedCommit
    this.#failedCommit = undefined
    if (failedCommit?.inDoubtError) throw failedCommit.inDoubtError
    if (failedCommit) return
    const current = this.#transaction
    if (!current || this.isAutocommit)
      throw sqliteError('cannot rollback - no transaction is active')
    if (current.kind === 'open' && current.block?.isNested) {
      const undo = `ROLLBACK TO ${BLOCK_SAVEPOINT}; RELEASE ${BLOCK_SAVEPOINT}`
      return this.#endHeldBlock(current, undo, call)
    }
    if (current.kind === 'open') await current.deferred?.settle()
    this.#forgetTransaction()
    if (current.kind === 'open') await current.tx.rollback()
    else if (current.isInDoubt) throw current.error
  }

  /**
   * Keeps all later statements in one transaction of the driver until `commitHeld`: in the open one,
   * or else in a new one. The SQL text does not notice it, because a savepoint stands for each of its
   * own transactions. A read-only transaction is not held.
   */
  async hold(call: SessionCall = {}): Promise<void> {
    if (this.failure) throw this.failure
    const open = this.#open ?? (this.#transaction = await this.#openTransaction('immediate', call))
    if (open.deferred) await this.useTransaction(call, () => Promise.resolve())
    open.isHeld = !open.isReadOnly
  }

  /** Commits the held transaction, unless there is none or the SQL text has one of its own open. */
  async commitHeld(call: SessionCall = {}): Promise<void> {
    if (this.#open && this.isAutocommit) await this.#commit(this.#open, call)
  }

  /** Lets the host run statements of its own in the open transaction, which has to exist. */
  useTransaction<R>(call: SessionCall, work: (tx: OpenTransaction) => Promise<R>): Promise<R> {
    return this.#use(call, async (open) => {
      if (open.deferred) await open.deferred.keepWriteLock()
      return work(open.tx)
    })
  }

  /** Ends the transaction as if COMMIT had failed with `cause`. One ROLLBACK may follow. */
  failCommit(cause: CodedError, isInDoubt: boolean = mayBeCommitted(cause)): void {
    this.close()
    this.#failedCommit = isInDoubt ? { inDoubtError: cause } : {}
  }

  /** Rolls an open transaction back. Statements fail because of `cause` from now on. */
  fail(
    cause: CodedError,
    until: Failed['until'] = 'rollback',
    isInDoubt: boolean = mayBeCommitted(cause),
  ): void {
    this.close()
    this.#failedCommit = undefined
    const error = isInDoubt ? cause : endedBy(cause)
    this.#transaction = { kind: 'failed', error, until, isInDoubt }
  }

  /** Says that the sender knows all errors so far, so a failed BEGIN stops no later statement. */
  endRequest(): void {
    if (this.#transaction?.kind === 'failed' && this.#transaction.until === 'request') this.close()
  }

  /** Ends an open or failed transaction, without waiting for its rollback. The session stays usable. */
  close(): void {
    this.transaction?.rollback().catch(() => undefined)
    if (this.#transaction) this.#forgetTransaction()
  }

  get #open(): Open | undefined {
    return this.#transaction?.kind === 'open' ? this.#transaction : undefined
  }

  get #savepoints(): string[] | undefined {
    return this.#open?.block?.savepoints
  }

  async #use<R>(call: SessionCall, work: (open: Open) => Promise<R>): Promise<R> {
    if (this.failure) throw this.failure
    const open = this.#open
    assert(open, 'a transaction is open')
    try {
      return await abortingWith(call.signal, open.controller, () => work(open))
    } catch (error) {
      const { ended } = open.tx
      // A held transaction stays in place and refuses all statements itself. Otherwise the ROLLBACK
      // of a block would let later statements run outside of it.
      if (ended && !open.isHeld) this.fail(ended)
      throw error
    }
  }

  /** Runs a statement with the values of last_insert_rowid() and changes(), and updates them. */
  async #runCounting(
    { parsed, params }: SessionStatement,
    call: SessionCall,
  ): Promise<RunResult<T>> {
    const { sql, restore } = substituteCounters(parsed.sql, this.#counters)
    const statement = { parsed: sql === parsed.sql ? parsed : { ...parsed, sql }, params }
    const open = this.#open
    try {
      const result = await (open
        ? this.#runWithin(statement, call)
        : this.#runAlone(statement, call))
      this.#counters = countersAfter(this.#counters, parsed, result, open?.isConcurrent)
      return restore(result)
    } catch (error) {
      this.#counters = countersAfterError(this.#counters, parsed, error)
      throw error
    }
  }

  async #runAlone({ parsed, params }: SessionStatement, call: SessionCall): Promise<RunResult<T>> {
    const { sql, kind, verb } = parsed
    if (kind === 'setting') {
      this.#settings.remember(parsed)
      return NO_RESULT
    }
    const database = await this.#options.database(call.signal)
    const options = this.#settings.statementOptions(call)
    const read = async (): Promise<RunResult<T>> => {
      const rows = await database.query<T>(sql, params, { ...options, ...call.readOptions })
      const { columns, columnTypes } = rows
      return { ...NO_RESULT, rows, columns, ...(columnTypes && { columnTypes }) }
    }
    if (kind === 'read') return read()
    if (verb !== 'pragma') this.#settings.endTransaction()
    const write = database.execute<T>(sql, params, options)
    const result = await reportingWrite(write, call).catch((error: unknown) => {
      // Many pragmas with a value change nothing, so a token that may only read can run them.
      if (verb !== 'pragma' || !isDenied(error)) throw error
      return read().catch(() => Promise.reject(error as Error))
    })
    if (kind === 'script')
      for (const change of settingsAfterScript(sql)) this.#settings.remember(change)
    return result
  }

  async #runWithin({ parsed, params }: SessionStatement, call: SessionCall): Promise<RunResult<T>> {
    const open = this.#open
    assert(open, 'a transaction is open')
    const { block, deferred } = open
    if (open.mayBeDenied) {
      // The node learns of a concurrent transaction only now. As after any plain BEGIN, a token that
      // may not write gets a read-only transaction instead.
      open.mayBeDenied = false
      return this.#runWithin({ parsed, params }, call).catch(async (error: unknown) => {
        if (!isDenied(error) || !this.failure) throw error
        this.#transaction = { ...(await this.#openTransaction('readOnly', call)), block }
        return this.#runWithin({ parsed, params }, call)
      })
    }
    // The node does not know that a block in a held transaction is read-only.
    if (block?.isNested && block.isReadOnly && ['write', 'script'].includes(parsed.kind))
      throw new QuorumliteError('STATEMENT_REFUSED', 'the transaction is read-only')
    call.bytesLeft?.()
    const sql = this.#settings.textInTransaction(parsed)
    const run = (tx: OpenTransaction): Promise<RunResult<T>> =>
      tx.execute<T>(sql, params, this.#options.statementOptions)
    const result =
      deferred && !mayWrite(parsed)
        ? await this.#use(call, () => run(deferred))
        : await this.useTransaction(call, run)
    if (block) this.#settings.rememberInBlock(parsed)
    else if (parsed.kind === 'setting') this.#settings.remember(parsed)
    const savepoints = this.#savepoints
    if (parsed.kind === 'savepoint') savepoints?.push(parsed.name)
    else if (savepoints && (parsed.kind === 'release' || parsed.kind === 'rollbackTo')) {
      // A savepoint that a script has made is not in the list.
      const index = savepoints.lastIndexOf(parsed.name)
      if (index >= 0) savepoints.length = parsed.kind === 'release' ? index : index + 1
    }
    return result
  }

  /** Begins a block: with BEGIN, or with the statement `savepoint`. */
  async #begin(mode: BeginMode | 'long', call: SessionCall, savepoint?: ParsedSql): Promise<void> {
    const current = this.#transaction
    if (current?.kind === 'failed' && current.until === 'rollback') throw current.error
    this.#failedCommit = undefined
    const held = this.#open
    if (held?.block) throw sqliteError('cannot start a transaction within a transaction')
    try {
      const open = held ?? (this.#transaction = await this.#openTransaction(mode, call))
      if (held) await this.useTransaction(call, (tx) => tx.execute(`SAVEPOINT ${BLOCK_SAVEPOINT}`))
      const isReadOnly = mode === 'readOnly'
      open.block = { isNested: held !== undefined, isReadOnly, savepoints: savepoint && [] }
      if (savepoint) await this.#runWithin({ parsed: savepoint }, call)
    } catch (error) {
      // The sender may have sent the next statements of the transaction before it knew.
      if (!held) this.fail(error as CodedError, 'request')
      throw error
    }
  }

  #openTransaction(mode: BeginMode | 'long', call: SessionCall): Promise<Open> {
    return openTransaction(this.#options, this.#settings, mode, call)
  }

  async #commit(open: Open, call: SessionCall): Promise<void> {
    await this.#options.beforeCommit?.(open.tx)
    try {
      const { tx, deferred } = open
      if (deferred) await deferred.settle()
      await (this.holdsWriteLock ? reportingWrite(tx.commit(), call) : tx.commit())
    } catch (error) {
      this.failCommit(error as CodedError)
      throw error
    }
    this.#forgetTransaction()
  }

  /** `sql` ends the savepoint that stands for a nested block. */
  async #endHeldBlock(held: Open, sql: string, call: SessionCall): Promise<void> {
    if (held.block?.isNested) await this.useTransaction(call, (tx) => tx.execute(sql))
    held.block = undefined
  }

  #forgetTransaction(): void {
    this.#open?.abortListener?.[Symbol.dispose]()
    this.#transaction = undefined
    this.#settings.endTransaction()
  }
}

/** Sequelize sets the isolation level of a transaction with `read_uncommitted`, which has no effect. */
function mayWrite({ sql, kind, verb }: ParsedSql): boolean {
  if (verb === 'pragma' && parsePragma(sql)?.name === 'read_uncommitted') return false
  return kind === 'write' || kind === 'script'
}

async function reportingWrite<R>(write: Promise<R>, call: SessionCall): Promise<R> {
  try {
    const result = await write
    call.onWrite?.()
    return result
  } catch (error) {
    if (mayBeCommitted(error)) call.onWrite?.()
    throw error
  }
}
