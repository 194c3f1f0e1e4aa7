// The conversion of a column depends on all its fields. A small file is checked first, and then
// inserted. A large one is inserted while it is checked, with the plan that fits its beginning. If
// the rest calls for another plan, that is rolled back, and the file is read again.

import type { Database, Transaction } from '@quorumlite/client'
import { checkOptions, QuorumliteError, rule } from '@quorumlite/wire'
import { decodeText } from '../input/decode-text.ts'
import { type CsvFile, CsvLoad, Misprediction } from './csv-load.ts'
import { findLayout, type Sample } from './find-layout.ts'
import { type LoadCsvOptions, type LoadCsvResult, refusalsOf } from './options.ts'
import type { Plan } from './plan-columns.ts'
import { Survey } from './survey.ts'
import { readColumns } from './target-table.ts'

const SAMPLE_CHARS = 64 * 1024
/** A larger file is inserted with the plan for this many rows. */
const PREDICTING_ROWS = 10_000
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
  const load = new CsvLoad(file, layout, existing ?? [], options)
  let { survey, isComplete } = await load.survey(PREDICTING_ROWS)
  let isMissing = existing === undefined
  const write = async (plan: Plan, checking?: () => Survey): Promise<number> => {
    if (isMissing) await createDatabase!()
    isMissing = false
    const work = (tx: Transaction): Promise<number> =>
      checking ? load.insertPredicted(tx, plan, checking()) : load.insert(tx, plan)
    return db.transaction(work, { long: true, retries: 2, timeoutMs, ...(signal && { signal }) })
  }
  let rows: number | undefined
  const predicted = isComplete ? undefined : load.tryPlan(survey)
  if (predicted) {
    const checking = (): Survey => (survey = new Survey(layout, options, refuse))
    rows = await write(predicted, checking).catch((error: unknown) => {
      if (!(error instanceof Misprediction)) throw error
      isComplete = error.isSurveyComplete
      return undefined
    })
  }
  if (rows === undefined && !isComplete) ({ survey } = await load.survey(Infinity))
  const plan = load.plan(survey)
  rows ??= await write(plan)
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
