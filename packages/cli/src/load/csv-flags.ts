// The flags for CSV files, which `load` and the shell's `.import` share.

import { Option } from '@commander-js/extra-typings'
import type { CsvFormatOptions, LoadCsvResult } from '@quorumlite/load/csv'
import { commaSeparated, integer, repeatable } from '../option-parsers.ts'
import { counted, printable } from '../output.ts'

function csvFlags(): Option[] {
  return [
    new Option('--separator <TEXT>', "field separator, or 'tab' (default: found in the file)"),
    new Option('--header-line <N>', 'line with the column names').argParser(integer(1)),
    new Option(
      '--columns <NAMES>',
      'comma-separated column names, if there is no header',
    ).argParser(commaSeparated),
    new Option('--skip-line <N>', 'skip a row that is not data; repeatable').argParser(
      (text, earlier?: number[]) => [...(earlier ?? []), integer(1)(text)],
    ),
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
    new Option('--null <TEXT>', 'text that stands for NULL'),
    new Option('--apostrophes <ACTION>', "what to do with the apostrophe in '=1+1").choices([
      'remove',
      'keep',
    ]),
    new Option('--short-rows', 'accept rows with fewer fields than the header'),
    new Option('--exact', 'give each field its own type, and keep empty rows'),
  ] as Option[]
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
  // The options for `--skip-line` and `--skip-column` are plural.
  return Object.fromEntries(given.map(([name, value]) => [name.replace(/^skip.*/, '$&s'), value]))
}

export function describeCsvResult(result: LoadCsvResult): string[] {
  const { table, created, rows, columns, skippedLines, emptyRows } = result
  const definitions = columns.map(({ name, type }) => `${name} ${type}`.trim()).join(', ')
  const skipped = [
    skippedLines > 0 && `${counted(skippedLines, 'line')} above the header`,
    emptyRows > 0 && counted(emptyRows, 'empty row'),
  ].filter(Boolean)
  return [
    ...(created ? [`created table ${table} (${definitions})`] : []),
    `inserted ${counted(rows, 'row')} into ${table}`,
    ...(skipped.length > 0 ? [`skipped ${skipped.join(' and ')}`] : []),
  ].map(printable)
}
