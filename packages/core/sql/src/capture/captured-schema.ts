// Describes the tables of a database for the change feed. SQLite has no hook for changes of the
// schema, so the feed finds them by comparing the descriptions before and after a statement.

import type { CapturedColumn, SqlValue } from '@quorumlite/sqlite'
import {
  capturedBy,
  type CaptureSettings,
  firstWord,
  foldName,
  QuorumliteError,
  quoteName,
  storedDefinition,
  type StoredSchemaChange,
  type StoredTable,
  toStoredTable,
} from '@quorumlite/wire'
import type { OwnStatements } from './own-statements.ts'

export interface CapturedTable {
  /** The name of the table in lower case. */
  readonly id: string
  readonly stored: StoredTable
  /** `stored` as JSON. */
  readonly json: Uint8Array
  readonly columns: readonly CapturedColumn[]
  readonly hasIndex: boolean
  /**
   * The name by which SQL can read the table's rowid. Undefined if columns have taken all of
   * `rowid`, `_rowid_` and `oid`.
   */
  readonly rowidName: string | undefined
}

interface OrdinaryTable {
  readonly name: string
  readonly rootPage: unknown
  /**
   * The CREATE statements from sqlite_schema: first that of the table, then those of its indexes
   * and triggers.
   */
  readonly texts: readonly string[]
  /** `texts` as one string, for comparisons. */
  readonly sql: string
  readonly captured: CapturedTable | undefined
}

/** A table, view or virtual table, with its indexes and triggers. */
interface SchemaObject {
  readonly rootPage: unknown
  readonly texts: readonly string[]
}

/** How one statement has changed the ordinary tables. */
export interface SchemaDifference {
  readonly pairs: readonly Pair[]
  /** Whether any CREATE statement differs, including those of views and virtual tables. */
  readonly changesSql: boolean
}

/** The main schema: its ordinary tables, and the descriptions of those that are captured. */
export class CapturedSchema {
  readonly #own: OwnStatements
  readonly #isFiltered: boolean
  readonly #captures: (table: string) => boolean
  /** All objects but shadow tables, by their names in lower case. */
  readonly #objects = new Map<string, SchemaObject>()
  readonly #tables = new Map<string, OrdinaryTable>()
  /** The highest rowid that was read from sqlite_schema. */
  #lastRowid: number | bigint = 0

  /**
   * Reads the schema. It uses PRAGMA statements and not their table-valued functions, because a
   * user's table could have the name of such a function. The descriptions of unchanged tables are
   * reused from `earlier`.
   */
  constructor(own: OwnStatements, settings: CaptureSettings, earlier?: CapturedSchema) {
    this.#own = own
    this.#isFiltered = settings.tables.length > 0
    this.#captures = capturedBy(settings)
    for (const row of own.once(`${OBJECTS} ORDER BY type <> 'table', rowid`)) this.#addObject(row)
    for (const row of own.once('PRAGMA main.table_list')) this.#addTable(row, earlier)
  }

  /** All ordinary tables, by their names in lower case. */
  get tables(): ReadonlyMap<string, OrdinaryTable> {
    return this.#tables
  }

  get captured(): CapturedTable[] {
    return [...this.#tables.values()].flatMap((table) => table.captured ?? [])
  }

  /**
   * Adds the object that a CREATE statement has just made, without reading the others again. Returns
   * undefined, and changes nothing, if the statement may have affected others, as a virtual table does.
   */
  followCreate(): SchemaDifference | undefined {
    const [row, another] = this.#own.once(`${OBJECTS} AND rowid > ${this.#lastRowid} LIMIT 2`)
    if (!row || another) return undefined
    const name = String(row[0])
    const [listed] = this.#own.once(`PRAGMA main.table_list(${quoteName(name)})`)
    if (listed?.[2] !== 'table' && listed?.[2] !== 'view') return undefined
    const old = this.#tables.get(foldName(name))
    this.#addObject(row)
    const now = this.#addTable(listed)
    return { pairs: now ? [[old, now]] : [], changesSql: true }
  }

  differenceFrom(before: CapturedSchema): SchemaDifference {
    const pairs = pairTables(before.tables, this.tables).filter(
      ([old, now]) => old?.sql !== now?.sql || old?.captured !== now?.captured,
    )
    const isSame = ([id, { texts }]: [string, SchemaObject]): boolean =>
      before.#objects.get(id)?.texts.join() === texts.join()
    const hasSameSql =
      this.#objects.size === before.#objects.size && [...this.#objects].every(isSame)
    return { pairs, changesSql: !hasSameSql }
  }

  /**
   * Describes for consumers the difference that has led to this schema, which must be the current
   * one. Returns undefined if the change does not concern them.
   * @param statement the SQL that changed the schema; undefined if the feed's settings have changed
   */
  toChange(
    { pairs, changesSql }: SchemaDifference,
    statement: string | undefined,
  ): StoredSchemaChange | undefined {
    const verb = firstWord(statement ?? '')
    const tables = pairs.flatMap(([old, now]) => this.#changeOf(old?.captured, now?.captured))
    const isCaptured = ([old, now]: Pair): boolean => Boolean(old?.captured ?? now?.captured)
    // If only listed tables are captured, a statement concerns consumers only if all tables that it
    // changes are captured. One is not enough: renaming a table that is not captured also changes
    // the foreign keys of those that are.
    const concerns = this.#isFiltered ? pairs.length > 0 && pairs.every(isCaptured) : changesSql
    if (tables.length === 0 && !concerns) return undefined
    // A consumer cannot run CREATE TABLE AS, nor a statement on a table that it does not have. So a
    // table that enters or leaves the feed is reported by its stored definition or by DROP TABLE,
    // instead of by the original statement.
    const derived = pairs.flatMap(([old, now]) => {
      if (now?.captured && !old?.captured && (old || verb === 'create'))
        return now.texts.map(storedDefinition)
      return old?.captured && now && !now.captured ? `DROP TABLE ${quoteName(old.name)}` : []
    })
    if (derived.length === 0) return { sql: statement ?? '', tables }
    return { sql: derived.includes(undefined) ? '' : derived.join(';\n'), tables }
  }

  /**
   * Refuses foreign keys that refer to a table of the change feed. Trimming the feed would run the
   * actions of such a key, or fail.
   * @throws QuorumliteError STATEMENT_REFUSED
   */
  refuseReferences(among: Iterable<OrdinaryTable> = this.tables.values()): void {
    for (const { name, sql } of among) {
      if (!/sqlite_quorumlite_/i.test(sql)) continue
      const keys = this.#own.once(`PRAGMA main.foreign_key_list(${quoteName(name)})`)
      if (!keys.some((key) => /^sqlite_quorumlite_/i.test(String(key[2])))) continue
      const message = `table ${quoteName(name)} has a foreign key that references an internal change feed table`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: 'Remove the foreign key.' })
    }
  }

  /** Adds a row of `OBJECTS`. */
  #addObject([table, rootPage, sql, rowid]: readonly SqlValue[]): void {
    const id = foldName(String(table))
    const object = this.#objects.get(id) ?? { rootPage, texts: [] }
    this.#objects.set(id, { rootPage: object.rootPage, texts: [...object.texts, String(sql)] })
    if ((rowid as number | bigint) > this.#lastRowid) this.#lastRowid = rowid as number | bigint
  }

  /** Adds a row of `PRAGMA table_list`, and returns its table if that is an ordinary one. */
  #addTable(
    [, listed, type, , withoutRowid]: readonly SqlValue[],
    earlier?: CapturedSchema,
  ): OrdinaryTable | undefined {
    const name = String(listed)
    const id = foldName(name)
    const object = this.#objects.get(id)
    // Shadow tables are ignored. FTS3 creates one during an INSERT, which is not a change of the
    // schema for a consumer.
    if (type === 'shadow') this.#objects.delete(id)
    if (type !== 'table' || !object) return undefined
    const sql = object.texts.join(';')
    const known = earlier?.tables.get(id)
    const same = known?.sql === sql ? known.captured : undefined
    const captured = this.#captures(name)
      ? (same ?? describe(this.#own, name, object.texts[0]!, !!withoutRowid))
      : undefined
    const table = { name, ...object, sql, captured }
    this.#tables.set(id, table)
    return table
  }

  #changeOf(old?: CapturedTable, now?: CapturedTable): StoredSchemaChange['tables'] {
    if (old && now ? Buffer.compare(old.json, now.json) === 0 : old === now) return []
    const change = { before: old?.stored ?? null, after: now?.stored ?? null }
    const added = old && now?.stored.columns[old.columns.length]
    if (!added || added[2] === 'virtual') return [change]
    // After ADD COLUMN, all rows have the same value in the new column. SQLite calls no hook for
    // that, so the value is read from one row and reported with the change.
    const value = `t.${quoteName(added[0])}`
    const [row] = this.#own.once(
      `SELECT typeof(${value}), iif(typeof(${value}) IN ('integer', 'real'), ${value}, hex(${value}))
       FROM main.${quoteName(now.stored.name)} t LIMIT 1`,
    )
    return [row ? { ...change, addedValue: [String(row[0]), String(row[1])] } : change]
  }
}

const OBJECTS = `SELECT CAST(tbl_name AS TEXT), rootpage, CAST(sql AS TEXT), rowid FROM main.sqlite_schema
  WHERE sql NOT NULL AND CAST(tbl_name AS TEXT) NOT LIKE 'sqlite\\_%' ESCAPE '\\'`

type Pair = readonly [old: OrdinaryTable | undefined, now: OrdinaryTable | undefined]

/**
 * Pairs each table before a change with the same table after it. A renamed table is recognized by
 * its root page, which stays the same.
 */
function pairTables(before: CapturedSchema['tables'], after: CapturedSchema['tables']): Pair[] {
  const gone = new Map<unknown, OrdinaryTable>()
  for (const [id, table] of before) if (!after.has(id)) gone.set(table.rootPage, table)
  const pairs = [...after].map(([id, now]): Pair => {
    if (before.has(id)) return [before.get(id), now]
    const renamed = gone.get(now.rootPage)
    gone.delete(now.rootPage)
    return [renamed, now]
  })
  return [...pairs, ...[...gone.values()].map((old): Pair => [old, undefined])]
}

function describe(
  own: OwnStatements,
  name: string,
  sql: string,
  isWithoutRowid: boolean,
): CapturedTable {
  const columns = own.once(`PRAGMA main.table_xinfo(${quoteName(name)})`)
  if (columns.length === 0) {
    const message = `the change feed cannot capture table ${quoteName(name)}: its name is not UTF-8`
    throw new QuorumliteError('STATEMENT_REFUSED', message, {
      hint: 'Use the `tables` option to capture only the other tables.',
    })
  }
  const indexes = own.once(`PRAGMA main.index_list(${quoteName(name)})`)
  const stored = toStoredTable(name, sql, isWithoutRowid, columns, indexes)
  const names = stored.columns.map(([column]) => foldName(column))
  return {
    id: foldName(name),
    stored,
    json: Buffer.from(JSON.stringify(stored)),
    columns: stored.columns.map(([, type, generated]) => ({
      // https://sqlite.org/datatype3.html#determination_of_column_affinity
      isReal: /real|floa|doub/i.test(type) && !/int|char|clob|text|blob/i.test(type),
      isVirtual: generated === 'virtual',
    })),
    hasIndex: indexes.length > 0,
    rowidName: ['rowid', '_rowid_', 'oid'].find((alias) => !names.includes(alias)),
  }
}
