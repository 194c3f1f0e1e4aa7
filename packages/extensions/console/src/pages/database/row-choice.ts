import type { Filter } from '../../sql/filter.ts'
import { type Column, indexOfColumn } from '../../sql/schema.ts'
import type { Order } from '../../sql/table-query.ts'

/** Which rows are shown, and in which order. */
export interface RowChoice {
  /** The columns that `filters` and `order` refer to by index. */
  readonly columns: readonly Column[]
  readonly filters: readonly Filter[]
  readonly order?: Order | undefined
}

/** Returns the choice for the table's present columns, without those that it no longer has. */
export function forColumns(choice: RowChoice, columns: readonly Column[]): RowChoice {
  if (choice.columns === columns) return choice
  const move = <T extends { readonly column: number }>(term: T): T[] => {
    const column = indexOfColumn(columns, choice.columns[term.column]!.name)
    return column < 0 ? [] : [{ ...term, column }]
  }
  const order = choice.order && move(choice.order)[0]
  return { columns, filters: choice.filters.flatMap(move), order }
}
