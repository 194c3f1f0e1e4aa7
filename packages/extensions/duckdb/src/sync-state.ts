// What a sync stores in DuckDB beside the rows, in the same transactions: see docs/guides/duckdb.md.

import { randomUUID } from 'node:crypto'
import type { Cursor } from '@quorumlite/feed'
import { foldName, QuorumliteError, quoteText, unknownFormat } from '@quorumlite/wire'
import type { DuckDBSchema } from './duckdb-connection.ts'
import { CURSORS_TABLE, LAYOUT_TABLE, type TableLayout, type TableShape } from './table-layout.ts'

/** What a schema is a copy of: one database, or several with a tenant column. */
export interface SyncSource {
  readonly database?: string | undefined
  readonly tenantColumn?: string | undefined
}

export interface StoredCursor {
  readonly cursor: Cursor
  /** The time of the last copied commit, in milliseconds since 1970. */
  readonly timeMs: number
  /**
   * A version of the database that DuckDB has reached. While the cluster lists the database with
   * this version, its feed is not read.
   */
  readonly version: string
}

/**
 * The comment that marks each table that a sync has created. A sync changes no table without it.
 */
export const TABLE_COMMENT = 'Written by syncToDuckDB of quorumlite'

const FORMAT = 1

export class SyncState {
  readonly #schema: DuckDBSchema
  readonly #source: SyncSource
  /** The cursors, by the name of their database. */
  readonly #cursors = new TrackedMap<StoredCursor>()
  /** For each database, the shapes of its tables as JSON, by case-folded table name. */
  readonly #shapes = new TrackedMap<Map<string, string>>()
  /** For each case-folded table name, how many databases have each shape. */
  readonly #shapeCounts = new Map<string, Map<string, number>>()
  /** The layouts of the tables in DuckDB, by case-folded table name. */
  readonly layouts: TrackedMap<TableLayout> = new TrackedMap()
  /**
   * A random id that each transaction of any sync replaces, so that a write by another sync is
   * noticed.
   */
  #revision: string | undefined
  /** False while this object may differ from the state that is committed in DuckDB. */
  #isLoaded = false

  constructor(schema: DuckDBSchema, source: SyncSource) {
    this.#schema = schema
    this.#source = source
  }

  /**
   * Loads what another sync or a user has changed in DuckDB. If a table was dropped there, its
   * databases lose their cursors. Resolves with whether any table was dropped.
   */
  async refresh(): Promise<boolean> {
    const comments = await this.#tableComments()
    const isOwned = (name: string): boolean => comments.get(foldName(name)) === TABLE_COMMENT
    if (!isOwned(LAYOUT_TABLE) || !isOwned(CURSORS_TABLE)) await this.#create(comments)
    const [[revision] = []] = await this.#schema.run<[string]>(
      `select value from ${this.#schema.pathOf(LAYOUT_TABLE)} where kind = 'revision'`,
    )
    if (!this.#isLoaded || revision !== this.#revision) await this.#load()
    const lost = [...this.layouts].filter(([, { name }]) => !isOwned(name)).map(([table]) => table)
    if (lost.length > 0) await this.transaction(async () => this.#forgetTables(lost))
    return lost.length > 0
  }

  /**
   * Runs `work` in a transaction of DuckDB, and stores with it the changes that `work` has made to
   * this object. After a failure, call `rollBack` or `refresh`.
   */
  async transaction(work: () => Promise<void>): Promise<void> {
    const [expected, revision] = [this.#revision, randomUUID()]
    this.#isLoaded = false
    await this.#schema.transaction(async () => {
      const [[count] = []] = await this.#schema.run<[bigint]>(
        `update ${this.#schema.pathOf(LAYOUT_TABLE)} set value = '${revision}'
         where kind = 'revision' and value = ${quoteText(expected ?? '')}`,
      )
      if (count !== 1n) throw conflict()
      await work()
      await this.#save()
    })
    this.#revision = revision
    this.#isLoaded = true
  }

  /**
   * Returns to the state before a failed transaction. It throws if another sync has written since.
   */
  async rollBack(): Promise<void> {
    const expected = this.#revision
    await this.#load()
    if (this.#revision !== expected) throw conflict()
  }

  databases(): string[] {
    return [...new Set([...this.#cursors.keys(), ...this.#shapes.keys()])]
  }

  cursorOf(database: string): StoredCursor | undefined {
    return this.#cursors.get(database)
  }

  setCursor(database: string, cursor: StoredCursor | undefined): void {
    this.#cursors.put(database, cursor)
  }

  /** Returns the case-folded names of a database's tables. */
  tablesOf(database: string): string[] {
    return [...(this.#shapes.get(database)?.keys() ?? [])]
  }

  /** The distinct shapes that databases have for a table. */
  shapesOf(table: string): TableShape[] {
    return [...(this.#shapeCounts.get(table)?.keys() ?? [])].map((json) => JSON.parse(json))
  }

  hasShape(database: string, table: string, shape: TableShape): boolean {
    return this.#shapes.get(database)?.get(table) === JSON.stringify(shape)
  }

  setShape(database: string, table: string, shape: TableShape | undefined): void {
    const shapes = this.#shapes.get(database) ?? new Map<string, string>()
    const counts = this.#shapeCounts.get(table) ?? new Map<string, number>()
    const count = (json: string, change: number): void => {
      const total = (counts.get(json) ?? 0) + change
      if (total > 0) counts.set(json, total)
      else counts.delete(json)
    }
    const [old, json] = [shapes.get(table), shape && JSON.stringify(shape)]
    if (json) count(json, 1)
    if (old) count(old, -1)
    if (json) shapes.set(table, json)
    else shapes.delete(table)
    this.#shapes.put(database, shapes.size > 0 ? shapes : undefined)
    if (counts.size > 0) this.#shapeCounts.set(table, counts)
    else this.#shapeCounts.delete(table)
  }

  /** @throws QuorumliteError DUCKDB_FAILED if a table or view has this name */
  async checkFree(name: string): Promise<void> {
    if ((await this.#tableComments('duckdb_views()', 'view_name')).has(foldName(name)))
      throw this.#taken(name)
    if ((await this.#tableComments()).has(foldName(name))) throw this.#taken(name)
  }

  #taken(name: string): QuorumliteError {
    const message = `table or view ${this.#schema.pathOf(name)} already exists in DuckDB and was not created by this sync`
    const hint =
      'Use the `schema` option to give the sync a dedicated schema, or rename the existing table or view.'
    return new QuorumliteError('DUCKDB_FAILED', message, { hint })
  }

  async #tableComments(
    from = 'duckdb_tables()',
    name = 'table_name',
  ): Promise<Map<string, string | null>> {
    const rows = await this.#schema.run<[string, string | null]>(
      `select ${name}, comment from ${from}
       where lower(database_name) = lower(${quoteText(this.#schema.catalog)})
       and lower(schema_name) = lower(${quoteText(this.#schema.name)})`,
    )
    return new Map(rows.map(([table, comment]) => [foldName(table), comment]))
  }

  /**
   * Creates the sync's own two tables, at the first run or after a user has dropped one of them.
   * All cursors are discarded, because they are of no use without the layout.
   */
  async #create(comments: ReadonlyMap<string, string | null>): Promise<void> {
    const schema = this.#schema
    const [cursors, layout] = [schema.pathOf(CURSORS_TABLE), schema.pathOf(LAYOUT_TABLE)]
    const source = quoteText(JSON.stringify({ format: FORMAT, ...this.#source }))
    const columns = 'database varchar, cursor varchar, time_ms bigint, version varchar'
    const statements = [`create schema if not exists ${schema.path}`]
    for (const name of [CURSORS_TABLE, LAYOUT_TABLE]) {
      if (comments.has(name) && comments.get(name) !== TABLE_COMMENT) throw this.#taken(name)
    }
    statements.push(`create or replace table ${cursors} (${columns})`)
    if (!comments.has(LAYOUT_TABLE)) {
      statements.push(
        `create table ${layout} (kind varchar, name varchar, value varchar)`,
        `insert into ${layout} values ('source', '', ${source}), ('revision', '', '')`,
      )
    }
    statements.push(
      `update ${layout} set value = '${randomUUID()}' where kind = 'revision'`,
      ...[cursors, layout].map((path) => `comment on table ${path} is '${TABLE_COMMENT}'`),
    )
    await schema.transaction(async () => {
      await schema.run(statements.join(';'))
    })
  }

  async #load(): Promise<void> {
    this.#isLoaded = false
    for (const map of [this.#cursors, this.#shapes, this.#shapeCounts, this.layouts]) map.clear()
    // The revision is read first, so that a write between the two queries fails the next
    // transaction.
    const rows = await this.#schema.run<[string, string, string]>(
      `select kind, name, value from ${this.#schema.pathOf(LAYOUT_TABLE)}`,
    )
    this.#checkSource(JSON.parse(rows.find(([kind]) => kind === 'source')?.[2] ?? '{}'))
    for (const [kind, name, value] of rows) {
      if (kind === 'table') this.layouts.set(name, JSON.parse(value) as TableLayout)
      if (kind !== 'database') continue
      for (const shape of JSON.parse(value) as TableShape[])
        this.setShape(name, foldName(shape.name), shape)
    }
    const cursors = await this.#schema.run<[string, string, bigint, string]>(
      `select database, cursor, time_ms, version from ${this.#schema.pathOf(CURSORS_TABLE)}`,
    )
    for (const [database, cursor, timeMs, version] of cursors)
      this.#cursors.set(database, { cursor, timeMs: Number(timeMs), version })
    for (const map of [this.#cursors, this.#shapes, this.layouts]) map.takeChanged()
    this.#revision = rows.find(([kind]) => kind === 'revision')?.[2]
    this.#isLoaded = true
  }

  #checkSource({ format, database, tenantColumn }: SyncSource & { format?: number }): void {
    if (format !== FORMAT)
      throw unknownFormat(this.#schema.pathOf(LAYOUT_TABLE), format ?? 'none', FORMAT)
    if (database === this.#source.database && tenantColumn === this.#source.tenantColumn) return
    const copy = database
      ? `database '${database}'`
      : `multiple databases with tenant column '${tenantColumn}'`
    const message = `DuckDB schema ${this.#schema.path} already contains a copy of ${copy}`
    const hint = 'Use the `schema` option to give each sync a dedicated schema.'
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint })
  }

  #forgetTables(tables: readonly string[]): void {
    for (const table of tables) {
      this.layouts.put(table, undefined)
      for (const [database, shapes] of this.#shapes) {
        if (!shapes.has(table)) continue
        this.setShape(database, table, undefined)
        this.setCursor(database, undefined)
      }
    }
  }

  async #save(): Promise<void> {
    await this.#saveLayout('table', this.layouts, (layout) => JSON.stringify(layout))
    await this.#saveLayout('database', this.#shapes, (shapes) => `[${[...shapes.values()].join()}]`)
    const databases = this.#cursors.takeChanged()
    if (databases.length === 0) return
    await this.#schema.run(
      `delete from ${this.#schema.pathOf(CURSORS_TABLE)} where database in (${databases.map(quoteText).join()})`,
    )
    await this.#schema.append(CURSORS_TABLE, (appender) => {
      for (const database of databases) {
        const stored = this.#cursors.get(database)
        if (!stored) continue
        appender.appendVarchar(database)
        appender.appendVarchar(stored.cursor)
        appender.appendBigInt(BigInt(Math.round(stored.timeMs)))
        appender.appendVarchar(stored.version)
        appender.endRow()
      }
    })
  }

  async #saveLayout<T>(
    kind: string,
    map: TrackedMap<T>,
    toJson: (value: T) => string,
  ): Promise<void> {
    const names = map.takeChanged()
    if (names.length === 0) return
    await this.#schema.run(
      `delete from ${this.#schema.pathOf(LAYOUT_TABLE)} where kind = '${kind}' and name in (${names.map(quoteText).join()})`,
    )
    await this.#schema.append(LAYOUT_TABLE, (appender) => {
      for (const name of names.filter((it) => map.has(it))) {
        for (const text of [kind, name, toJson(map.get(name)!)]) appender.appendVarchar(text)
        appender.endRow()
      }
    })
  }
}

function conflict(): QuorumliteError {
  return new QuorumliteError(
    'DUCKDB_FAILED',
    'another sync wrote to this DuckDB schema concurrently',
    {
      retryable: true,
      hint: 'Run all syncs for a schema in the same thread. No data was duplicated.',
    },
  )
}

/** A map that remembers which keys `put` has set or deleted, so that only those are saved. */
class TrackedMap<T> extends Map<string, T> {
  readonly #changed = new Set<string>()

  put(key: string, value: T | undefined): void {
    if (value === undefined) this.delete(key)
    else this.set(key, value)
    this.#changed.add(key)
  }

  takeChanged(): string[] {
    const keys = [...this.#changed]
    this.#changed.clear()
    return keys
  }
}
