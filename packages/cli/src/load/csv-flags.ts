// The flags for CSV files, which `load` and the shell's `.import` share.

import { Option } from '@commander-js/extra-typings'
import type { CsvFormatOptions, LoadCsvResult } from '@quorumlite/load/csv'
import { usage } from '../command-types.ts'
import { commaSeparated, integer, repeatable } from '../option-parsers.ts'
import { counted, printable } from '../output.ts'

function csvFlags(): Option[] {
  return [
    new Option('--separator <TEXT>', "field separator, or 'tab' (default: found in the file)"),
    new Option('--quotes <KIND>', 'with none, a quote is an ordinary character').choices([
      'double',
      'none',
    ]),
    new Option('--header-line <N>', 'line with the column names').argParser(integer(1)),
    new Option(
      '--columns <NAMES>',
      'comma-separated column names, if there is no header',
    ).argParser(commaSeparated),
    new Option('--skip-line <N>', 'skip a row that is not data; repeatable').argParser(lines),
    new Option('--keep-line <N>', 'load a row that looks like totals; repeatable').argParser(lines),
    new Option('--skip-column <COLUMN>', 'do not load a column; repeatable').argParser(repeatable),
    new Option('--decimal <MARK>', 'decimal mark in numbers such as 1.234').choices([
      'point',
      'comma',
    ]),
    new Option('--date-order <ORDER>', 'order in dates such as 05/01/2027').choices([
      'dmy',
      'mdy',
      'ymd',
    ]),
    new Option('--text <COLUMN>', 'store a column as it is written; repeatable').argParser(
      repeatable,
    ),
    new Option(
      '--type <COLUMN=TYPE>',
      "a column's type, such as real, decimal(12,2) or timestamptz; repeatable",
    ).argParser(types),
    new Option('--null <TEXT>', 'text that stands for NULL; repeatable').argParser(repeatable),
    new Option('--apostrophes <ACTION>', "what to do with the apostrophe in '=1+1").choices([
      'remove',
      'keep',
    ]),
    new Option('--short-rows', 'accept rows with fewer fields than the header'),
    new Option('--exact', 'give each field its own type, and keep empty rows'),
    new Option('--no-exact', 'read ordinary CSV, even if it looks like the exact format'),
  ] as Option[]
}

function lines(text: string, earlier: number[] = []): number[] {
  return [...earlier, integer(1)(text)]
}

function types(text: string, earlier: Record<string, string> = {}): Record<string, string> {
  const [, column, type] = /^(.+)=([^=]+)$/s.exec(text) ?? []
  if (!column || !type) throw usage('It must be COLUMN=TYPE, such as total=real.')
  return { ...earlier, [column]: type }
}

export const ENCODING_HELP =
  'encoding of a text file without a byte order mark, such as windows-1252 (default: utf-8)'

export function addCsvFlags(command: { addOption(option: Option): unknown }): void {
  for (const flag of csvFlags()) command.addOption(flag)
}

/** Picks the CSV options that were given from the parsed flags of a command. */
export function csvOptionsOf(flags: object): CsvFormatOptions {
  const names = new Set(csvFlags().map((flag) => flag.attributeName()))
  const given = Object.entries(flags).filter(([name]) => names.has(name))
  // Some options of repeatable flags are plural.
  return Object.fromEntries(
    given.map(([name, value]) => [name.replace(/^(skip|keep|type).*/, '$&s'), value]),
  )
}

export function describeCsvResult(result: LoadCsvResult): string[] {
  const { table, created, rows, columns, skippedLines, emptyRows } = result
  const definitions = columns.map(({ name, type }) => `${name} ${type}`.trim()).join(', ')
  const skipped = [
    skippedLines > 0 && `${counted(skippedLines, 'line')} above the header`,
    emptyRows > 0 && counted(emptyRows, 'empty row'),
  ].filter(Boolean)
  if (result.questions) {
    const widthOf = (texts: string[]): number => Math.max(...texts.map(({ length }) => length))
    const nameWidth = widthOf(columns.map(({ name }) => name))
    const typeWidth = widthOf(columns.map(({ type }) => type))
    const described = columns.map(({ name, type, samples = [] }) => {
      const values = samples.map(({ text, stored }) =>
        [text, `'${text.replaceAll("'", "''")}'`].includes(stored) ? stored : `${text} → ${stored}`,
      )
      return `  ${name.padEnd(nameWidth)}  ${type.padEnd(typeWidth)}  ${values.join(' | ')}`.trimEnd()
    })
    const condition = result.questions.length > 0 ? 'with the first answer to each question, ' : ''
    return [
      `${condition}would ${created ? `create table ${table} with` : `append to ${table}`} ${counted(rows, 'row')}`,
      ...described,
      ...(skipped.length > 0 ? [`would skip ${skipped.join(' and ')}`] : []),
    ].map(printable)
  }
  return [
    ...(created ? [`created table ${table} (${definitions})`] : []),
    `inserted ${counted(rows, 'row')} into ${table}`,
    ...(skipped.length > 0 ? [`skipped ${skipped.join(' and ')}`] : []),
  ].map(printable)
}
