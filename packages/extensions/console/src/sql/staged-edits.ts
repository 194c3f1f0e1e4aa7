import type { SqlClient } from '../api/sql-client.ts'
import { isSame, toLiteral, type Value } from '../values.ts'
import { EditTransaction, type Trial } from './edit-transaction.ts'
import { type RowEdit, toSql } from './row-edit.ts'
import type { Table } from './schema.ts'
import type { SideEffect } from './side-effects.ts'
import type { TableRow } from './table-row.ts'

/**
 * The changes to one table that are not saved yet. Rows are identified by their keys, so edits
 * outlast sorting and filtering.
 */
export class StagedEdits {
  readonly table: Table
  readonly inserts: RowEdit[] = []
  readonly #byKey = new Map<string, RowEdit>()
  /** The save that is running, or whose outcome is unknown. */
  #unsettled: { transaction: EditTransaction; reviewed: readonly SideEffect[] } | undefined
  #saving: Promise<void> | undefined

  constructor(table: Table) {
    this.table = table
  }

  /** The number of changed rows. */
  get size(): number {
    return this.inserts.length + this.#byKey.size
  }

  /** Whether the edits may already be saved. They must not change then. */
  get isLocked(): boolean {
    return this.#unsettled !== undefined
  }

  of(row: TableRow): RowEdit | undefined {
    return this.#byKey.size > 0 ? this.#byKey.get(idOf(row)) : undefined
  }

  insert(): void {
    this.inserts.unshift({ row: undefined, values: new Map(), isDeleted: false })
  }

  update(row: TableRow, column: number, value: Value): void {
    this.#change(row, (edit) => {
      const whole = edit.row!.wholes.get(column)
      if (isSame(whole ? whole.value : edit.row!.cells[column]!, value)) edit.values.delete(column)
      else edit.values.set(column, value)
    })
  }

  toggleDeletion(row: TableRow): void {
    this.#change(row, (edit) => (edit.isDeleted = !edit.isDeleted))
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
    return this.#inOrder().map((edit) => toSql(this.table, edit, shortened))
  }

  /** Finds out what else saving would change. */
  async trial(client: SqlClient): Promise<Trial> {
    if (this.#unsettled) return { effects: this.#unsettled.reviewed, uncounted: [] }
    return new EditTransaction(this.table, this.#inOrder()).trial(client)
  }

  /**
   * Saves all edits in one transaction, or none. It fails if another client has changed what they
   * replace, or if their side effects differ from `reviewed`.
   */
  save(client: SqlClient, reviewed: readonly SideEffect[] = []): Promise<void> {
    const commit = async (): Promise<void> => {
      const transaction =
        this.#unsettled?.transaction ?? new EditTransaction(this.table, this.#inOrder())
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
   * The row may have been reloaded since its first edit. A column that is already edited keeps the
   * value that the user has replaced, and the others take what the user sees now.
   */
  #change(row: TableRow, change: (edit: RowEdit) => unknown): void {
    const earlier = this.of(row)
    const sourceOf = (column: number): TableRow =>
      earlier?.values.has(column) ? earlier.row! : row
    const cells = row.cells.map((_, i) => sourceOf(i).cells[i]!)
    const wholes: TableRow['wholes'] = new Map()
    for (const i of cells.keys()) {
      const whole = sourceOf(i).wholes.get(i)
      if (whole) wholes.set(i, whole)
    }
    const edit = {
      row: { key: row.key, cells, wholes },
      values: new Map(earlier?.values),
      isDeleted: earlier?.isDeleted ?? false,
    }
    change(edit)
    if (edit.isDeleted || edit.values.size > 0) this.#byKey.set(idOf(row), edit)
    else this.#byKey.delete(idOf(row))
  }

  /**
   * Returns the edits in the order of execution. Deletions come first, because they free unique
   * values that other edits may need.
   */
  #inOrder(): RowEdit[] {
    const old = [...this.#byKey.values()].sort((a, b) => Number(b.isDeleted) - Number(a.isDeleted))
    return [...old, ...this.inserts.toReversed()]
  }
}

function idOf({ key }: TableRow): string {
  return key.map(toLiteral).join()
}
