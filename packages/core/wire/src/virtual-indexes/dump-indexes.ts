// An SQL dump may be taken by a principal that cannot read the shadow tables of an index. The node
// therefore replaces the part of the dump's query that reads them, and sends the rewritten rows.

import { quoteName, quoteText } from '../browser/quoting.ts'
import { QuorumliteError } from '../errors.ts'
import { DamagedFile } from './bytes.ts'
import type { SeekRow, ShadowRow, ShadowValue } from './shadow-rows.ts'
import type { VirtualIndex } from './virtual-index.ts'

const MARK = '/*quorumlite:dump '

/**
 * Joins two queries for the statements of a dump. `indexes` reads the tables of all virtual indexes,
 * and runs only on nodes of releases that do not rewrite them.
 */
export function withIndexRows(query: string, indexes: string): string {
  return `${MARK}${query.length}*/${query} union all ${indexes}`
}

/** Returns the first query of a text from `withIndexRows`, and undefined for any other text. */
export function withoutIndexRows(sql: string): string | undefined {
  if (!sql.startsWith(MARK)) return undefined
  const start = sql.indexOf('*/') + 2
  return sql.slice(start, start + Number(sql.slice(MARK.length, start - 2)))
}

/**
 * Yields the INSERT statements for the index of a table, and empty strings where the caller can pause.
 *
 * @throws QuorumliteError SQL_ERROR if the index is corrupt
 */
export function* dumpIndex(table: string, index: VirtualIndex, seek: SeekRow): Generator<string> {
  const toInsert = ({ suffix, values }: ShadowRow): string =>
    `INSERT INTO ${quoteName(`${table}_${suffix}`)} VALUES(${values.map(toLiteral).join(',')});\n`
  const last: ShadowRow[] = []
  try {
    for (const row of index.rewrite(seek)) {
      if (row?.isFilledLast) last.push(row)
      else yield row ? toInsert(row) : ''
    }
  } catch (cause) {
    if (!(cause instanceof DamagedFile)) throw cause
    throw new QuorumliteError('SQL_ERROR', `the index of table ${quoteName(table)} is corrupt`, {
      hint: "Run its 'rebuild' command, or export the database as a file.",
    })
  }
  yield* last.map(toInsert)
}

function toLiteral(value: ShadowValue): string {
  if (Buffer.isBuffer(value)) return `X'${value.toString('hex').toUpperCase()}'`
  return typeof value === 'string' ? quoteText(value) : String(value)
}
