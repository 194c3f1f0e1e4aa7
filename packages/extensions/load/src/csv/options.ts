import type { OperationOptions } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

export type DateOrder = 'dmy' | 'mdy' | 'ymd'

/** How to read a CSV file. An option is needed only if the file itself does not settle it. */
export interface CsvFormatOptions {
  /** The encoding of a file without a byte order mark, such as `windows-1252`. Default: `utf-8`. */
  readonly encoding?: string | undefined
  /** The text between fields, or `tab`. Default: a comma, semicolon, tab or `|`, as in the file. */
  readonly separator?: string | undefined
  /** The line with the column names, counted from 1. Earlier lines are skipped. */
  readonly headerLine?: number | undefined
  /** The column names for a file without a header. With `headerLine`, they replace the header. */
  readonly columns?: readonly string[] | undefined
  /** The lines of rows that are not data, such as units or totals. */
  readonly skipLines?: readonly number[] | undefined
  /** Columns of the file that are not loaded. */
  readonly skipColumns?: readonly string[] | undefined
  /** The decimal mark of numbers such as `1.234`. */
  readonly decimal?: 'point' | 'comma' | undefined
  /** The order of day, month and year in dates such as `05/01/2027`. */
  readonly dateOrder?: DateOrder | undefined
  /** Columns whose values are stored as they are written, never as numbers or dates. */
  readonly text?: readonly string[] | undefined
  /** An unquoted field with this text is NULL. */
  readonly null?: string | undefined
  /** What to do with apostrophes that protect values from a spreadsheet, as in `'=1+1`. */
  readonly apostrophes?: 'remove' | 'keep' | undefined
  /** Accepts rows with fewer fields than the header. The missing fields are empty. */
  readonly shortRows?: boolean | undefined
  /**
   * Reads the output of `--mode csv-exact`: each field has its own type, and empty rows are kept.
   */
  readonly exact?: boolean | undefined
}

/** Options for `loadCsv`. `timeoutMs` limits the transaction, and defaults to the maximum. */
export interface LoadCsvOptions extends CsvFormatOptions, OperationOptions {
  /** The table to append to. It is created if it does not exist. */
  readonly table: string
  /** Called as the file is read, which may happen more than once. */
  readonly onProgress?: (progress: CsvProgress) => void
  /**
   * Called after the check of the file, if the database does not exist.
   *
   * @internal
   */
  readonly createDatabase?: () => Promise<unknown>
}

export interface CsvProgress {
  readonly phase: 'check' | 'insert'
  readonly bytes: number
  readonly bytesTotal: number
}

export interface LoadCsvResult {
  readonly table: string
  /** Whether the table was created. */
  readonly created: boolean
  /** The number of rows that were inserted. */
  readonly rows: number
  /** The columns that were filled, with their declared types. */
  readonly columns: readonly { readonly name: string; readonly type: string }[]
  /** The number of lines above the header. */
  readonly skippedLines: number
  /** The number of empty rows that were skipped. */
  readonly emptyRows: number
}

/** Creates the error for a line of the file. */
export type Refuse = (line: number, problem: string) => QuorumliteError

export function refusalsOf(name: string): Refuse {
  const hint =
    'Nothing was loaded. The shell has the same flags, and loadCsv() and the console have an option for each.'
  return (line, problem) =>
    new QuorumliteError('INVALID_ARGUMENT', `line ${line} of ${name}: ${problem}`, { hint })
}

/** Quotes text of the file for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)
}
