// The data file of a device. What is committed in it is a state of the server, with its cursor.
// Pending mutations run in a transaction that is never committed, so a rollback undoes them exactly,
// with their triggers and cascades. The server's triggers exist only in that transaction, because
// the feed has their effects already.

import { quoteName, quoteText } from '@quorumlite/wire/browser'
import type { MutationTransaction, Row, SqlValue } from '../api/mutations.ts'
import type { SqliteConnection } from '../api/storage.ts'
import { SyncError } from '../api/sync-error.ts'
import { toBoundValue } from '../protocol/json-values.ts'
import type { Batch, DeviceChange, Reset, RowChanges, SchemaObjects } from '../protocol/messages.ts'
import { runMutation } from '../sqlite/run-mutation.ts'
import { toRows } from '../sqlite/sql-text.ts'
import { inTransaction } from './in-transaction.ts'
import type { Outcomes, QueueEntry } from './mutation-queue.ts'

/**
 * The copy's stored state. It includes outcomes that the queue, which is a separate file, may not
 * have recorded yet.
 */
export interface CopyState extends Pick<SchemaObjects, 'indexes' | 'triggers'>, Outcomes {
  /** Undefined until the snapshot is complete. */
  readonly cursor: string | undefined
  /** Until then, where the snapshot continues, and how far it is. */
  readonly resume?: string | undefined
  readonly progress: { readonly rows: number; readonly totalRows: number }
  readonly syncedAt: number | undefined
  /** The queue's device ID, and its count of confirmed mutations when it last received outcomes. */
  readonly device: string
  readonly confirmed: number
  readonly localSchema: string
  /** The synced tables that have an INTEGER PRIMARY KEY. */
  readonly keyedTables: readonly string[]
}

export type MutationRun = (tx: MutationTransaction) => Promise<unknown>

/**
 * Without `cache_spill = off`, SQLite may write the pages of pending mutations to the file, and
 * only the storage's recovery would remove them after a crash.
 */
const SETTINGS = 'pragma cache_spill = off; pragma temp_store = memory'
/** The server has checked the constraints of its changes, and has sent the effects of its cascades. */
const FOR_THE_FEED = 'pragma foreign_keys = off; pragma ignore_check_constraints = on'
const FOR_MUTATIONS = 'pragma foreign_keys = on; pragma ignore_check_constraints = off'

/** An INTEGER PRIMARY KEY is the only one that has no index. */
const KEYED_TABLES = `select t.name from sqlite_schema t, pragma_table_info(t.name) c
  where t.type = 'table' and t.name <> 'sync_state' and c.pk = 1
    and not exists (select 1 from pragma_index_list(t.name) where origin = 'pk')`
const KEY_REFUSAL =
  'cannot insert a row without an explicit primary key, because the server may generate a different key than this device. Pass the key as an argument (any number except -1), use a text key with crypto.randomUUID() or DEFAULT (uuid7()), or add this table to `generatedKeys`: '

export class LocalCopy {
  readonly #file: SqliteConnection
  #state: CopyState
  /** Whether the open transaction has all pending mutations. */
  #hasPending = false

  /** Opens a file that has a copy, or a part of a snapshot. */
  static async open(file: SqliteConnection): Promise<LocalCopy> {
    await file.runScript(SETTINGS)
    const { rows } = await file.run('select json from sync_state')
    const { last, ...state } = JSON.parse(rows[0]![0] as string) as CopyState & { last?: number }
    if (last === undefined) return new LocalCopy(file, state)
    // This state is from before series existed. It stays on disk until the copy changes.
    const keyedTables = await readKeyedTables(file)
    return new LocalCopy(file, { ...state, handled: { '': last }, confirmed: 0, keyedTables })
  }

  /**
   * Creates the tables of a snapshot in an empty file.
   *
   * @throws SyncError UPGRADE_REQUIRED if this SQLite cannot compile them
   */
  static async create(
    file: SqliteConnection,
    reset: Reset,
    owner: Pick<CopyState, 'device' | 'confirmed' | 'localSchema'>,
  ): Promise<LocalCopy> {
    await file.runScript(SETTINGS)
    const keyedTables = await inTransaction(file, async () => {
      await file.runScript('create table sync_state (id integer primary key, json text not null)')
      for (const sql of reset.tables) await file.run(sql)
      const names = await readKeyedTables(file)
      await file.runScript(owner.localSchema)
      return names
    }).catch((cause: Error) => {
      if (isStorageFailure(cause)) throw cause
      const message = `could not create the schema on this device: ${cause.message}`
      throw new SyncError('UPGRADE_REQUIRED', message, { cause })
    })
    const progress = { rows: 0, totalRows: reset.totalRows }
    const state = { cursor: undefined, syncedAt: undefined, progress, keyedTables, ...owner }
    const outcomes = { handled: {}, rejected: [], isComplete: true }
    return new LocalCopy(file, { ...state, ...outcomes, indexes: [], triggers: [] })
  }

  private constructor(file: SqliteConnection, state: CopyState) {
    this.#file = file
    this.#state = state
  }

  get state(): CopyState {
    return this.#state
  }

  /** Whether a change from the server would make the pending mutations run again. */
  get hasPending(): boolean {
    return this.#hasPending
  }

  /** Tells the copy that the queue has recorded its outcomes, and has these mutations left. */
  forgetOutcomes(confirmed: number, pending: readonly QueueEntry[]): void {
    const series = new Set(pending.map((it) => it.series))
    const handled = Object.fromEntries(
      Object.entries(this.#state.handled).filter(([it]) => series.has(it)),
    )
    this.#state = { ...this.#state, handled, rejected: [], isComplete: false, confirmed }
  }

  /**
   * Undoes the pending mutations, and commits batches of the server. Except in a snapshot, the last
   * one has to have a cursor.
   *
   * @throws SyncError if they do not fit the copy, which then is unchanged
   */
  async apply(batches: readonly Batch[], syncedAt: number | undefined): Promise<void> {
    await this.undoPending()
    await this.#file.runScript(FOR_THE_FEED)
    const before = this.#state
    this.#state = await inTransaction(this.#file, async () => {
      const { cursor, resume } = batches.at(-1)!
      const [handled, rejected] = [{ ...before.handled }, [...before.rejected]]
      let state: CopyState = { ...before, cursor, resume, syncedAt, handled, rejected }
      for (const change of batches.flatMap(({ changes }) => changes)) {
        if (change.op === 'handled') handled[change.series ?? ''] = change.last
        else if (change.op === 'rejected') rejected.push(change)
        else state = await this.#change(state, change)
      }
      // Indexes are created last: that is faster, and they may name columns that have just been added.
      if (cursor !== undefined && (before.cursor === undefined || state.indexes !== before.indexes))
        for (const { sql } of state.indexes) await this.#createIfPossible(sql)
      await this.#file.run('replace into sync_state values (1, ?)', [JSON.stringify(state)])
      return state
    })
  }

  /**
   * Makes the open transaction have these mutations, unless it has them. One that fails has no
   * effect, and stays queued: only the server rejects.
   */
  async showPending<T>(
    pending: readonly T[],
    bind: (it: T) => Promise<MutationRun>,
    generatedKeys: readonly string[],
  ): Promise<void> {
    /** The mutations that end the whole transaction, by OR ROLLBACK or RAISE(ROLLBACK). */
    const skipped = new Set<T>()
    while (!this.#hasPending || !this.#file.inTransaction) {
      await this.undoPending()
      await this.#file.runScript(`${FOR_MUTATIONS}; begin`)
      for (const sql of this.#state.triggers) await this.#createIfPossible(sql)
      for (const table of this.#state.keyedTables)
        if (!generatedKeys.some((it) => it.toLowerCase() === table.toLowerCase()))
          await this.#file.run(keyGuardOf(table))
      for (const mutation of pending) {
        if (skipped.has(mutation)) continue
        try {
          await this.mutate(await bind(mutation))
        } catch (error) {
          if (isStorageFailure(error)) throw error
        }
        if (this.#file.inTransaction) continue
        skipped.add(mutation)
        break
      }
      this.#hasPending = true
    }
  }

  async undoPending(): Promise<void> {
    this.#hasPending = false
    if (this.#file.inTransaction) await this.#file.runScript('rollback')
  }

  /** Runs a mutation in the transaction of `showPending`. If it throws, it has no effect. */
  async mutate(work: MutationRun): Promise<void> {
    const file = this.#file
    await file.run('savepoint mutation')
    try {
      await runMutation(work, {
        run: async (sql, params) => {
          const result = await file.run(sql, params).catch((error: Error) => {
            if (!error.message.startsWith(KEY_REFUSAL)) throw error
            throw new SyncError('STATEMENT_REFUSED', error.message)
          })
          return { changes: result.changes, rows: toRows(result) }
        },
        // Without the transaction, the next statement would be committed to the file.
        isFatal: (error) => !file.inTransaction || isStorageFailure(error),
      })
      await file.run('release mutation')
    } catch (error) {
      if (isStorageFailure(error)) await this.undoPending()
      else if (file.inTransaction) await file.runScript('rollback to mutation; release mutation')
      throw error
    }
  }

  async query(sql: string, params: readonly SqlValue[]): Promise<Row[]> {
    return toRows(await this.#file.run(sql, params, true))
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  async #change(
    state: CopyState,
    change: Exclude<DeviceChange, { op: 'handled' | 'rejected' }>,
  ): Promise<CopyState> {
    switch (change.op) {
      case 'objects': {
        const { indexes, triggers } = change
        const dropped = state.indexes.filter(({ sql }) => !indexes.some((it) => it.sql === sql))
        for (const { name } of dropped)
          await this.#file.runScript(`drop index if exists ${quoteName(name)}`)
        return { ...state, indexes, triggers }
      }
      case 'alter':
        await this.#file.run(change.sql)
        // Unlike CREATE TABLE, ALTER TABLE accepts a column with a function that this SQLite lacks.
        await this.#file.runScript(`explain insert into ${quoteName(change.table)} default values`)
        return state
      case 'clear':
        await this.#file.run(`delete from ${quoteName(change.table)}`)
        return state
      case 'reset':
        return state
      default: {
        await this.#changeRows(change)
        if (state.cursor !== undefined || change.op !== 'insert') return state
        const rows = state.progress.rows + change.rows.length
        return { ...state, progress: { rows, totalRows: Math.max(rows, state.progress.totalRows) } }
      }
    }
  }

  async #changeRows(change: RowChanges): Promise<void> {
    const rows = change.rows.map((row) => row.map(toBoundValue))
    if ((await this.#file.runMany(toStatement(change), rows)) !== rows.length)
      throw new SyncError('SQL_ERROR', `the local copy is missing a row in table '${change.table}'`)
  }

  /**
   * The copy is right without an index or a trigger, so one is left out if it exists already, uses a
   * function that only the server has, or belongs to a later state.
   */
  async #createIfPossible(sql: string): Promise<void> {
    try {
      await this.#file.run(sql)
    } catch (error) {
      if (isStorageFailure(error) || !this.#file.inTransaction) throw error
    }
  }
}

export function isStorageFailure(error: unknown): boolean {
  return error instanceof SyncError && error.code === 'STORAGE_FAILED'
}

async function readKeyedTables(file: SqliteConnection): Promise<string[]> {
  return (await file.run(KEYED_TABLES)).rows.map(([name]) => name as string)
}

/**
 * Returns a trigger that refuses a row without a key. A later mutation could name the generated key,
 * which on the server may be that of another user's row. Before an insert, such a key is -1.
 */
function keyGuardOf(table: string): string {
  const message = quoteText(KEY_REFUSAL + table)
  return `create trigger ${quoteName(`sync_key_${table}`)} before insert on ${quoteName(table)}
    when new._rowid_ = -1 begin select raise(abort, ${message}); end`
}

/** OR ABORT overrides an ON CONFLICT of the table, which would hide that the copy has diverged. */
function toStatement({ op, table, columns, key }: RowChanges): string {
  const [name, names] = [quoteName(table), columns.map(quoteName)]
  if (op === 'insert')
    return `insert or abort into ${name} (${names.join()}) values (${names.map(() => '?').join()})`
  // A column's collation can equate values that its key tells apart. The first comparison lets SQLite
  // use a key that has the column's collation.
  const terms = key.map((it, i) => `${quoteName(it)} = ?${columns.length + i + 1}`)
  const where = `where ${terms.map((it) => `${it} and ${it} collate binary`).join(' and ')}`
  if (op === 'delete') return `delete from ${name} ${where}`
  return `update or abort ${name} set ${names.map((it) => `${it} = ?`).join()} ${where}`
}
