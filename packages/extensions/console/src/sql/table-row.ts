import { type Cell, Excerpt, isSame, toLiteral, type Value } from '../values.ts'
import type { Table } from './schema.ts'

/** The length of the excerpt of a large text, and of a large blob. */
export const EXCERPT_CHARS = 200
export const EXCERPT_BYTES = 32

const DESCRIBED_COLUMNS = 4
const DESCRIBED_CHARS = 40

export interface TableRow {
  /** The values of `Table.key`. */
  readonly key: readonly Value[]
  readonly cells: readonly Cell[]
  /** The values that have been loaded for inexact cells, by the index of their column. */
  readonly wholes: Map<number, WholeValue>
}

export interface WholeValue {
  readonly value: Value
  /** Whether `value` has the bytes of a text that is not valid UTF-8. */
  readonly isInvalidText: boolean
}

/**
 * Whether a cell may differ from the stored value. Text that is not valid UTF-8 arrives with
 * replacement characters.
 */
export function isInexact(cell: Cell | undefined): boolean {
  return cell instanceof Excerpt || (typeof cell === 'string' && cell.includes('\ufffd'))
}

/** Names a row by its first values, because the grid does not show the rowid. */
export function describeRow({ columns }: Table, { cells }: TableRow): string {
  const parts = cells.slice(0, DESCRIBED_COLUMNS).map((cell, i) => {
    const literal = toLiteral(cell instanceof Excerpt ? cell.start : cell)
    const isLong = literal.length > DESCRIBED_CHARS
    return `${columns[i]!.name} = ${isLong ? `${literal.slice(0, DESCRIBED_CHARS)}…` : literal}`
  })
  return `${parts.join(', ')}${cells.length > DESCRIBED_COLUMNS ? ', …' : ''}`
}

/** Whether a column differs between two versions of a row, as far as both are loaded. */
export function differs(before: TableRow, now: TableRow, column: number): boolean {
  const [a, b] = [before.wholes.get(column), now.wholes.get(column)]
  if (a && b && !isSame(a.value, b.value)) return true
  const [x, y] = [before.cells[column]!, now.cells[column]!]
  if (x instanceof Excerpt && y instanceof Excerpt)
    return x.bytes !== y.bytes || !isSame(x.start, y.start)
  return !isSame(x, y)
}
