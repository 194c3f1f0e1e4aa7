// Finds rows that fit the header but are not data. In a new table, they would be stored unnoticed.

import { isNumberOrDate, NUMBER_FORMS } from './cell-form.ts'
import { allForms } from './column-reading.ts'
import { firstOf } from './conventions.ts'
import { type Refuse, shown } from './options.ts'
import type { Survey } from './survey.ts'

const TOTAL = /^(?:(?:grand |sub-?)?totals?|sum|summe|gesamt|totale|totaal|totaux|合计|合計):?$/i

/**
 * @param names the names of the fields, without those that are known to be text
 * @throws QuorumliteError INVALID_ARGUMENT for a row of units or of totals
 */
export function refuseStrayRows(
  { columns, firstRow, lastRow }: Survey,
  names: ReadonlyMap<number, string>,
  refuse: Refuse,
): void {
  if (!firstRow || !lastRow || firstRow === lastRow || columns.length < 2) return
  const remedy = (line: number, name: string): string =>
    `pass --skip-line ${line}, or keep the row with --text ${shown(name)}`
  const label = lastRow.cells.findIndex((cell) => cell.trim() !== '')
  const text = lastRow.cells[label]?.trim() ?? ''
  if (names.has(label) && TOTAL.test(text) && lastRow.cells.some(isNumberOrDate)) {
    const problem = `${shown(text)} looks like a row of totals`
    throw refuse(lastRow.line, `${problem}: ${remedy(lastRow.line, names.get(label)!)}`)
  }
  if (firstRow.cells.some(isNumberOrDate)) return
  const withUnit = [...columns.entries()].filter(
    ([, it]) => it.lastTextLine === firstRow.line && firstOf(allForms(it), NUMBER_FORMS),
  )
  if (withUnit.length === 0 || withUnit.some(([i]) => !names.has(i))) return
  const [index] = withUnit[0]!
  const problem = `${shown(firstRow.cells[index]!)} is above numbers, like a column name or a unit`
  const { line } = firstRow
  throw refuse(
    line,
    `${problem}: if this line has the column names, pass --header-line ${line}. Otherwise ${remedy(line, names.get(index)!)}`,
  )
}
