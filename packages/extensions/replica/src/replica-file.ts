import {
  applyChangeset,
  type Change,
  type ChangeBatch,
  type Cursor,
  type TableInfo,
  toChangeset,
} from '@quorumlite/feed'
import type { Omission } from '@quorumlite/wire'
import { type ClaimedFile, refusal } from './claim-file.ts'
import { CopiedSchema, OMITTED_TABLE, STATUS_TABLE } from './copied-schema.ts'
import { type NativeConnection, selectValue } from './native-sqlite.ts'

/** The row of the status table. */
export interface StoredStatus {
  readonly database: string
  readonly synced_at: string | null
  readonly error: string | null
  readonly cursor: Cursor | null
  /** The `schema_version` after the last commit. VACUUM, which can change rowids, increases it. */
  readonly schema_version: number | null
}

const CREATE_TABLES = `
  create table if not exists ${STATUS_TABLE} (database text, synced_at text, error text, cursor text, schema_version integer);
  create table if not exists ${OMITTED_TABLE} (type text, name text, reason text)`

/** The file's `user_version`. It increases when a release copies schemas differently. */
const FORMAT = 1

/** Row changes are merged by key, and written once they take about this much memory. */
const PENDING_BYTES_MAX = 2 ** 21
const VALUE_BYTES = 48

/**
 * The contents of the file: the copied tables, and the status tables that change in the same
 * transactions. Methods throw SQLite's errors, after which the caller rolls back.
 */
export class ReplicaFile {
  readonly schema: CopiedSchema
  /** The status as of the last commit. */
  stored: StoredStatus
  /** The position of the open transaction. Undefined if the file needs a snapshot. */
  cursor: Cursor | undefined
  /** Whether the open transaction has a state that the database had, so that it may be committed. */
  isConsistent = true
  /** Whether the open transaction has changed the schema, and so may have removed data. */
  hasChangedSchema = false
  readonly #connection: NativeConnection
  readonly #database: string
  #isOpen = false
  /** The `data_version` at the last commit, which only other connections change. */
  #dataVersion: unknown
  #pending: Change[] = []
  #pendingBytes = 0
  #lastBatch: ChangeBatch | undefined
  readonly #infos = new WeakMap<TableInfo, TableInfo>()

  /** @throws QuorumliteError INVALID_ARGUMENT if the file follows another database */
  constructor({ path, connection }: ClaimedFile, database: string) {
    this.#connection = connection
    this.#database = database
    this.schema = new CopiedSchema(connection)
    connection.exec(CREATE_TABLES)
    this.stored = this.#readStatus()
    if (this.stored.database !== database)
      throw refusal(
        path,
        `it is a replica of database '${this.stored.database}', not '${database}'`,
      )
    this.#dataVersion = selectValue(connection, 'pragma data_version')
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /** Begins a transaction. Returns false if another program has modified the file. */
  begin(): boolean {
    const connection = this.#connection
    connection.exec('begin immediate')
    this.#isOpen = true
    const isIntact =
      selectValue(connection, 'pragma data_version') === this.#dataVersion &&
      selectValue(connection, 'pragma schema_version') === this.stored.schema_version
    if (!isIntact) {
      connection.exec(CREATE_TABLES)
      this.schema.forget()
    }
    this.cursor = isIntact ? (this.stored.cursor ?? undefined) : undefined
    return isIntact || this.stored.cursor === null
  }

  /** Applies a batch, and returns its number of changed rows. */
  apply(batch: ChangeBatch): number {
    let rows = 0
    this.#lastBatch = batch
    for (const change of batch.changes) {
      if (change.op === 'reset' || change.op === 'schema') {
        this.#flush()
        this.hasChangedSchema = true
        if (change.op === 'reset') this.schema.reset(change)
        else this.schema.change(change)
      } else if (this.schema.columnsOf(change.table).size > 0) {
        const tableInfo = this.#toCopiedInfo(change.tableInfo)
        this.#pending.push(tableInfo === change.tableInfo ? change : { ...change, tableInfo })
        if (change.op === 'reload') continue
        this.#pendingBytes += bytesOf(change.before) + bytesOf(change.after)
        rows++
      }
    }
    if (this.#pendingBytes >= PENDING_BYTES_MAX) this.#flush()
    this.cursor = batch.cursor
    this.isConsistent = batch.consistent
    return rows
  }

  /** Removes all copied tables. */
  erase(): void {
    this.schema.dropAll()
    this.setOmitted([])
    this.cursor = undefined
    this.hasChangedSchema = true
  }

  setOmitted(omitted: readonly Omission[]): void {
    this.#connection.exec(`delete from ${OMITTED_TABLE}`)
    const insert = this.#connection.prepare(`insert into ${OMITTED_TABLE} values (?, ?, ?)`)
    for (const { type, name, reason } of omitted) insert.all(type, name, reason)
  }

  commit({ synced_at, error }: Pick<StoredStatus, 'synced_at' | 'error'>): void {
    const connection = this.#connection
    this.#flush()
    this.schema.buildIndexes()
    const [database, cursor] = [this.#database, this.cursor ?? null]
    const schema_version = selectValue(connection, 'pragma schema_version') as number
    const dataVersion = selectValue(connection, 'pragma data_version')
    connection.exec(`delete from ${STATUS_TABLE}`)
    connection
      .prepare(`insert into ${STATUS_TABLE} values (?, ?, ?, ?, ?)`)
      .all(database, synced_at, error, cursor, schema_version)
    if (this.stored.cursor === null) connection.exec(`pragma user_version = ${FORMAT}`)
    connection.exec('commit')
    this.stored = { database, synced_at, error, cursor, schema_version }
    this.#dataVersion = dataVersion
    this.#end()
  }

  rollBack(): void {
    if (!this.#isOpen) return
    this.#end()
    this.schema.forget()
    try {
      this.#connection.exec('rollback')
    } catch {
      // Some errors, such as a full disk, have rolled back the transaction already.
    }
  }

  #end(): void {
    this.#isOpen = this.hasChangedSchema = false
    this.isConsistent = true
    this.#pending = []
    this.#pendingBytes = 0
    this.#lastBatch = undefined
  }

  #readStatus(): StoredStatus {
    const select = this.#connection.prepare(`select * from ${STATUS_TABLE}`)
    const row = select.get() as StoredStatus | undefined
    const database = this.#database
    if (!row) return { database, synced_at: null, error: null, cursor: null, schema_version: null }
    const isCurrent = selectValue(this.#connection, 'pragma user_version') === FORMAT
    return isCurrent ? row : { ...row, cursor: null }
  }

  #flush(): void {
    if (this.#pending.length === 0) return
    const changes = this.#pending
    this.#pending = []
    this.#pendingBytes = 0
    applyChangeset(this.#connection, toChangeset({ ...this.#lastBatch!, changes }))
  }

  /** The file stores the values of a generated column if it cannot compute them. */
  #toCopiedInfo(info: TableInfo): TableInfo {
    let copied = this.#infos.get(info)
    if (copied) return copied
    const inFile = this.schema.columnsOf(info.name)
    const columns = info.columns
      .filter(({ name }) => inFile.has(name))
      .map((column) => ({ ...column, generated: inFile.get(column.name)! }))
    copied = info.columns.some(({ generated }) => generated) ? { ...info, columns } : info
    this.#infos.set(info, copied)
    return copied
  }
}

function bytesOf(row: object | undefined): number {
  let bytes = 0
  for (const value of Object.values(row ?? {}) as ({ length?: number } | null)[])
    bytes += VALUE_BYTES + (value?.length ?? 0)
  return bytes
}
