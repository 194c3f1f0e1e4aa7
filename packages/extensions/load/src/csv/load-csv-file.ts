// Reads a CSV file twice: first to check all of it without holding the write lock, then to insert it.

import type { Database, Transaction } from '@quorumlite/client'
import { checkOptions, QuorumliteError, quoteName, rule, type SqlParameter } from '@quorumlite/wire'
import { type Chunks, decodeText } from '../input/decode-text.ts'
import { interrupted } from '../input/open-input.ts'
import { findLayout, type Layout, type Sample } from './find-layout.ts'
import {
  type CsvProgress,
  type LoadCsvOptions,
  type LoadCsvResult,
  type Refuse,
  refusalsOf,
  shown,
} from './options.ts'
import { type Plan, planColumns } from './plan-columns.ts'
import { type CsvRow, isEmptyRow, RowReader } from './row-reader.ts'
import { Survey } from './survey.ts'
import { readColumns, type TableColumn } from './target-table.ts'

export interface CsvFile {
  /** What errors call the file. */
  readonly name: string
  readonly size: number
  /** Returns the same bytes each time. */
  read(): Chunks
}

const SAMPLE_CHARS = 64 * 1024
/** A header can be this long. */
const SAMPLE_CHARS_MAX = 1024 * 1024

const RULES = rule.object<LoadCsvOptions>({
  table: rule.required(rule.text),
  encoding: rule.text,
  separator: rule.text,
  headerLine: rule.integer(1, 1_000_000),
  columns: rule.array(rule.text),
  skipLines: rule.array(rule.integer(1)),
  skipColumns: rule.array(rule.text),
  decimal: rule.oneOf('point', 'comma'),
  dateOrder: rule.oneOf('dmy', 'mdy', 'ymd'),
  text: rule.array(rule.text),
  null: rule.text,
  apostrophes: rule.oneOf('remove', 'keep'),
  shortRows: rule.boolean,
  exact: rule.boolean,
  onProgress: rule.callback,
  createDatabase: rule.internal(rule.callback),
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/** @throws OptionError */
export function checkCsvOptions(options: LoadCsvOptions): void {
  checkOptions(options, RULES)
  const { table, separator = ',' } = options
  const refuse = (message: string): never => {
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  if (!table) refuse('the name of a table is required')
  if (/^$|["\r\n]/.test(separator)) refuse('the separator cannot be a quote or a line break')
}

/** As `loadCsv`, for options that are checked already. */
export async function loadCsvFile(
  db: Database,
  file: CsvFile,
  options: LoadCsvOptions,
): Promise<LoadCsvResult> {
  const { table, createDatabase, signal, timeoutMs = Infinity } = options
  const refuse = refusalsOf(file.name)
  const existing = await readColumns(db, table, signal && { signal }).catch((error: unknown) => {
    const isMissing = error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND'
    if (!isMissing || !createDatabase) throw error
  })
  const layout = findLayout(await readSample(file, options), existing ?? [], options, refuse)
  const survey = new Survey(layout, options, refuse)
  for await (const rows of readRows(file, layout, 'check', options))
    for (const row of rows) survey.add(row)
  const plan = planColumns(layout, survey, existing ?? [], options, refuse)
  if (!existing) await createDatabase!()
  const rows = await db.transaction(
    async (tx) => {
      await prepareTable(tx, table, existing ?? [], plan)
      return insertRows(tx, file, layout, plan, options)
    },
    { long: true, retries: 2, timeoutMs, ...(signal && { signal }) },
  )
  return {
    table,
    created: !existing?.length,
    rows,
    columns: plan.columns.map(({ name, type }) => ({ name, type })),
    skippedLines: layout.dialect.firstLine - 1,
    emptyRows: plan.keepsEmptyRows ? 0 : survey.emptyRows,
  }
}

async function readSample(file: CsvFile, options: LoadCsvOptions): Promise<Sample> {
  const { encoding, headerLine = 1 } = options
  let text = ''
  for await (const part of decodeText(file.read(), file.name, encoding)) {
    text += part
    if (text.length < SAMPLE_CHARS) continue
    const hasHeader = text.split(/\r\n?|\n/, headerLine + 1).length > headerLine
    if (hasHeader || text.length > SAMPLE_CHARS_MAX) return { text, isWholeFile: false }
  }
  return { text, isWholeFile: true }
}

/** Yields the rows after the header, in groups. */
async function* readRows(
  file: CsvFile,
  layout: Layout,
  phase: CsvProgress['phase'],
  { encoding, skipLines = [], signal, onProgress }: LoadCsvOptions,
): AsyncGenerator<CsvRow[], void> {
  async function* chunks(): AsyncIterable<Uint8Array> {
    let bytes = 0
    for await (const chunk of file.read()) {
      if (signal?.aborted) throw interrupted()
      yield chunk
      onProgress?.({ phase, bytes: (bytes += chunk.length), bytesTotal: file.size })
    }
  }
  const reader = new RowReader(layout.dialect)
  const skipped = new Set([layout.header?.line, ...skipLines])
  function* checked(rows: CsvRow[]): Generator<CsvRow[]> {
    yield rows.filter(({ line }) => !skipped.has(line))
    if (reader.failure) throw refusalsOf(file.name)(reader.failure.line, reader.failure.problem)
  }
  for await (const text of decodeText(chunks(), file.name, encoding))
    yield* checked(reader.push(text))
  yield* checked(reader.end())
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
    const definitions = columns.map(({ name, type }) => `${quoteName(name)} ${type}`.trim())
    await tx.execute(`CREATE TABLE ${quoteName(table)} (${definitions.join(', ')})`)
    return
  }
  // A row may refer to a later row of the file.
  const ownKeys = `SELECT 1 FROM temp.pragma_foreign_key_list(?1, 'main') WHERE "table" = ?1 COLLATE NOCASE`
  if ((await tx.query(ownKeys, [table])).length > 0)
    await tx.execute('PRAGMA defer_foreign_keys = ON')
}

async function insertRows(
  tx: Transaction,
  file: CsvFile,
  layout: Layout,
  { columns, keepsEmptyRows }: Plan,
  options: LoadCsvOptions,
): Promise<number> {
  const refuse = refusalsOf(file.name)
  const names = columns.map(({ name }) => quoteName(name))
  const sql = `INSERT INTO main.${quoteName(options.table)} (${names.join()}) VALUES (${names.map(() => '?').join()})`
  let count = 0
  // The node inserts one group of rows while the next one is parsed.
  let sending: Promise<void> | undefined
  for await (const group of readRows(file, layout, 'insert', options)) {
    const rows = keepsEmptyRows ? group : group.filter((row) => !isEmptyRow(row))
    if (rows.length === 0) continue
    const values = rows.map((row) => toValues(row, columns, options.null, refuse))
    const previous = sending
    sending = tx.executeMany(sql, values).then(
      ({ changes }) => void (count += changes),
      (error: unknown) => Promise.reject(withLine(error, rows, file.name)),
    )
    // Its error is thrown where it is awaited, unless an earlier one has ended the load.
    sending.catch(() => undefined)
    await previous
  }
  await sending
  return count
}

function toValues(
  { cells, quoted, line }: CsvRow,
  columns: Plan['columns'],
  nullText: string | undefined,
  refuse: Refuse,
): SqlParameter[] {
  return columns.map(({ index, name, type, convert }) => {
    const text = cells[index] ?? ''
    const isQuoted = quoted?.[index] === true
    const value = !isQuoted && text === nullText ? null : convert(text, isQuoted)
    if (value !== undefined) return value
    throw refuse(
      line,
      `${shown(text)} does not fit the ${type} column ${shown(name)}: check --decimal and --date-order, or store it with --text`,
    )
  })
}

function withLine(cause: unknown, rows: readonly CsvRow[], name: string): unknown {
  if (!(cause instanceof QuorumliteError) || cause.details.rowIndex === undefined) return cause
  const { rowIndex, ...details } = cause.details
  const message = `line ${rows[rowIndex]!.line} of ${name}: ${cause.message}`
  return new QuorumliteError(cause.code, message, { cause, details, hint: 'Nothing was loaded.' })
}
