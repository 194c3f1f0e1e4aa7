import type { Connection, Statement } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  type CaptureSettings,
  firstWord,
  foldName,
  QuorumliteError,
  quoteName,
  type StoredSchemaChange,
} from '@quorumlite/wire'
import { changesRows } from '../execution/prepare-and-run.ts'
import type { StatementObserver } from '../execution/statement-runner.ts'
import { CapturedSchema, type CapturedTable, type SchemaDifference } from './captured-schema.ts'
import { appendChanges, commitBytesMax, hasChangesTable } from './append-and-expire.ts'
import type { CapturedTransaction } from './change-parts.ts'
import { OwnStatements } from './own-statements.ts'
import { readSettings, readState } from './state-table.ts'

const SCHEMA_VERSION = 'PRAGMA main.schema_version'
/**
 * An insert of no rows, which makes a virtual table join the transaction. Through that table,
 * SQLite tells the capture buffer of savepoints and rollbacks until the transaction ends.
 */
const JOIN_TRANSACTION = 'INSERT INTO main.sqlite_quorumlite_capture SELECT 0 WHERE 0'
/**
 * The size limit for the schema changes of one transaction, which are kept in memory until it ends.
 */
const SCHEMA_CHANGE_BYTES_MAX = 64 * 1024 * 1024

const captures = new WeakMap<Connection, ChangeCapture>()

/**
 * Writes the changes of each transaction of a connection into the change feed of its database, if
 * that has one. Nothing is written before the commit, so statements see no effect of it.
 *
 * The settings and the newest tag of the feed are read again in each transaction. Only what follows
 * from the schema is cached, under the schema version at the start of the transaction. As in
 * SQLite, that version identifies the schema for as long as the connection is open.
 *
 * Methods throw errors that `toStatementFailure` converts. The caller then rolls back.
 */
export class ChangeCapture implements StatementObserver {
  readonly own: OwnStatements
  /** If set, `commit` passes the changes to this instead of storing them. */
  onCommit: ((transaction: CapturedTransaction) => void) | undefined
  readonly #connection: Connection
  /** The version of the schema for which `#isOn` and `#atBegin` hold. */
  #beginVersion: number | undefined
  #isOn = false
  /** The JSON of `#settings`; undefined if the next transaction has to read the schema again. */
  #settingsText: string | undefined
  #hasChangedSchema = false
  #settings!: CaptureSettings
  #atBegin: readonly CapturedTable[] = []
  #schema!: CapturedSchema
  #version = 0
  /**
   * The captured tables, indexed by their numbers in the buffer. Retired tables stay in the list.
   */
  #tables: CapturedTable[] = []
  readonly #numbers = new Map<CapturedTable, number>()
  #schemaChanges: StoredSchemaChange[] = []
  #schemaChangeBytes = 0

  static of(connection: Connection): ChangeCapture {
    let capture = captures.get(connection)
    if (!capture) captures.set(connection, (capture = new ChangeCapture(connection)))
    return capture
  }

  private constructor(connection: Connection) {
    this.own = new OwnStatements(connection)
    this.#connection = connection
  }

  /**
   * Whether the database has a change feed. Do not call it once a statement has run in the open
   * transaction.
   */
  isEnabled(): boolean {
    const version = this.own.number(SCHEMA_VERSION)
    if (version === this.#beginVersion) return this.#isOn
    this.#beginVersion = this.#settingsText = undefined
    this.#isOn = hasChangesTable(this.own) && readSettings(this.own) !== undefined
    if (!this.#isOn) this.own.buffer.stop()
    this.#beginVersion = version
    return this.#isOn
  }

  /** Called after BEGIN, before any other statement. */
  begin(): void {
    if (!this.isEnabled()) return
    const { own } = this
    const text = readState(own, CAPTURE_SETTINGS_NAME)!
    if (text !== this.#settingsText) {
      this.#settingsText = undefined
      this.#settings = JSON.parse(text) as CaptureSettings
      own.buffer.start()
      this.#hasChangedSchema = false
      this.#tables = []
      this.#numbers.clear()
      this.#schemaChanges = []
      this.#schemaChangeBytes = 0
      this.#readSchema(this.#beginVersion!)
      this.#atBegin = this.#schema.captured
      this.#settingsText = text
    }
    own.buffer.setLimit(commitBytesMax(own, this.#settings))
    own.write(JOIN_TRANSACTION)
  }

  around<T>(statement: Statement, run: () => T): T {
    if (!this.#isOn) return run()
    if (this.#hasChangedSchema) this.#orRollBack(() => this.#followRollback())
    let hasFailed = true
    try {
      const result = run()
      hasFailed = false
      return result
    } finally {
      const mayChangeSchema = !statement.closed && !changesRows(statement)
      if ((hasFailed || mayChangeSchema) && this.#isOpen) {
        this.#orRollBack(() => {
          if (hasFailed) this.#verifyLastDeletion()
          if (mayChangeSchema) this.#followStatement(statement.sql)
        })
      }
    }
  }

  /** Stores the changes, and commits. */
  commit(): void {
    const { own } = this
    if (this.#isOn && (own.buffer.bytes > 0 || this.onCommit)) {
      if (this.#hasChangedSchema) this.#followRollback()
      const kept = this.onCommit && own.buffer.view().slice()
      const transaction = {
        buffer: kept ? { view: () => kept } : own.buffer,
        tables: this.#tables,
        schemaChanges: this.#schemaChanges,
        atBegin: this.#atBegin,
        atCommit: this.#hasChangedSchema ? this.#schema.captured : this.#atBegin,
      }
      if (this.onCommit) this.onCommit(transaction)
      else appendChanges(own, this.#settings, transaction)
      own.buffer.clear()
    }
    this.#connection.commit()
  }

  /** Stores changes that `onCommit` has received, in a transaction of their own. */
  commitEntry(transaction: CapturedTransaction): void {
    this.#connection.begin()
    this.begin()
    appendChanges(this.own, this.#settings, transaction)
    this.#connection.commit()
  }

  /**
   * Switches to new settings, and records the tables that enter or leave the feed as a change of
   * the schema. Call it after `begin`.
   */
  changeSettings(settings: CaptureSettings): void {
    this.#settings = settings
    this.#recordSchemaChange(this.#version, undefined)
  }

  /**
   * Tells consumers to read these tables again. `ids` are table names in lower case. Call it after
   * `begin`.
   */
  reload(ids: readonly string[]): void {
    for (const id of ids)
      this.own.buffer.markLost(this.#numbers.get(this.#schema.tables.get(id)!.captured!)!)
  }

  /**
   * Returns the captured tables whose rowids VACUUM may renumber. VACUUM keeps the rowids of a
   * table that has an index. Call it after `begin`.
   */
  tablesWithLooseRowids(): readonly CapturedTable[] {
    return this.#schema.captured.filter((it) => it.stored.rowid === 'own' && !it.hasIndex)
  }

  get #isOpen(): boolean {
    return !this.#connection.closed && !this.#connection.autocommit
  }

  /**
   * Rolls the transaction back if `work` throws. An interactive transaction normally continues
   * after a failed statement, but it must not if its changes could not be captured.
   */
  #orRollBack(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#connection.rollback()
      throw error
    }
  }

  /**
   * Reads the schema again if ROLLBACK TO has undone changes of it. The buffer has already dropped
   * the records of those changes.
   */
  #followRollback(): void {
    const version = this.own.number(SCHEMA_VERSION)
    if (version !== this.#version) this.#readSchema(version)
  }

  #followStatement(sql: string): void {
    const version = this.own.number(SCHEMA_VERSION)
    if (version !== this.#version) this.#recordSchemaChange(version, sql)
  }

  #recordSchemaChange(version: number, sql: string | undefined): void {
    const { own } = this
    this.#hasChangedSchema = true
    this.#settingsText = undefined
    const difference = this.#followSchema(version, sql)
    if (sql !== undefined)
      this.#schema.refuseReferences(difference.pairs.flatMap(([, now]) => now ?? []))
    const change = this.#schema.toChange(difference, sql)
    if (!change) return
    this.#schemaChangeBytes += JSON.stringify(change).length
    if (this.#schemaChangeBytes > SCHEMA_CHANGE_BYTES_MAX) {
      const message = `the transaction's schema changes exceed the change feed limit of ${SCHEMA_CHANGE_BYTES_MAX} bytes`
      const hint = 'Split the schema changes across several transactions.'
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint })
    }
    own.buffer.markSchemaChange(this.#schemaChanges.push(change) - 1)
    for (const { before: old, after } of change.tables) {
      const hasRows =
        !old && own.once(`SELECT 1 FROM main.${quoteName(after!.name)} LIMIT 1`).length > 0
      if (hasRows) this.reload([foldName(after!.name)])
    }
  }

  #followSchema(version: number, sql: string | undefined): SchemaDifference {
    const before = this.#schema
    const created = firstWord(sql ?? '') === 'create' ? before.followCreate() : undefined
    if (!created) {
      this.#readSchema(version)
      return this.#schema.differenceFrom(before)
    }
    this.#version = version
    for (const [old, now] of created.pairs) {
      if (old?.captured) this.#retire(old.captured)
      if (now?.captured) this.#register(now.captured)
    }
    return created
  }

  #readSchema(version: number): void {
    this.#schema = new CapturedSchema(this.own, this.#settings, this.#schema)
    this.#version = version
    const current = new Set(this.#schema.captured)
    for (const table of this.#numbers.keys()) if (!current.delete(table)) this.#retire(table)
    for (const table of current) this.#register(table)
  }

  #register(table: CapturedTable): void {
    this.own.buffer.addTable(table.stored.name, table.columns, table.stored.rowid === 'own')
    this.#numbers.set(table, this.#tables.push(table) - 1)
  }

  #retire(table: CapturedTable): void {
    this.own.buffer.retireTable(this.#numbers.get(table)!)
    this.#numbers.delete(table)
  }

  /**
   * After a failed statement, retracts the last recorded deletion if its row still exists. REPLACE
   * reports the deletion of a row that only its insert then overwrites. If the statement fails in
   * between, as at the type check of a STRICT table, SQLite has nothing to roll back, so the record
   * would stay in the buffer.
   */
  #verifyLastDeletion(): void {
    const { own } = this
    const deletion = own.buffer.lastDeletion
    const table = deletion && this.#tables[deletion.table]
    if (!table || table.stored.rowid === 'none' || !this.#numbers.has(table)) return
    if (!table.rowidName) return own.buffer.markLost(deletion.table)
    const row = `main.${quoteName(table.stored.name)} WHERE ${table.rowidName} = ${deletion.rowid}`
    if (own.once(`SELECT 1 FROM ${row}`).length > 0) own.buffer.retractDeletion()
  }
}
