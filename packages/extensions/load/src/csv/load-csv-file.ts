// The conversion of a column depends on all its fields, so a file is read twice: once to examine it,
// without a lock, and once to insert its rows.

import type { Database } from '@quorumlite/client'
import { checkOptions, QuorumliteError, quoteName, rule } from '@quorumlite/wire'
import type { CsvFile } from './csv-file.ts'
import { examineFile } from './examine-file.ts'
import { insertRows, MisfitFound } from './insert-rows.ts'
import type { LoadCsvOptions, LoadCsvResult } from './options.ts'
import { typeName } from './plan-columns.ts'
import { CsvRefusal, shown } from './questions.ts'
import { parseType, readColumns } from './target-table.ts'

const RULES = rule.object<LoadCsvOptions>({
  table: rule.required(rule.text),
  encoding: rule.text,
  separator: rule.text,
  quotes: rule.oneOf('double', 'none'),
  headerLine: rule.integer(1, 1_000_000),
  columns: rule.array(rule.text),
  skipLines: rule.array(rule.integer(1)),
  keepLines: rule.array(rule.integer(1)),
  skipColumns: rule.array(rule.text),
  decimal: rule.oneOf('point', 'comma'),
  dateOrder: rule.oneOf('dmy', 'mdy', 'ymd'),
  text: rule.array(rule.text),
  types: { ...rule.anyObject, isRequired: false },
  null: rule.where('a string, or an array of strings', (value) =>
    [value].flat().every(rule.text.accepts),
  ),
  apostrophes: rule.oneOf('remove', 'keep'),
  shortRows: rule.boolean,
  exact: rule.boolean,
  mustCreate: rule.boolean,
  dryRun: rule.boolean,
  onProgress: rule.callback,
  createDatabase: rule.internal(rule.callback),
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/** @throws OptionError */
export function checkCsvOptions(options: LoadCsvOptions): void {
  checkOptions(options, RULES)
  const { table, separator = ',', types = {} } = options
  const refuse = (message: string): never => {
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  if (!table) refuse('the name of a table is required')
  if (/^$|["\r\n]/.test(separator)) refuse('the separator cannot be a quote or a line break')
  for (const [name, type] of Object.entries(types)) {
    if (typeof type === 'string' && parseType(type)) continue
    refuse(
      `the type of column ${shown(name)} must be text, integer, real, boolean, blob, datetime, date, time, timestamp, timestamptz, decimal, or such as decimal(12,2)`,
    )
  }
}

/** As `loadCsv`, for options that are checked already. */
export async function loadCsvFile(
  db: Database,
  file: CsvFile,
  options: LoadCsvOptions,
): Promise<LoadCsvResult> {
  const { table, dryRun = false, createDatabase, signal, timeoutMs = Infinity } = options
  const found = await readColumns(db, table, signal && { signal }).catch((error: unknown) => {
    const isMissing = error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND'
    if (!isMissing || !createDatabase) throw error
  })
  const existing = found ?? []
  if (options.mustCreate && existing.length > 0) {
    const message = `table ${quoteName(table)} already exists`
    throw new QuorumliteError('SQL_ERROR', message, { hint: 'Nothing was loaded.' })
  }
  const { plan, questions } = await examineFile(file, existing, options, dryRun)
  const result = {
    table,
    created: existing.length === 0,
    rows: plan?.survey.rows ?? 0,
    columns: (plan?.columns ?? []).map(({ name, target, declared }, i) => ({
      name: target?.name ?? name,
      type: typeName(target ?? declared),
      ...(dryRun && { samples: plan?.samples?.[i] ?? [] }),
    })),
    skippedLines: (plan?.layout.dialect.firstLine ?? 1) - 1,
    emptyRows: plan?.survey.emptyRows ?? 0,
  }
  if (dryRun) return { ...result, questions }
  if (!plan || questions.length > 0) throw new CsvRefusal(file.name, questions)
  if (!found) await createDatabase!()
  try {
    const rows = await db.transaction((tx) => insertRows(tx, file, plan, existing, options), {
      long: true,
      retries: 2,
      timeoutMs,
      ...(signal && { signal }),
    })
    return { ...result, rows }
  } catch (error) {
    if (!(error instanceof MisfitFound)) throw error
    throw new CsvRefusal(file.name, (await examineFile(file, existing, options, true)).questions)
  }
}
