import type {
  BeginOptions,
  Client,
  Database,
  OpenTransaction,
  StatementDescription,
} from '@quorumlite/client'
import { onAbort } from '@quorumlite/runtime'
import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import { type HttpError, mayBeCommitted } from '../http-error.ts'
import { alterColumn } from './alter-column.ts'
import { type BeginMode, type ParsedSql, parseScript } from './parse-sql.ts'
import { NO_RESULT, type RequestScope, type SqlResult } from './request-scope.ts'
import { SessionSettings } from './session-settings.ts'
import { checkStrandedSetting } from './stranded-setting.ts'

export type SqlError = QuorumliteError | HttpError

export interface Statement {
  readonly parsed: ParsedSql
  readonly params?: SqlParameters | undefined
}

interface Open {
  readonly kind: 'open'
  readonly tx: OpenTransaction
  readonly controller: AbortController
  readonly isReadOnly: boolean
  /** If SAVEPOINT has begun it, the names of the savepoints: releasing the first one commits. */
  readonly savepoints: string[] | undefined
}

/**
 * A transaction has ended, and its client may not know. As in PostgreSQL, each statement fails until
 * ROLLBACK, so that none of them is committed by itself.
 */
interface Failed {
  readonly kind: 'failed'
  readonly error: SqlError
  /** `rollback`: until then. `begin`: its COMMIT has failed, so a new one may begin, too. `request`: until the end of this one. */
  readonly until: 'rollback' | 'begin' | 'request'
  /** ROLLBACK must not report success, because a COMMIT may have taken effect. */
  readonly isInDoubt: boolean
}

export const ROW_OPTIONS = { values: true, columnTypes: true, integers: 'bigint' } as const

/**
 * What a connection of SQLite is to its user, on top of the driver: settings, and at most one
 * transaction. It is one stream of Hrana, or one request of rqlite. Calls must not overlap.
 */
export class SqlSession {
  readonly settings: SessionSettings
  readonly #client: Client
  readonly #database: string
  #transaction: Open | Failed | undefined

  constructor(client: Client, database: string, settings: SessionSettings = new SessionSettings()) {
    this.#client = client
    this.#database = database
    this.settings = settings
  }

  /** False for a transaction that has failed, too: some clients skip their COMMIT otherwise. */
  get isAutocommit(): boolean {
    return this.#transaction === undefined
  }

  get holdsWriter(): boolean {
    return this.#transaction?.kind === 'open' && !this.#transaction.isReadOnly
  }

  /** A handle with the settings of this session, outside its transaction. */
  openDatabase(): Promise<Database> {
    return this.settings.open(this.#client, this.#database)
  }

  /** @throws SqlError */
  async run({ parsed, params }: Statement, scope: RequestScope): Promise<SqlResult> {
    this.#checkStranded(parsed, this.isAutocommit)
    if (parsed.kind === 'begin') await this.begin(parsed.mode, scope)
    else if (parsed.kind === 'commit') await this.#commit(scope)
    else if (parsed.kind === 'rollback') await this.#rollback()
    else if (this.#transaction?.kind === 'failed') throw this.#transaction.error
    else if (this.#transaction) return this.#runWithin(this.#transaction, { parsed, params }, scope)
    else return this.#runAlone({ parsed, params }, scope)
    return NO_RESULT
  }

  async begin(mode: BeginMode | 'long', scope: RequestScope, savepoints?: string[]): Promise<void> {
    const current = this.#transaction
    if (current?.kind === 'failed' && current.until === 'rollback') throw current.error
    if (current?.kind === 'open')
      throw sqliteError('cannot start a transaction within a transaction')
    try {
      this.#transaction = await this.#open(mode, scope, savepoints).catch((error: unknown) => {
        const mayNotWrite = error instanceof QuorumliteError && error.code === 'PERMISSION_DENIED'
        if (mode === 'deferred' && mayNotWrite) return this.#open('readOnly', scope, savepoints)
        throw error
      })
    } catch (error) {
      // The client has sent the rest of this request before it knew.
      this.fail(error as SqlError, 'request')
      throw error
    }
  }

  /**
   * Runs the statements of a transaction in one round trip, which survives a change of the leader.
   * Only in autocommit mode. With `end: 'rollback'`, it only returns their results.
   *
   * @throws QuorumliteError with `details.statementIndex` if one of them fails
   */
  async runBlock(
    statements: readonly Statement[],
    end: 'commit' | 'rollback',
    scope: RequestScope,
  ): Promise<SqlResult[]> {
    for (const { parsed } of statements) this.#checkStranded(parsed, false)
    const texts = statements.map(({ parsed: { sql, kind }, params = [] }) => ({
      sql: kind === 'setting' ? this.settings.withinTransaction(sql) : sql,
      params,
    }))
    const options = { ...ROW_OPTIONS, signal: scope.signal, rowsBytesMax: scope.bytesLeft() }
    const database = await this.openDatabase()
    if (end === 'rollback')
      return (await database.batch(['BEGIN', ...texts, 'ROLLBACK'], options)).slice(1, -1)
    const results = await this.#write(database.batch(texts, options), scope)
    for (const { parsed } of statements) this.#rememberWithin(parsed)
    this.settings.endTransaction()
    return results
  }

  /** @throws SqlError */
  async describe({ sql, kind }: ParsedSql, scope: RequestScope): Promise<StatementDescription> {
    // These may have libSQL's syntax, and ROLLBACK is needed when no node answers.
    if (['begin', 'commit', 'rollback', 'alterColumn'].includes(kind))
      return { columns: [], parameters: [], readOnly: kind !== 'alterColumn' }
    const current = this.#transaction
    if (current?.kind === 'failed') throw current.error
    if (current) return this.#within(current, scope, () => current.tx.describe(sql))
    return this.#client.database(this.#database).describe(sql, { signal: scope.signal })
  }

  /** Rolls an open transaction back. Statements fail with `cause` from now on. */
  fail(cause: SqlError, until: Failed['until'] = 'rollback'): void {
    this.close()
    const isInDoubt =
      cause instanceof QuorumliteError ? mayBeCommitted(cause) : cause.code === 'STREAM_EXPIRED'
    const error = isInDoubt ? cause : endedBy(cause)
    this.#transaction = { kind: 'failed', error, until, isInDoubt }
  }

  endRequest(): void {
    const current = this.#transaction
    if (current?.kind === 'failed' && current.until === 'request') this.close()
  }

  /** Rolls an open transaction back, without waiting for that. */
  close(): void {
    if (this.#transaction?.kind === 'open') {
      // Unlike an abort, this lets the writes of the token that wait for it continue.
      this.#transaction.tx.rollback().catch(() => undefined)
      this.settings.endTransaction()
    }
    this.#transaction = undefined
  }

  #checkStranded(parsed: ParsedSql, isAutocommit: boolean): void {
    const { hasForeignKeys } = this.settings
    const [client, database] = [this.#client, this.#database]
    checkStrandedSetting(parsed, { client, database, hasForeignKeys, isAutocommit })
  }

  async #runAlone(statement: Statement, scope: RequestScope): Promise<SqlResult> {
    const { parsed, params } = statement
    if (parsed.kind === 'setting') {
      this.settings.set(parsed.name, parsed.on)
      return NO_RESULT
    }
    if (parsed.kind === 'release' || parsed.kind === 'rollbackTo')
      throw sqliteError(`no such savepoint: ${parsed.name}`)
    if (parsed.kind === 'savepoint') {
      await this.begin('deferred', scope, [])
      return this.run(statement, scope)
    }
    if (parsed.kind === 'alterColumn') return this.#alterAlone(statement, scope)
    const database = await this.openDatabase()
    const options = { ...ROW_OPTIONS, signal: scope.signal, rowsBytesMax: scope.bytesLeft() }
    if (parsed.kind === 'read') {
      const rows = await database.query(parsed.sql, params, { ...options, ...scope.readOptions })
      const { columns, columnTypes = [] } = rows
      return { columns, columnTypes, rows, changes: 0, lastInsertRowid: undefined }
    }
    this.settings.endTransaction()
    const result = await this.#write(database.execute(parsed.sql, params, options), scope)
    if (parsed.kind === 'script') this.#rememberScript(parsed.sql)
    return result
  }

  #rememberScript(sql: string): void {
    let isWithin = false
    for (const parsed of parseScript(sql)) {
      if (parsed.kind === 'begin') isWithin = true
      else if (parsed.kind === 'commit' || parsed.kind === 'rollback') isWithin = false
      else if (isWithin) this.#rememberWithin(parsed)
      else if (parsed.kind === 'setting') this.settings.set(parsed.name, parsed.on)
    }
    this.settings.endTransaction()
  }

  async #alterAlone(statement: Statement, scope: RequestScope): Promise<SqlResult> {
    try {
      await this.begin('long', scope)
      await this.run(statement, scope)
      await this.#commit(scope)
      return NO_RESULT
    } finally {
      this.close()
    }
  }

  async #runWithin(open: Open, statement: Statement, scope: RequestScope): Promise<SqlResult> {
    const { parsed, params } = statement
    const { tx, savepoints } = open
    scope.bytesLeft()
    const result = await this.#within(open, scope, async () => {
      if (parsed.kind === 'alterColumn') {
        await alterColumn(tx, parsed.sql, this.settings.hasForeignKeys)
        return NO_RESULT
      }
      const sql =
        parsed.kind === 'setting' ? this.settings.withinTransaction(parsed.sql) : parsed.sql
      return tx.execute(sql, params, ROW_OPTIONS)
    })
    this.#rememberWithin(parsed)
    if (!savepoints) return result
    if (parsed.kind === 'savepoint') savepoints.push(parsed.name)
    if (parsed.kind === 'rollbackTo') savepoints.length = savepoints.lastIndexOf(parsed.name) + 1
    if (parsed.kind === 'release') savepoints.splice(savepoints.lastIndexOf(parsed.name))
    if (savepoints.length === 0) await this.#commit(scope)
    return result
  }

  #rememberWithin(parsed: ParsedSql): void {
    if (parsed.kind === 'setting' && parsed.name !== 'foreign_keys')
      this.settings.set(parsed.name, parsed.on)
  }

  async #within<T>(open: Open, scope: RequestScope, work: () => Promise<T>): Promise<T> {
    try {
      return await abortingWith(scope.signal, open.controller, work)
    } catch (error) {
      if (open.tx.ended) this.fail(open.tx.ended)
      throw error
    }
  }

  async #open(mode: BeginMode | 'long', scope: RequestScope, savepoints?: string[]): Promise<Open> {
    const controller = new AbortController()
    const isReadOnly = mode === 'readOnly'
    const options: BeginOptions = {
      ...(isReadOnly && scope.readOptions),
      readOnly: isReadOnly,
      concurrent: mode === 'concurrent',
      long: mode === 'long',
      signal: controller.signal,
    }
    const database = await this.openDatabase()
    const tx = await abortingWith(scope.signal, controller, () => database.begin(options))
    return { kind: 'open', tx, controller, isReadOnly, savepoints }
  }

  async #commit(scope: RequestScope): Promise<void> {
    const current = this.#transaction
    if (!current) throw sqliteError('cannot commit - no transaction is active')
    if (current.kind === 'failed') {
      if (current.until === 'rollback') this.#transaction = { ...current, until: 'begin' }
      throw current.error
    }
    try {
      await (current.isReadOnly ? current.tx.commit() : this.#write(current.tx.commit(), scope))
    } catch (error) {
      // SQLite would keep the transaction open, and its client may send more of it.
      this.fail(error as SqlError, 'begin')
      throw error
    }
    this.#transaction = undefined
    this.settings.endTransaction()
  }

  async #rollback(): Promise<void> {
    const current = this.#transaction
    if (!current) throw sqliteError('cannot rollback - no transaction is active')
    this.#transaction = undefined
    this.settings.endTransaction()
    if (current.kind === 'open') await current.tx.rollback()
    else if (current.isInDoubt) throw current.error
  }

  async #write<T>(write: Promise<T>, scope: RequestScope): Promise<T> {
    try {
      const result = await write
      scope.hasWritten = true
      return result
    } catch (error) {
      if (mayBeCommitted(error)) scope.hasWritten = true
      throw error
    }
  }
}

/** A transaction outlasts its requests, so each of them can abort it only while it runs. */
async function abortingWith<T>(
  signal: AbortSignal,
  controller: AbortController,
  work: () => Promise<T>,
): Promise<T> {
  using _listener = onAbort(signal, () => controller.abort())
  return await work()
}

function endedBy(cause: SqlError): QuorumliteError {
  const hint = 'Nothing of it was committed. Send ROLLBACK, and then run it again.'
  const { code, message } = cause
  if (
    code === 'TRANSACTION_LOST' ||
    code === 'TRANSACTION_TIMEOUT' ||
    code === 'TRANSACTION_CONFLICT' ||
    code === 'TRANSACTION_ROLLED_BACK'
  )
    return new QuorumliteError(code, message, { cause, hint })
  const why = `the transaction has ended with an earlier error: ${message}`
  return new QuorumliteError('TRANSACTION_ROLLED_BACK', why, { cause, hint })
}

/** With the text and the code that SQLite has for it. */
function sqliteError(message: string): QuorumliteError {
  return new QuorumliteError('SQL_ERROR', message, { details: { sqliteCode: 1 } })
}
