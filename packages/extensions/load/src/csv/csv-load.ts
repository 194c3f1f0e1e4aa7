import type { Transaction } from '@quorumlite/client'
import {
  QuorumliteError,
  quoteName,
  SELF_REFERENCES_SQL,
  type SqlParameter,
} from '@quorumlite/wire'
import { type Chunks, decodeText } from '../input/decode-text.ts'
import { interrupted } from '../input/open-input.ts'
import type { Layout } from './find-layout.ts'
import { type CsvProgress, type LoadCsvOptions, type Refuse, refusalsOf, shown } from './options.ts'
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

/** A request has the rows of this many chunks of the file. */
const CHUNKS_PER_REQUEST = 5

/** Rolls back the rows that were inserted with a plan that does not fit the whole file. */
export class Misprediction extends Error {
  readonly isSurveyComplete: boolean

  constructor(isSurveyComplete: boolean) {
    super('the file needs another plan')
    this.isSurveyComplete = isSurveyComplete
  }
}

/** The passes over one file. */
export class CsvLoad {
  readonly #file: CsvFile
  readonly #layout: Layout
  readonly #existing: readonly TableColumn[]
  readonly #options: LoadCsvOptions
  readonly #refuse: Refuse

  constructor(
    file: CsvFile,
    layout: Layout,
    existing: readonly TableColumn[],
    options: LoadCsvOptions,
  ) {
    this.#file = file
    this.#layout = layout
    this.#existing = existing
    this.#options = options
    this.#refuse = refusalsOf(file.name)
  }

  async survey(rowsMax: number): Promise<{ survey: Survey; isComplete: boolean }> {
    const survey = new Survey(this.#layout, this.#options, this.#refuse)
    let count = 0
    for await (const rows of readRows(this.#file, this.#layout, 'check', this.#options)) {
      if (count > rowsMax) return { survey, isComplete: false }
      for (const row of rows) survey.add(row)
      count += rows.length
    }
    return { survey, isComplete: true }
  }

  plan(survey: Survey): Plan {
    return planColumns(this.#layout, survey, this.#existing, this.#options, this.#refuse)
  }

  /** Returns undefined if the rows so far are refused. Later rows may settle an ambiguity. */
  tryPlan(survey: Survey): Plan | undefined {
    try {
      return this.plan(survey)
    } catch (error) {
      if (error instanceof QuorumliteError) return undefined
      throw error
    }
  }

  /** Inserts the rows while it adds them to `survey`. @throws Misprediction */
  async insertPredicted(tx: Transaction, plan: Plan, survey: Survey): Promise<number> {
    const count = await this.insert(tx, plan, survey).catch((error: unknown) => {
      // A field that the plan does not expect may fail to convert, or violate a constraint.
      const mayBeOfPlan =
        !(error instanceof QuorumliteError) ||
        /^(INVALID_ARGUMENT|CONSTRAINT|SQL_ERROR)/.test(error.code)
      throw mayBeOfPlan ? new Misprediction(false) : error
    })
    if (JSON.stringify(this.plan(survey)) !== JSON.stringify(plan)) throw new Misprediction(true)
    return count
  }

  async insert(tx: Transaction, plan: Plan, survey?: Survey): Promise<number> {
    const options = this.#options
    const { columns, keepsEmptyRows } = plan
    await prepareTable(tx, options.table, this.#existing, plan)
    const names = columns.map(({ name }) => quoteName(name))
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
        (error: unknown) => Promise.reject(withLine(error, lines, this.#file.name)),
      )
      // A send's error is thrown where `sending` is awaited, unless another error has ended the load.
      sending.catch(() => undefined)
    }
    for await (const rows of readRows(this.#file, this.#layout, 'insert', options)) {
      for (const row of rows) {
        survey?.add(row)
        if (!keepsEmptyRows && isEmptyRow(row)) continue
        batch.values.push(toValues(row, columns, options.null, this.#refuse))
        batch.lines.push(row.line)
      }
      if (++batch.chunks >= CHUNKS_PER_REQUEST) await send()
    }
    await send()
    await sending
    return count
  }
}

/** Empties the array, so that the garbage collector does not copy rows that have been sent. */
function drain<T>(rows: T[]): Iterable<T> {
  return { [Symbol.iterator]: () => rows.splice(0).values() }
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
  if ((await tx.query(SELF_REFERENCES_SQL, [table])).length === 0) return
  await tx.execute('PRAGMA defer_foreign_keys = ON').catch((error: unknown) => {
    // Table grants do not allow deferring, so each row is then checked when it is inserted.
    if (!(error instanceof QuorumliteError) || error.code !== 'PERMISSION_DENIED') throw error
  })
}

function toValues(
  { cells, quoted, line }: CsvRow,
  columns: Plan['columns'],
  nullText: string | undefined,
  refuse: Refuse,
): SqlParameter[] {
  return columns.map(({ index, name, type, convert, remedy }) => {
    const text = cells[index] ?? ''
    const isQuoted = quoted?.[index] === true
    const value = !isQuoted && text === nullText ? null : convert(text, isQuoted)
    if (value !== undefined) return value
    throw refuse(line, `${shown(text)} does not fit the ${type} column ${shown(name)}: ${remedy}`)
  })
}

function withLine(cause: unknown, lines: readonly number[], name: string): unknown {
  if (!(cause instanceof QuorumliteError) || cause.details.rowIndex === undefined) return cause
  const { rowIndex, ...details } = cause.details
  const message = `line ${lines[rowIndex]} of ${name}: ${cause.message}`
  return new QuorumliteError(cause.code, message, { cause, details, hint: 'Nothing was loaded.' })
}
