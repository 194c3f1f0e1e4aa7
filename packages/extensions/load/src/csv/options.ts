import type { OperationOptions } from '@quorumlite/client'

export type DecimalMark = 'point' | 'comma'
export type DateOrder = 'dmy' | 'mdy' | 'ymd'

/** How to read a CSV file. An option is needed only if the file itself does not settle it. */
export interface CsvFormatOptions {
  /** The encoding of a file without a byte order mark, such as `windows-1252`. Default: `utf-8`. */
  readonly encoding?: string | undefined
  /** The text between fields, or `tab`. Default: a comma, semicolon, tab or `|`, as in the file. */
  readonly separator?: string | undefined
  /** With `none`, a double quote is an ordinary character. */
  readonly quotes?: 'double' | 'none' | undefined
  /** The line with the column names, counted from 1. Earlier lines are skipped. */
  readonly headerLine?: number | undefined
  /** The column names for a file without a header. With `headerLine`, they replace the header. */
  readonly columns?: readonly string[] | undefined
  /** The lines of rows that are not data, such as units or totals. */
  readonly skipLines?: readonly number[] | undefined
  /** The lines of rows that are data, although they look like totals or like the header. */
  readonly keepLines?: readonly number[] | undefined
  /** Columns of the file that are not loaded. */
  readonly skipColumns?: readonly string[] | undefined
  /** The decimal mark of numbers such as `1.234`. */
  readonly decimal?: DecimalMark | undefined
  /** The order of day, month and year in dates such as `05/01/2027`. */
  readonly dateOrder?: DateOrder | undefined
  /** Columns whose values are stored as they are written, never as numbers or dates. */
  readonly text?: readonly string[] | undefined
  /**
   * The types of columns, by name: `text`, `integer`, `real`, `datetime`, `blob`, or a type of
   * docs/reference/column-types.md, such as `decimal(12,2)` or `timestamptz`.
   */
  readonly types?: Readonly<Record<string, string>> | undefined
  /** A field with such a text is NULL. In a column of text, it must not be in quotes. */
  readonly null?: string | readonly string[] | undefined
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
  /** Refuses the file if the table exists. */
  readonly mustCreate?: boolean | undefined
  /** Checks the file and loads nothing. The result has samples, and open questions are not thrown. */
  readonly dryRun?: boolean | undefined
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
  readonly columns: readonly CsvColumn[]
  /** The number of lines above the header. */
  readonly skippedLines: number
  /** The number of empty rows that were skipped. */
  readonly emptyRows: number
  /** Only in a dry run. The other fields assume the first answer to each question. */
  readonly questions?: readonly CsvQuestion[]
}

export interface CsvColumn {
  readonly name: string
  readonly type: string
  /** Only in a dry run: the first values, as they are written and as SQL literals. */
  readonly samples?: readonly { readonly text: string; readonly stored: string }[]
}

/** Something that prevents a load. Without answers, the file or the table has to be changed. */
export interface CsvQuestion {
  readonly line: number
  readonly problem: string
  /** The most likely answer is first. */
  readonly answers: readonly CsvAnswer[]
}

export interface CsvAnswer {
  /** Lists and `types` add to the options that were given. */
  readonly options: CsvFormatOptions
  /** What the options do, such as `keep the text`. */
  readonly effect: string
}
