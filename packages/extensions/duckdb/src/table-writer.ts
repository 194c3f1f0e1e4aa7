// Applies changes of databases to the tables of DuckDB, within one transaction.
//
// DuckDB 1.x cannot commit a transaction that deletes from a table and then alters it. So a table
// whose columns change is replaced by a copy. Among many tenants, only the first and the last to
// run a migration cause that.

import type { Change, TableChange, TableInfo } from '@quorumlite/feed'
import {
  foldName,
  type QuorumliteError,
  quoteName,
  quoteText,
  type SqlValue,
} from '@quorumlite/wire'
import type { DuckDBSchema } from './duckdb-connection.ts'
import { findMismatch, wasMixed, withExactType } from './exact-types.ts'
import { PendingRows, sizeOf } from './pending-rows.ts'
import { type SyncState, TABLE_COMMENT } from './sync-state.ts'
import { type FieldType, sqlTypeOf } from './column-types.ts'
import {
  type ColumnLayout,
  type Field,
  fieldsOf,
  type FieldSources,
  fieldTypeOf,
  findColumn,
  isMixed,
  KEY_COLUMN,
  layoutFor,
  literalsOf,
  shapeOf,
  sourcesOf,
  type TableLayout,
  withTypes,
} from './table-layout.ts'

/**
 * Rows in a table of DuckDB that are to be copied to another layout. `nameOf` gives the name that a
 * column of the target has in these rows.
 */
interface StoredRows {
  readonly path: string
  readonly layout: TableLayout
  readonly nameOf: (column: string) => string | undefined
}

/**
 * Pending rows are written when they reach this size. Appending them blocks the thread for about 20
 * ms.
 */
const PENDING_BYTES_MAX = 4 * 2 ** 20
const KEYS_TABLE = '_quorumlite_keys'
const MOVED_TABLE = 'temp.main._quorumlite_moved'

export class TableWriter {
  /** Warnings for the user about fields that were added for values of an unexpected type. */
  readonly warnings: string[] = []
  readonly #schema: DuckDBSchema
  readonly #state: SyncState
  readonly #tenantColumn: string | undefined
  /** The changes that are not written yet, by case-folded table name. */
  readonly #pending = new Map<string, PendingRows>()
  #pendingBytes = 0
  /**
   * The `DATABASE/TABLE` pairs that are known to have no rows. This saves a DELETE, since a
   * snapshot empties each table twice.
   */
  readonly #emptied = new Set<string>()
  /** The layouts that this transaction has replaced, by case-folded table name. */
  readonly #replaced = new Map<string, TableLayout | undefined>()
  readonly #checked = new WeakSet<TableInfo>()

  constructor(schema: DuckDBSchema, state: SyncState, tenantColumn: string | undefined) {
    this.#schema = schema
    this.#state = state
    this.#tenantColumn = tenantColumn
  }

  async apply(database: string, changes: readonly Change[]): Promise<void> {
    let last: { table: TableInfo; rows: PendingRows } | undefined
    for (const change of changes) {
      if (change.op === 'insert' || change.op === 'update' || change.op === 'delete') {
        if (last?.table !== change.tableInfo) {
          const table = foldName(change.table)
          last = { table: change.tableInfo, rows: this.#pendingOf(table) }
          this.#emptied.delete(`${database}/${table}`)
          if (!this.#checked.has(change.tableInfo)) {
            await this.#adoptTypes(database, change.tableInfo)
          }
        }
        last.rows.add(database, change)
        this.#pendingBytes += sizeOf(change)
        continue
      }
      last = undefined
      if (change.op === 'reset') await this.#reset(database, change.tables)
      else if (change.op === 'reload') await this.#empty(database, change.tableInfo)
      else for (const table of change.tables) await this.#alter(database, table)
    }
    if (this.#pendingBytes > PENDING_BYTES_MAX) await this.flush()
  }

  async remove(database: string): Promise<void> {
    await this.#reset(database, [])
    this.#state.setCursor(database, undefined)
  }

  async flush(): Promise<void> {
    for (const table of this.#pending.keys()) await this.#flush(table)
    this.#pendingBytes = 0
  }

  /**
   * Gives each column one type that holds all of its values. Resolves with an error if there is no
   * such type because of this transaction, or because of the rows of these databases. Values of
   * other databases, which were stored with `mixedTypes`, stay in their fields.
   */
  async unifyTypes(databases: readonly string[]): Promise<QuorumliteError | undefined> {
    await this.flush()
    const [schema, tenantColumn] = [this.#schema, this.#tenantColumn]
    for (const table of new Set(databases.flatMap((it) => this.#state.tablesOf(it)))) {
      const layout = this.#state.layouts.get(table)!
      if (!isMixed(layout)) continue
      const earlier = this.#replaced.has(table) ? this.#replaced.get(table) : layout
      const mixed = { schema, layout, tenantColumn }
      const columns: ColumnLayout[] = []
      for (const column of layout.columns) {
        const exact = column.otherTypes.length > 0 ? await withExactType(mixed, column) : column
        const suspects = wasMixed(earlier, column) ? databases : undefined
        const mismatch = exact ? undefined : await findMismatch(mixed, column, suspects)
        if (mismatch) return mismatch
        columns.push(exact ?? column)
      }
      await this.#setLayout(table, { ...layout, columns })
    }
    return undefined
  }

  /** A copy that an earlier release has made lacks the column types, although no statement added them. */
  async #adoptTypes(database: string, info: TableInfo): Promise<void> {
    this.#checked.add(info)
    if (!info.columns.some(({ columnType }) => columnType)) return
    const [table, shape] = [foldName(info.name), shapeOf(info)]
    if (this.#state.hasShape(database, table, shape)) return
    this.#state.setShape(database, table, shape)
    await this.#fitShapes(table)
  }

  async #reset(database: string, tables: readonly TableInfo[]): Promise<void> {
    const kept = new Set(tables.map(({ name }) => foldName(name)))
    for (const table of this.#state.tablesOf(database))
      if (!kept.has(table)) await this.#drop(database, table)
    for (const table of tables) await this.#empty(database, table)
  }

  /** Makes sure that the table exists with this shape, and has no rows of this database. */
  async #empty(database: string, info: TableInfo): Promise<void> {
    const table = foldName(info.name)
    await this.#deleteRows(database, table)
    this.#state.setShape(database, table, shapeOf(info))
    this.#emptied.add(`${database}/${table}`)
    await this.#fitShapes(table)
  }

  async #drop(database: string, table: string): Promise<void> {
    await this.#deleteRows(database, table)
    this.#state.setShape(database, table, undefined)
    await this.#fitShapes(table)
  }

  async #alter(database: string, { before, after, addedValue }: TableChange): Promise<void> {
    const from = before && foldName(before.name)
    if (!after) return this.#drop(database, from!)
    if (from === null || !this.#state.tablesOf(database).includes(from))
      return this.#empty(database, after)
    const [table, shape] = [foldName(after.name), shapeOf(after)]
    const oldNames = shapeOf(before!).columns.map(([name]) => name)
    if (from === table && oldNames.every((name, i) => shape.columns[i]?.[0] === name)) {
      this.#state.setShape(database, table, shape)
      await this.#fitShapes(table)
      // Nothing has to be filled for NULL: a column that only other databases had so far is NULL in
      // the rows of this one already.
      if (addedValue === undefined || addedValue === null) return
      return this.#fill(database, table, shape.columns.at(-1)![0], addedValue)
    }
    await this.#flush(from)
    const layout = this.#state.layouts.get(from)!
    await this.#schema.run(
      `create temp table ${MOVED_TABLE} as select * from ${this.#schema.pathOf(layout.name)} ${this.#where(database)}`,
    )
    if (from !== table) await this.#drop(database, from)
    await this.#empty(database, after)
    // One statement renames at most one column or drops one, so the same number of columns means a
    // rename.
    const isRename = oldNames.length === shape.columns.length
    const names = new Map(
      shape.columns.map(([name], i) => [foldName(name), isRename ? oldNames[i] : name]),
    )
    const nameOf = (column: string): string | undefined => names.get(foldName(column))
    this.#emptied.delete(`${database}/${table}`)
    await this.#insert(table, { path: MOVED_TABLE, layout, nameOf })
    await this.#schema.run(`drop table ${MOVED_TABLE}`)
  }

  async #fill(
    database: string,
    table: string,
    name: string,
    value: NonNullable<SqlValue>,
  ): Promise<void> {
    await this.#flush(table)
    const old = this.#state.layouts.get(table)!
    const filled = findColumn(old, name)!
    const columns = old.columns.map((it) =>
      it === filled ? withTypes(it, [fieldTypeOf(value, it.type)]) : it,
    )
    await this.#setLayout(table, { ...old, columns })
    const layout = this.#state.layouts.get(table)!
    const column = findColumn(layout, name)!
    const literals = literalsOf(value, column.type)
    const assignments = this.#fieldsOf(layout)
      .filter((field) => field.column === column && literals[field.type])
      .map((field) => `${quoteName(field.name)} = ${literals[field.type]}`)
    await this.#schema.run(
      `update ${this.#schema.pathOf(layout.name)} set ${assignments.join()} ${this.#where(database)}`,
    )
  }

  async #deleteRows(database: string, table: string): Promise<void> {
    if (!this.#state.tablesOf(database).includes(table)) return
    if (this.#emptied.has(`${database}/${table}`)) return
    if (this.#pending.get(table)?.has(database)) await this.#flush(table)
    const path = this.#schema.pathOf(this.#state.layouts.get(table)!.name)
    await this.#schema.run(`delete from ${path} ${this.#where(database)}`)
  }

  /** Creates, changes or drops the table, so that it has the columns that any database has. */
  async #fitShapes(table: string): Promise<void> {
    const [shapes, layout] = [this.#state.shapesOf(table), this.#state.layouts.get(table)]
    if (shapes.length > 0) return this.#setLayout(table, layoutFor(shapes, layout))
    if (layout) await this.#schema.run(`drop table ${this.#schema.pathOf(layout.name)}`)
    this.#state.layouts.put(table, undefined)
  }

  async #setLayout(table: string, wanted: TableLayout): Promise<void> {
    const old = this.#state.layouts.get(table)
    if (JSON.stringify(old) === JSON.stringify(wanted)) return
    if (!this.#replaced.has(table)) this.#replaced.set(table, old)
    const describe = (it: TableLayout): string =>
      JSON.stringify([it.name, this.#fieldsOf(it).map(({ name, type }) => [name, type])])
    if (old && describe(old) === describe(wanted)) return this.#state.layouts.put(table, wanted)
    const path = this.#schema.pathOf(wanted.name)
    let layout = wanted
    if (old && (await this.#hasRows(path))) {
      const rows = { path, layout: old, nameOf: (column: string) => column }
      layout = await this.#widen(wanted, rows)
      await this.#schema.run(`create or replace table ${path} as ${this.#select(layout, rows)}`)
    } else {
      if (!old) await this.#state.checkFree(layout.name)
      const columns = this.#fieldsOf(layout).map(
        (it) => `${quoteName(it.name)} ${sqlTypeOf(it.type)}`,
      )
      if (this.#tenantColumn) columns.unshift(`${quoteName(this.#tenantColumn)} VARCHAR`)
      await this.#schema.run(
        `create ${old ? 'or replace' : ''} table ${path} (${columns.join()}, ${KEY_COLUMN} HUGEINT)`,
      )
    }
    await this.#schema.run(`comment on table ${path} is '${TABLE_COMMENT}'`)
    this.#state.layouts.put(table, layout)
    for (const { name, type, column } of this.#fieldsOf(layout)) {
      if (!column.otherTypes.includes(type)) continue
      if (old && findColumn(old, column.name)?.otherTypes.includes(type)) continue
      const values = type === 'bytes' ? 'text that is not valid UTF-8' : `${type} values`
      this.warnings.push(
        `column ${quoteName(column.name)} in table ${quoteName(layout.name)} is ${sqlTypeOf(column.type!)} in DuckDB, but the source contains ${values}: see column ${quoteName(name)}`,
      )
    }
  }

  async #insert(table: string, rows: StoredRows): Promise<void> {
    if (!(await this.#hasRows(rows.path))) return
    await this.#setLayout(table, await this.#widen(this.#state.layouts.get(table)!, rows))
    const layout = this.#state.layouts.get(table)!
    await this.#schema.run(
      `insert into ${this.#schema.pathOf(layout.name)} ${this.#select(layout, rows)}`,
    )
  }

  /**
   * Whether a table has rows. Callers check this so that they never fill a table by a SELECT
   * without rows: in DuckDB 1.4 to 2.0, that table loses all rows if the same transaction then adds
   * a row group or more to it.
   */
  async #hasRows(path: string): Promise<boolean> {
    return (await this.#schema.run(`select ${KEY_COLUMN} from ${path} limit 1`)).length > 0
  }

  /** Returns the layout, extended so that every value of these rows has a field of its type. */
  async #widen(layout: TableLayout, rows: StoredRows): Promise<TableLayout> {
    const columns: ColumnLayout[] = []
    for (let column of layout.columns) {
      for (let isDone = false; !isDone;) {
        const { type, otherTypes } = column
        const sources = Object.entries(this.#sourcesOf(column, rows)) as [FieldType, string][]
        const open = sources.filter(([it]) => it !== type && !otherTypes.includes(it))
        if (open.length === 0) break
        const [counts] = await this.#schema.run<bigint[]>(
          `select ${open.map(([, sql]) => `count(${sql})`).join()} from ${rows.path}`,
        )
        const widened = withTypes(
          column,
          open.map(([it]) => it).filter((_, i) => counts![i]! > 0n),
        )
        // If this pass has changed the column's type, numbers may belong in other fields, so it is
        // repeated.
        isDone = widened.type === type
        column = isDone ? widened : { ...column, type: widened.type }
      }
      columns.push(column)
    }
    return { ...layout, columns }
  }

  #select(layout: TableLayout, rows: StoredRows): string {
    const values = this.#fieldsOf(layout).map(({ name, type, column }) => {
      const source = this.#sourcesOf(column, rows)[type] ?? 'null'
      return `(${source})::${sqlTypeOf(type)} as ${quoteName(name)}`
    })
    if (this.#tenantColumn) values.unshift(quoteName(this.#tenantColumn))
    return `select ${values.join()}, ${KEY_COLUMN} from ${rows.path}`
  }

  #sourcesOf(column: ColumnLayout, { layout, nameOf }: StoredRows): FieldSources {
    const name = nameOf(column.name)
    const source = name === undefined ? undefined : findColumn(layout, name)
    return sourcesOf(this.#fieldsOf(layout), source, column.type)
  }

  async #flush(table: string): Promise<void> {
    const rows = this.#pending.get(table)
    if (!rows) return
    this.#pending.delete(table)
    await this.#setLayout(table, rows.widen(this.#state.layouts.get(table)!))
    const layout = this.#state.layouts.get(table)!
    if (rows.hasStored) {
      const keys = `temp.main.${KEYS_TABLE}`
      await this.#schema.run(`create temp table ${keys} (tenant VARCHAR, key HUGEINT)`)
      await this.#schema.appendTemporary(KEYS_TABLE, (appender) => rows.appendStoredKeys(appender))
      const tenant = this.#tenantColumn && `and t.${quoteName(this.#tenantColumn)} = k.tenant`
      await this.#schema.run(
        `delete from ${this.#schema.pathOf(layout.name)} t using ${keys} k
         where t.${KEY_COLUMN} = k.key ${tenant ?? ''}; drop table ${keys}`,
      )
    }
    const fields = this.#fieldsOf(layout)
    await this.#schema.append(layout.name, (appender) => rows.appendRows(appender, fields))
  }

  #pendingOf(table: string): PendingRows {
    let rows = this.#pending.get(table)
    if (!rows) this.#pending.set(table, (rows = new PendingRows(this.#tenantColumn !== undefined)))
    return rows
  }

  #fieldsOf(layout: TableLayout): Field[] {
    return fieldsOf(layout, this.#tenantColumn)
  }

  #where(database: string): string {
    if (this.#tenantColumn === undefined) return ''
    return `where ${quoteName(this.#tenantColumn)} = ${quoteText(database)}`
  }
}
