import type { Transaction } from '@quorumlite/client'
import {
  declareColumnType,
  QuorumliteError,
  quoteName,
  SELF_REFERENCES_SQL,
  type SqlParameter,
} from '@quorumlite/wire'
import { Misfit } from './converters.ts'
import { type CsvFile, readRows } from './csv-file.ts'
import type { Plan } from './examine-file.ts'
import type { LoadCsvOptions } from './options.ts'
import { isEmptyRow } from './row-reader.ts'
import { readColumns, type TableColumn } from './target-table.ts'

/** A request has the rows of this many chunks of the file, unless they have this many values. */
const CHUNKS_PER_REQUEST = 5
const VALUES_PER_REQUEST = 100_000

/** Rolls back the inserts when a field does not fit its column. */
export class MisfitFound extends Error {}

/** Creates the table if `existing` is empty, and inserts the rows. Returns their number. */
export async function insertRows(
  tx: Transaction,
  file: CsvFile,
  plan: Plan,
  existing: readonly TableColumn[],
  options: LoadCsvOptions,
): Promise<number> {
  const { columns } = plan
  await prepareTable(tx, options.table, existing, plan)
  const names = columns.map(({ name, target }) => quoteName(target?.name ?? name))
  const sql = `INSERT INTO main.${quoteName(options.table)} (${names.join()}) VALUES (${names.map(() => '?').join()})`
  let count = 0
  let batch = { values: [] as SqlParameter[][], lines: [] as number[], chunks: 0 }
  // The node inserts one batch while the next one is parsed.
  let sending: Promise<void> | undefined
  const send = async (): Promise<void> => {
    const { values, lines } = batch
    batch = { values: [], lines: [], chunks: 0 }
    await sending
    if (values.length === 0) return
    sending = tx.executeMany(sql, drain(values), { chunkRows: values.length }).then(
      ({ changes }) => void (count += changes),
      (error: unknown) => Promise.reject(withLine(error, lines, file.name)),
    )
    // A send's error is thrown where `sending` is awaited, unless another error has ended the load.
    sending.catch(() => undefined)
  }
  for await (const rows of readRows(file, plan.layout, 'insert', options)) {
    for (const row of rows) {
      if (!options.exact && isEmptyRow(row)) continue
      const { cells, quoted, line } = row
      const values = columns.map(({ index, convert }) => {
        const value = convert(cells[index] ?? '', quoted?.[index] === true)
        if (value instanceof Misfit) throw new MisfitFound()
        return value
      })
      batch.values.push(values)
      if (batch.lines.push(line) * columns.length >= VALUES_PER_REQUEST) await send()
    }
    if (++batch.chunks >= CHUNKS_PER_REQUEST) await send()
  }
  await send()
  await sending
  return count
}

/** Empties the array, so that the garbage collector does not copy rows that have been sent. */
function drain<T>(rows: T[]): Iterable<T> {
  return { [Symbol.iterator]: () => rows.splice(0).values() }
}

async function prepareTable(
  tx: Transaction,
  table: string,
  expected: readonly TableColumn[],
  { columns }: Plan,
): Promise<void> {
  if (JSON.stringify(await readColumns(tx, table)) !== JSON.stringify(expected)) {
    const message = `table ${quoteName(table)} was changed while the file was being checked`
    throw new QuorumliteError('SQL_ERROR', message, { hint: 'Load the file again.' })
  }
  if (expected.length === 0) {
    const definitions = columns.map(({ name, declared: { type, columnType } }) =>
      `${quoteName(name)} ${columnType ? declareColumnType(columnType) : type}`.trim(),
    )
    await tx.execute(`CREATE TABLE ${quoteName(table)} (${definitions.join(', ')})`)
    return
  }
  // A row may refer to a later row of the file.
  if ((await tx.query(SELF_REFERENCES_SQL, [table])).length === 0) return
  await tx.execute('PRAGMA defer_foreign_keys = ON').catch((error: unknown) => {
    // Table grants do not allow deferring, so each row is then checked when it is inserted.
    if (!(error instanceof QuorumliteError) || error.code !== 'PERMISSION_DENIED') throw error
  })
}

function withLine(cause: unknown, lines: readonly number[], name: string): unknown {
  if (!(cause instanceof QuorumliteError) || cause.details.rowIndex === undefined) return cause
  const { rowIndex, ...details } = cause.details
  const message = `line ${lines[rowIndex]} of ${name}: ${cause.message}`
  return new QuorumliteError(cause.code, message, { cause, details, hint: 'Nothing was loaded.' })
}
