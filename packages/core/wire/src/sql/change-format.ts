// What the writer stores for the change feed, and its readers decode: see "Change feed" in
// docs/internals/formats.md.

import type * as pb from '../../generated/messages.js'
import { printColumnType, readColumnTypes } from '../browser/column-types.ts'
import { tokenize } from '../browser/tokenizer.ts'
import type { SqlValue } from './sql-value.ts'
import { integer } from '../options/option-rules.ts'
import { foldName } from '../browser/quoting.ts'

export type { CaptureSettings, StoreCursorRequest } from '../../generated/messages.js'

/** The table that stores the captured changes. It exists exactly while capture is on. */
export const CHANGES_TABLE = 'sqlite_quorumlite_changes'
/** The table that stores texts by name: the settings of the feed, and the stored cursors. */
export const CAPTURE_STATE_TABLE = 'sqlite_quorumlite_state'
export const CAPTURE_SETTINGS_NAME = 'settings'
export const STORED_CURSOR_PREFIX = 'cursor:'

/** The smallest `bytesMax` and `keepBytes`. */
export const CAPTURE_BYTES_MIN = 1024
/** The largest `bytesMax`: the changes of a commit are in memory until it ends. */
export const CAPTURE_BYTES_MAX: number = 256 * 1024 * 1024

/**
 * A record begins with a u32 of its kind + 8 * the length of its payload, and a u32 with the number
 * of a table.
 */
export const CHANGE_HEADER_BYTES = 8
export const ChangeKind = {
  insert: 1,
  update: 2,
  delete: 3,
  reload: 4,
  schema: 5,
  table: 6,
} as const
/**
 * The types of the values in a record. `same` marks a new value of an update that equals the old
 * value before it.
 */
export const ChangeValueType = {
  null: 0,
  int32: 1,
  int64: 2,
  double: 3,
  text: 4,
  blob: 5,
  same: 6,
} as const

/** The payload of a record `table`, as JSON. */
export interface StoredTable {
  readonly name: string
  readonly columns: readonly (readonly [
    name: string,
    type: string,
    generated?: 'virtual' | 'stored',
  ])[]
  /** The indexes of the columns of the primary key. */
  readonly key: readonly number[]
  /**
   * Where the rowid is. `none`: the table has none. `key`: the primary key is the rowid. `own`:
   * records have the rowid before their columns.
   */
  readonly rowid: 'none' | 'key' | 'own'
  /** Set if the table has a unique index besides its primary key. */
  readonly unique?: true
  /** Set if the PRIMARY KEY clause has a COLLATE. Releases before 0.9 never set it. */
  readonly keyCollation?: true
  /** The names and types of the columns that have a column type. Releases before 0.9 never set it. */
  readonly types?: readonly (readonly [column: string, type: string])[]
}

/** The payload of a record `schema`, as JSON. */
export interface StoredSchemaChange {
  readonly sql: string
  readonly tables: readonly {
    readonly before: StoredTable | null
    readonly after: StoredTable | null
    /**
     * After ADD COLUMN, the value that existing rows have in the new column. Numbers are written in
     * decimal, texts and blobs in hexadecimal.
     */
    readonly addedValue?: readonly [type: string, value: string]
  }[]
}

type Rows = readonly (readonly SqlValue[])[]

/**
 * Builds the description of a table from its CREATE TABLE statement, and the rows of
 * `PRAGMA table_xinfo` and `PRAGMA index_list`.
 */
export function toStoredTable(
  name: string,
  sql: string,
  isWithoutRowid: boolean,
  columns: Rows,
  indexes: Rows,
): StoredTable {
  const key = columns
    .filter((column) => column[5] !== 0)
    .sort((a, b) => Number(a[5]) - Number(b[5]))
    .map((column) => Number(column[0]))
  const isKeyRowid = key.length > 0 && !indexes.some((index) => index[3] === 'pk')
  const types = [...readColumnTypes(sql)].map(([it, type]) => [it, printColumnType(type)] as const)
  return {
    name,
    columns: columns.map(([, column, type, , , , hidden]) =>
      hidden === 0
        ? [String(column), String(type)]
        : [String(column), String(type), hidden === 2 ? 'virtual' : 'stored'],
    ),
    key,
    rowid: isWithoutRowid ? 'none' : isKeyRowid ? 'key' : 'own',
    ...(indexes.some((index) => index[2] === 1 && index[3] !== 'pk') && { unique: true }),
    ...(!isKeyRowid && hasKeyCollation(sql) && { keyCollation: true }),
    ...(types.length > 0 && { types }),
  }
}

/** Only `PRIMARY KEY (a COLLATE b)` can give a key another collation than its column has. */
function hasKeyCollation(sql: string): boolean {
  if (!/collate/i.test(sql)) return false
  const words = [...tokenize(sql)]
    .filter(({ kind }) => kind !== 'blank')
    .map(({ text }) => text.toLowerCase())
  // PRIMARY is a reserved word, and a table has only one key.
  const start = words.indexOf('primary') + 2
  if (start === 1 || words[start] !== '(') return false
  let depth = 0
  for (const word of words.slice(start)) {
    if (word === 'collate') return true
    depth += Number(word === '(') - Number(word === ')')
    if (depth === 0) break
  }
  return false
}

export function isCaptureSettings(value: unknown): value is pb.CaptureSettings {
  const { tables, keepMs, keepBytes, bytesMax } = Object(value) as Record<string, unknown>
  return (
    Array.isArray(tables) &&
    tables.every((name) => typeof name === 'string') &&
    integer(1).accepts(keepMs) &&
    integer(CAPTURE_BYTES_MIN).accepts(keepBytes) &&
    integer(CAPTURE_BYTES_MIN, CAPTURE_BYTES_MAX).accepts(bytesMax)
  )
}

/**
 * Returns a function that tells whether these settings capture a given ordinary table of the main
 * schema.
 */
export function capturedBy({ tables }: pb.CaptureSettings): (table: string) => boolean {
  const listed = new Set(tables.map(foldName))
  return (table) => (listed.size > 0 ? listed.has(foldName(table)) : !/^sqlite_/i.test(table))
}
