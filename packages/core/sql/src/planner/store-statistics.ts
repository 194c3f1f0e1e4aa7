import type { Connection } from '@quorumlite/sqlite'
import { quoteText } from '@quorumlite/wire'
import { ChangeCapture } from '../capture/change-capture.ts'
import { hasTable } from '../execution/table-guard/schema-queries.ts'
import type { TableStatistics } from '../protocol/planner-messages.ts'

/** Replaces the statistics of these tables in one transaction. Throws the errors of a statement. */
export function storeStatistics(writer: Connection, tables: readonly TableStatistics[]): void {
  const capture = ChangeCapture.of(writer)
  const { own } = capture
  writer.begin()
  capture.begin()
  if (!hasTable(writer, 'sqlite_stat1'))
    own.changeSchema('CREATE TABLE main.sqlite_stat1(tbl,idx,stat)')
  const onSamples = (sql: string): unknown[] =>
    hasTable(writer, 'sqlite_stat4') ? own.buffer.trusting('rows', () => own.once(sql)) : []

  // The samples of a user's ANALYZE are better than ours until the size changes. They are only valid
  // with the counts of the same ANALYZE, so such a table gets only the rows that it lacks.
  const sampled = new Set(onSamples('SELECT DISTINCT tbl FROM main.sqlite_stat4').flat())
  const replaced = tables.filter(({ table, reason }) => reason === 'size' || !sampled.has(table))
  // SQLite finds samples by the name of their index, which outlasts a rename of the table.
  const indexes = replaced.flatMap(({ rows }) => rows.flatMap(({ index }) => index ?? []))
  const condition = `tbl COLLATE NOCASE IN (${listOf(replaced.map(({ table }) => table))})
    OR idx COLLATE NOCASE IN (${listOf(indexes)})`
  onSamples(`DELETE FROM main.sqlite_stat4 WHERE ${condition}`)
  own.once(`DELETE FROM main.sqlite_stat1 WHERE ${condition}`)

  const values = tables.flatMap((each) => {
    // The next change of the size is measured from the user's ANALYZE, so no added row states more.
    const max = replaced.includes(each) ? Infinity : each.statedRows
    return each.rows.map(({ index, figures }) => {
      const stat = figures.map((figure) => Math.min(figure, max)).join(' ')
      return `(${listOf([each.table, index, stat])})`
    })
  })
  own.once(`INSERT INTO main.sqlite_stat1 SELECT * FROM (VALUES ${values.join()})
    WHERE (column1, coalesce(column2, '')) NOT IN
      (SELECT coalesce(tbl, ''), coalesce(idx, '') FROM main.sqlite_stat1)`)
  capture.commit()
}

function listOf(texts: readonly (string | null)[]): string {
  return texts.map((text) => (text === null ? 'NULL' : quoteText(text))).join()
}
