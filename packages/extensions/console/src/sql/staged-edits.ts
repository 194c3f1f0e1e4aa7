import type { SqlClient } from '../api/sql-client.ts'
import { isSame, toLiteral, type Value } from '../values.ts'
import { EditTransaction, type Trial } from './edit-transaction.ts'
import { withArgs } from './row-conditions.ts'
import { forAlteredTable, isUnchanged, type RowEdit, toSql } from './row-edit.ts'
import type { Table } from './schema.ts'
import type { SideEffect } from './side-effects.ts'
import { TableQuery } from './table-query.ts'
import { isInexact, type TableRow } from './table-row.ts'

/** An edit that cannot be saved, because its row or its columns are not what the user saw. */
export interface Conflict {
  readonly edit: RowEdit
  /** The row that has the key of the edited row now, if there is one. */
  readonly current: TableRow | undefined
}

/**
 * The changes to one table that are not saved yet. Rows are identified by their keys, so edits
 * outlast sorting and filtering. An edit keeps its row as the user saw it, until the user resolves
 * a conflict.
 */
export class StagedEdits {
  readonly inserts: RowEdit[] = []
  readonly #byKey = new Map<string, RowEdit>()
  readonly #conflicts = new WeakMap<RowEdit, Conflict>()
  #table: Table
  /** The save that is running, or whose outcome is unknown. */
  #unsettled: { transaction: EditTransaction; reviewed: readonly SideEffect[] } | undefined
  #saving: Promise<void> | undefined

  constructor(table: Table) {
    this.#table = table
  }

  get table(): Table {
    return this.#table
  }

  /** The number of changed rows. */
  get size(): number {
    return this.inserts.length + this.#byKey.size
  }

  /** Whether the edits may already be saved. They must not change then. */
  get isLocked(): boolean {
    return this.#unsettled !== undefined
  }

  /** The conflicts that `findConflicts` has found, and that are not resolved. */
  get conflicts(): Conflict[] {
    return this.inOrder().flatMap((edit) => this.#conflicts.get(edit) ?? [])
  }

  conflictOf(edit: RowEdit): Conflict | undefined {
    return this.#conflicts.get(edit)
  }

  of(row: TableRow): RowEdit | undefined {
    return this.#byKey.size > 0 ? this.#byKey.get(idOf(row)) : undefined
  }

  insert(): void {
    this.inserts.unshift({ row: undefined, values: new Map(), isDeleted: false })
  }

  update(row: TableRow, column: number, value: Value): void {
    this.#change(row, (edit) => setValue(edit, column, value))
  }

  toggleDeletion(row: TableRow): void {
    this.#change(row, (edit) => (edit.isDeleted = !edit.isDeleted))
  }

  /** Carries the edits over to the table's present columns, unless they may already be saved. */
  follow(table: Table): void {
    const before = this.#table
    if (this.isLocked || JSON.stringify(table) === JSON.stringify(before)) return
    this.#table = table
    const move = (edit: RowEdit): RowEdit => forAlteredTable(edit, before, table)
    for (const [id, edit] of this.#byKey) this.#byKey.set(id, move(edit))
    for (const [i, edit] of this.inserts.entries()) this.inserts[i] = move(edit)
  }

  /** Makes the comparison that saving makes, and loads the rows that fail it. */
  async findConflicts(client: SqlClient): Promise<void> {
    const table = this.#table
    const edits = this.inOrder().filter(({ row, lostColumns }) => row ?? lostColumns?.length)
    if (edits.length === 0 || this.isLocked) return
    const results = await client.transaction(
      edits.map((edit) => withArgs((bind) => `select ${isUnchanged(table, edit, bind)}`)),
      'read',
    )
    const failed = edits.filter((_, i) => results[i]![0]![0] !== 1n)
    const query = new TableQuery(client, table, [])
    const load = async (edit: RowEdit): Promise<Conflict> => {
      const current = edit.row && (await query.find(edit.row))
      for (const [i, cell] of current?.cells.entries() ?? [])
        if (isInexact(cell) && edit.row!.wholes.has(i)) await query.value(current!, 0, i)
      return { edit, current }
    }
    const conflicts = await Promise.all(failed.map(load))
    for (const edit of edits) this.#conflicts.delete(edit)
    for (const conflict of conflicts) this.#conflicts.set(conflict.edit, conflict)
  }

  /** Drops an edit, or makes it an edit of the row that the conflict has shown. */
  resolve({ edit, current }: Conflict, choice: 'keep' | 'drop'): void {
    if (this.isLocked) return
    const at = this.inserts.indexOf(edit)
    if (at >= 0)
      this.inserts.splice(at, 1, ...(choice === 'keep' ? [{ ...edit, lostColumns: [] }] : []))
    if (!edit.row || this.of(edit.row) !== edit) return
    this.#byKey.delete(idOf(edit.row))
    if (choice === 'drop' || !current) return
    this.#change(current, (kept) => {
      kept.isDeleted = edit.isDeleted
      for (const [column, value] of edit.values) setValue(kept, column, value)
    })
  }

  clear(): void {
    this.inserts.length = 0
    this.#byKey.clear()
    this.#unsettled = undefined
  }

  /**
   * Returns the statements for the user to review. Values appear as literals, and long ones are
   * shortened.
   */
  preview(): string[] {
    const shortened = (value: Value): string => toLiteral(value).replace(/^([^]{200})[^]+/, '$1…')
    return this.inOrder().map((edit) => toSql(this.table, edit, shortened))
  }

  /** Finds out what else saving would change. */
  async trial(client: SqlClient): Promise<Trial> {
    if (this.#unsettled) return { effects: this.#unsettled.reviewed, uncounted: [] }
    return new EditTransaction(this.table, this.inOrder()).trial(client)
  }

  /**
   * Saves all edits in one transaction, or none. It fails if another client has changed one of their
   * rows, or if their side effects differ from `reviewed`.
   */
  save(client: SqlClient, reviewed: readonly SideEffect[] = []): Promise<void> {
    const commit = async (): Promise<void> => {
      const transaction =
        this.#unsettled?.transaction ?? new EditTransaction(this.table, this.inOrder())
      this.#unsettled = { transaction, reviewed }
      try {
        await transaction.commit(client, reviewed)
        this.clear()
      } finally {
        if (!transaction.isInDoubt) this.#unsettled = undefined
      }
    }
    return (this.#saving ??= commit().finally(() => (this.#saving = undefined)))
  }

  /**
   * Returns the edits in the order of execution. Deletions come first, because they free unique
   * values that other edits may need.
   */
  inOrder(): RowEdit[] {
    const old = [...this.#byKey.values()].sort((a, b) => Number(b.isDeleted) - Number(a.isDeleted))
    return [...old, ...this.inserts.toReversed()]
  }

  #change(row: TableRow, change: (edit: RowEdit) => unknown): void {
    const edit: RowEdit = this.of(row) ?? { row, values: new Map(), isDeleted: false }
    change(edit)
    const isEmpty = !edit.isDeleted && edit.values.size === 0 && !edit.lostColumns?.length
    if (isEmpty) this.#byKey.delete(idOf(row))
    else this.#byKey.set(idOf(row), edit)
  }
}

function setValue({ row, values }: RowEdit, column: number, value: Value): void {
  const whole = row!.wholes.get(column)
  if (isSame(whole ? whole.value : row!.cells[column]!, value)) values.delete(column)
  else values.set(column, value)
}

function idOf({ key }: TableRow): string {
  return key.map(toLiteral).join()
}
