import { GatewayError } from '../api/gateway-error.ts'
import { type SqlClient, type Statement, StatementError } from '../api/sql-client.ts'
import type { Table } from './schema.ts'
import type { TableRow } from './table-query.ts'
import { Excerpt, isSame, quoteName, toLiteral, type Value } from '../values.ts'

export interface RowEdit {
  /** The row as the user saw it before the edit. Undefined for a new row. */
  readonly row: TableRow | undefined
  /** New values, by the index of their column. */
  readonly values: Map<number, Value>
  isDeleted: boolean
}

/**
 * The changes to one table that are not saved yet. Rows are identified by their keys, so edits
 * outlast sorting and filtering.
 */
export class StagedEdits {
  readonly table: Table
  readonly inserts: RowEdit[] = []
  readonly #byKey = new Map<string, RowEdit>()

  constructor(table: Table) {
    this.table = table
  }

  /** The number of changed rows. */
  get size(): number {
    return this.inserts.length + this.#byKey.size
  }

  of(row: TableRow): RowEdit | undefined {
    return this.#byKey.size > 0 ? this.#byKey.get(idOf(row)) : undefined
  }

  insert(): void {
    this.inserts.unshift({ row: undefined, values: new Map(), isDeleted: false })
  }

  update(row: TableRow, column: number, value: Value): void {
    this.#change(row, (edit) => {
      if (isSame(edit.row!.cells[column]!, value)) edit.values.delete(column)
      else edit.values.set(column, value)
    })
  }

  toggleDeletion(row: TableRow): void {
    this.#change(row, (edit) => (edit.isDeleted = !edit.isDeleted))
  }

  clear(): void {
    this.inserts.length = 0
    this.#byKey.clear()
  }

  /**
   * Returns the statements for the user to review. Values appear as literals, and long ones are
   * shortened.
   */
  preview(): string[] {
    const shortened = (value: Value): string => toLiteral(value).replace(/^([^]{200})[^]+/, '$1…')
    return this.#inOrder().map((edit) => this.#toSql(edit, shortened))
  }

  /**
   * Saves all edits in one transaction, or none. It fails if another client has changed what they
   * replace.
   */
  async save(client: SqlClient): Promise<void> {
    const edits = this.#inOrder()
    const checked = edits.filter(({ row }) => row)
    const checks = checked.map((edit) => withArgs((bind) => this.#toCheck(edit, bind)))
    const changes = edits.map((edit) => withArgs((bind) => this.#toSql(edit, bind)))
    try {
      await client.transaction([...checks, ...changes], 'write')
    } catch (error) {
      const isConflict = error instanceof StatementError && /integer overflow/.test(error.message)
      const row = isConflict ? checked[error.index]?.row : undefined
      if (!row) throw error
      throw new GatewayError({
        code: 'CONFLICT',
        message: `The row with ${this.#isRow(row, toLiteral)} was changed or deleted after you loaded it.`,
        hint: 'Nothing was saved. Discard your changes to reload the rows, then edit them again.',
      })
    }
    this.clear()
  }

  #change(row: TableRow, change: (edit: RowEdit) => unknown): void {
    const edit = this.of(row) ?? { row, values: new Map(), isDeleted: false }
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

  #toSql({ row, values, isDeleted }: RowEdit, bind: Bind): string {
    const table = quoteName(this.table.name)
    if (row && isDeleted) return `delete from ${table} where ${this.#isRow(row, bind)}`
    const names = [...values.keys()].map((column) => quoteName(this.table.columns[column]!.name))
    const terms = [...values.values()].map(bind)
    if (row) {
      const assignments = names.map((name, i) => `${name} = ${terms[i]}`).join(', ')
      return `update ${table} set ${assignments} where ${this.#isRow(row, bind)}`
    }
    if (names.length === 0) return `insert into ${table} default values`
    return `insert into ${table} (${names.join(', ')}) values (${terms.join(', ')})`
  }

  /**
   * Returns a statement that fails with an integer overflow unless the row still has the values
   * that the edit replaces. In a table without a primary key all columns are compared, because
   * VACUUM can change the rowids of such a table.
   */
  #toCheck({ row, values, isDeleted }: RowEdit, bind: Bind): string {
    const { name: table, columns } = this.table
    const checksAll = isDeleted || columns.every(({ keyPosition }) => keyPosition === 0)
    const conditions = [this.#isRow(row!, bind)]
    for (const [i, { name, keyPosition, isGenerated }] of columns.entries()) {
      if (isGenerated || !(checksAll || keyPosition > 0 || values.has(i))) continue
      const [term, cell] = [quoteName(name), row!.cells[i]!]
      if (cell instanceof Excerpt) conditions.push(`octet_length(${term}) = ${cell.bytes}`)
      else if (canBeSent(cell)) conditions.push(`${term} is ${bind(cell)} collate binary`)
    }
    const matches = `select count(*) from ${quoteName(table)} where ${conditions.join(' and ')}`
    return `select abs(-9223372036854775807 - ((${matches}) <> 1))`
  }

  #isRow(row: TableRow, bind: Bind): string {
    return this.table.key
      .map((name, i) => `${quoteName(name)} = ${bind(row.key[i]!)}`)
      .join(' and ')
  }
}

/** Returns the SQL that stands for a value. Values are bound in the order of the text. */
type Bind = (value: Value) => string

function withArgs(build: (bind: Bind) => string): Statement {
  const args: Value[] = []
  return { sql: build((value) => `?${args.push(value)}`), args }
}

/**
 * Whether a loaded value can be sent back unchanged for a comparison. JSON has no infinity, and
 * text that was not valid UTF-8 has arrived with replacement characters.
 */
function canBeSent(value: Value): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  return typeof value !== 'string' || !value.includes('\ufffd')
}

function idOf({ key }: TableRow): string {
  return key.map(toLiteral).join()
}
