import { type Cell, Excerpt, type Value } from '../values.ts'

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
