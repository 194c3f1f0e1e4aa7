// Finds the plan for a file, and every question that it raises. An answer can raise further
// questions, so the file is examined again with the suggested answers until none is left.

import { isUint8Array } from 'node:util/types'
import type { SqlParameter } from '@quorumlite/wire'
import { InvalidText } from '../input/decode-text.ts'
import { type Example, toExample } from './column-survey.ts'
import { Misfit } from './converters.ts'
import { type CsvFile, readRows, readSample } from './csv-file.ts'
import { findLayout, type Layout } from './find-layout.ts'
import type { CsvColumn, CsvQuestion, LoadCsvOptions } from './options.ts'
import { type ColumnPlan, matchFields, planColumns, typeName } from './plan-columns.ts'
import {
  answer,
  ask,
  CsvRefusal,
  LISTED_MAX,
  namedLines,
  shown,
  withSuggestions,
} from './questions.ts'
import { askAboutEdges, askAboutShape } from './row-questions.ts'
import { isEmptyRow } from './row-reader.ts'
import { Survey } from './survey.ts'
import { howToRetype, type TableColumn } from './target-table.ts'

export interface Plan {
  readonly layout: Layout
  readonly survey: Survey
  readonly columns: readonly ColumnPlan[]
  /** For each column, if the values were tried. */
  readonly samples?: readonly NonNullable<CsvColumn['samples']>[]
}

export interface Examination {
  /** It assumes the suggested answers, and is absent if they do not lead to one. */
  readonly plan?: Plan | undefined
  readonly questions: readonly CsvQuestion[]
}

const ROUNDS_MAX = 10
const SAMPLES_MAX = 3

/** @param triesValues also converts every field, which a load otherwise leaves to its inserts */
export async function examineFile(
  file: CsvFile,
  existing: readonly TableColumn[],
  given: LoadCsvOptions,
  triesValues: boolean,
): Promise<Examination> {
  const asked = new Map<string, CsvQuestion>()
  let [options, plan] = [given, undefined as Plan | undefined]
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const found = await examineOnce(file, existing, options, triesValues || round > 0).catch(
      toExamination,
    )
    const questions = found.questions.filter((it) => !asked.has(JSON.stringify(it)))
    for (const question of questions) asked.set(JSON.stringify(question), question)
    plan = found.plan
    // Nothing is read in an encoding that the user has not named.
    if (!questions.some(({ answers }) => answers[0] && !answers[0].options.encoding)) break
    options = withSuggestions(options, questions)
  }
  return { plan, questions: [...asked.values()] }
}

/** Stops at the first stage that has questions, because their answers change the later stages. */
async function examineOnce(
  file: CsvFile,
  existing: readonly TableColumn[],
  options: LoadCsvOptions,
  triesValues: boolean,
): Promise<Examination> {
  const layout = findLayout(await readSample(file, options), existing, options)
  if ('problem' in layout) return { questions: [layout] }
  const survey = new Survey(layout, options)
  const isRead = (index: number): boolean => !survey.columns[index]?.isText
  for await (const rows of readRows(file, layout, 'check', options, isRead))
    for (const row of rows) survey.add(row)
  const shapes = askAboutShape(survey, layout, options)
  if (shapes.length > 0) return { questions: shapes }
  const { fields, questions: unmatched } = matchFields(layout, survey, existing, options)
  const edges = [...unmatched, ...askAboutEdges(survey, fields, options)]
  if (edges.length > 0) return { questions: edges }
  const { columns, questions } = planColumns(fields, layout, survey, options)
  const plan = { layout, survey, columns }
  const isFinal = questions.every(({ answers }) => answers.length === 0)
  if (!isFinal || (!triesValues && questions.length === 0)) return { plan, questions }
  const tried = await tryValues(file, plan, options)
  return { plan: tried.plan, questions: [...questions, ...tried.questions] }
}

function toExamination(error: unknown): Examination {
  if (error instanceof CsvRefusal) return { questions: error.questions }
  if (!(error instanceof InvalidText)) throw error
  const problem = `the text is not valid ${error.encoding}, so name its encoding`
  const western = answer(
    { encoding: 'windows-1252' },
    'read a file from Excel in Western Europe or the Americas',
  )
  return { questions: [ask(error.line, problem, western)] }
}

/** Converts every field, to find the samples and the fields that do not fit. */
async function tryValues(file: CsvFile, plan: Plan, options: LoadCsvOptions): Promise<Examination> {
  const trials = plan.columns.map((column) => ({
    column,
    samples: [] as { text: string; stored: string }[],
    misfits: [] as (Example & { misfit: Misfit })[],
    texts: new Set<string>(),
    count: 0,
  }))
  for await (const rows of readRows(file, plan.layout, 'check', options)) {
    for (const { cells, quoted, line } of rows.filter((row) => !isEmptyRow(row))) {
      for (const trial of trials) {
        const { column, samples, misfits, texts } = trial
        const cell = cells[column.index]
        if (cell === undefined) break
        const value = column.convert(cell, quoted?.[column.index] === true)
        if (value instanceof Misfit) {
          if (trial.count++ < LISTED_MAX) misfits.push({ ...toExample(cell, line), misfit: value })
          if (texts.size <= LISTED_MAX) texts.add(toExample(cell.trim(), line).text)
        } else if (samples.length < SAMPLES_MAX && cell !== '')
          samples.push({ text: toExample(cell, line).text, stored: toLiteral(value) })
      }
    }
  }
  const questions = trials.flatMap(({ column, misfits, texts, count }) => {
    if (!misfits[0]) return []
    const { name, declared, target, isText } = column
    const { line, text, misfit } = misfits[0]
    const lines =
      count > 1
        ? ` (such fields are in ${namedLines(
            misfits.map((it) => it.line),
            count,
          )})`
        : ''
    const advice =
      target && misfit.remedy ? `. To load it, ${howToRetype(target, misfit.remedy)}` : ''
    const areWords = misfits.every(
      (it) => !it.misfit.remedy && (!/\d/.test(it.text) || it.text[0] === '#'),
    )
    return ask(
      line,
      `${shown(text)} in the ${typeName(declared)} column ${shown(name)} ${misfit.problem}${lines}${advice}`,
      areWords && texts.size <= LISTED_MAX && answer({ null: [...texts] }, 'store NULL instead'),
      areWords && !isText && !declared.columnType && answer({ text: [name] }, 'keep the text'),
    )
  })
  return { plan: { ...plan, samples: trials.map(({ samples }) => samples) }, questions }
}

function toLiteral(value: SqlParameter): string {
  if (isUint8Array(value)) return `x'${Buffer.from(value.subarray(0, 32)).toString('hex')}'`
  if (typeof value !== 'string') return value === null ? 'NULL' : `${value.valueOf() as number}`
  const { text } = toExample(value, 0)
  return `'${text.replaceAll("'", "''")}${text.length < value.length ? '…' : ''}'`
}
