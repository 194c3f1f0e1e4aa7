// Creates and changes the copied tables and indexes. Triggers are left out, because the feed includes
// their effects. So are views, which could depend on anything that the file lacks.

import type { ResetChange, SchemaChange, SchemaObject, TableInfo } from '@quorumlite/feed'
import {
  dependsOnTypes,
  firstTokens,
  firstWords,
  foldName,
  type Omission,
  type ProjectionRules,
  projectTable,
  quoteName,
  readTypedColumns,
  splitSchemaChange,
  type TableProjection,
  toPortableSql,
  unquoteName,
} from '@quorumlite/wire'
import { withExplicitReferences } from './explicit-references.ts'
import { fileErrorOf, type NativeConnection } from './native-sqlite.ts'
import { findReaderProblem, OLDEST_READER } from './oldest-reader.ts'

export const STATUS_TABLE = '_quorumlite_replica'
export const OMITTED_TABLE = '_quorumlite_omitted'

const RESERVED = new RegExp(`^(${STATUS_TABLE}|${OMITTED_TABLE})$`, 'i')
const MENTIONS_RESERVED = new RegExp(`\\b(${STATUS_TABLE}|${OMITTED_TABLE})\\b`, 'i')
const TABLES_SQL =
  "select name from main.sqlite_schema where type = 'table' and name not glob 'sqlite_*'"
const COLUMNS_SQL = "select name, hidden from temp.pragma_table_xinfo(?, 'main') order by cid"
const KEY_SQL = "select name from temp.pragma_table_info(?, 'main') where pk"
const FUNCTIONS_SQL = 'select distinct name from temp.pragma_function_list'
const DEFINITION_SQL =
  "select sql from main.sqlite_schema where type = 'table' and name = ? collate nocase"
const NEEDS_TYPES = 'only quorumlite can calculate with its decimals or times'

type CopiedColumns = ReadonlyMap<string, TableInfo['columns'][number]['generated']>

/** Methods throw SQLite's errors. Unless one is about the file, a new snapshot resolves it. */
export class CopiedSchema {
  readonly #connection: NativeConnection
  readonly #functions: ReadonlySet<string>
  readonly #columns = new Map<string, CopiedColumns>()
  /** Indexes are built after their rows are loaded, which is faster than updating them. */
  #unbuilt: readonly SchemaObject[] = []

  constructor(connection: NativeConnection) {
    this.#connection = connection
    const rows = connection.prepare(FUNCTIONS_SQL).all() as { name: string }[]
    this.#functions = new Set(rows.map(({ name }) => name))
  }

  /** Drops what is cached about the schema. Call it after a rollback. */
  forget(): void {
    this.#columns.clear()
    this.#unbuilt = []
  }

  tableNames(): string[] {
    const rows = this.#connection.prepare(TABLES_SQL).all() as { name: string }[]
    return rows.map(({ name }) => name).filter((name) => !RESERVED.test(name))
  }

  /** Returns the columns that a table has in the file. There are none if it was omitted. */
  columnsOf(table: string): CopiedColumns {
    let columns = this.#columns.get(table)
    if (columns) return columns
    const rows = RESERVED.test(table) ? [] : this.#connection.prepare(COLUMNS_SQL).all(table)
    columns = new Map(
      (rows as { name: string; hidden: number }[]).map(({ name, hidden }) => [
        name,
        hidden !== 0 && (hidden === 2 ? 'virtual' : 'stored'),
      ]),
    )
    this.#columns.set(table, columns)
    return columns
  }

  dropAll(): void {
    this.forget()
    const sql = "select name from main.sqlite_schema where type = 'view'"
    for (const { name } of this.#connection.prepare(sql).all() as { name: string }[])
      this.#run(`drop view main.${quoteName(name)}`)
    for (const name of this.tableNames()) this.#run(`drop table if exists main.${quoteName(name)}`)
  }

  /** Replaces all tables with the empty tables of a snapshot. Returns what it has left out. */
  reset({ tables, schema }: ResetChange): Omission[] {
    this.dropAll()
    const captured = new Set(tables.map(({ name }) => name))
    const keyOf = this.#keysWith(tables)
    this.#unbuilt = schema.filter(({ type }) => type === 'index')
    return schema
      .filter(({ type, name }) => type === 'table' && captured.has(name))
      .flatMap((table) =>
        this.#create('table', table, () => {
          const { sql, omitted } = this.#project(table.name, table.sql)
          this.#run(withExplicitReferences(sql, keyOf))
          return omitted
        }),
      )
  }

  /** Builds the indexes of the last `reset`. Returns those that it has left out. */
  buildIndexes(): Omission[] {
    const indexes = this.#unbuilt.filter(({ table }) => this.columnsOf(table).size > 0)
    this.#unbuilt = []
    return indexes.flatMap((index) => this.#createIndex(index))
  }

  change({ sql: script, tables }: SchemaChange): void {
    this.buildIndexes()
    this.#columns.clear()
    const statements = splitSchemaChange(script)
    if (!statements || MENTIONS_RESERVED.test(script))
      throw new Error('the schema was changed in a way that cannot be replayed')
    for (const { before, after } of tables)
      if (before && !after) this.#run(`drop table if exists main.${quoteName(before.name)}`)
    const after = tables.find((it) => it.after)?.after
    const keyOf = this.#keysWith(after ? [after] : [])
    for (const statement of statements) {
      const sql = withExplicitReferences(statement, keyOf)
      const head = firstWords(sql, 2)
      // A stored definition has neither a schema name nor IF NOT EXISTS before the table's name.
      if (head === 'create table')
        this.#run(this.#project(unquoteName(firstTokens(sql, 3)[2]!.text), sql).sql)
      else if (head === 'alter table' && after) this.#alter(sql, after.name)
      else if (head === 'alter table' || head === 'drop index') this.#runUnlessMissing(sql)
      else if (head === 'create index' || head === 'create unique')
        this.#createIndex({ name: '', sql })
    }
  }

  /** Returns a function that finds the primary key of one of these tables, or of one in the file. */
  #keysWith(tables: readonly TableInfo[]): (table: string) => readonly string[] {
    const keys = new Map(tables.map(({ name, primaryKey }) => [foldName(name), primaryKey]))
    const inFile = (table: string): string[] =>
      (this.#connection.prepare(KEY_SQL).all(table) as { name: string }[]).map(({ name }) => name)
    return (table) => keys.get(foldName(table)) ?? inFile(table)
  }

  #alter(sql: string, table: string): void {
    if (dependsOnTypes(sql, new Set())) throw new Error(`table ${table} has a new decimal column`)
    this.#run(sql)
    const definition = this.#definitionOf(table)
    const { sql: projected, omitted } = this.#project(table, definition)
    if (omitted[0]) throw new Error(`cannot copy ${omitted[0].name}: ${omitted[0].reason}`)
    if (projected !== definition) throw new Error(`table ${table} needs another definition`)
  }

  #createIndex(index: Pick<SchemaObject, 'name' | 'sql'>): readonly Omission[] {
    return this.#create('index', index, () => {
      const tokens = firstTokens(index.sql, Infinity)
      const at = tokens.findIndex(({ text }) => text === '(')
      const terms = index.sql.slice(tokens[at]!.start)
      const problem = this.#problemForReaders(terms, false)
      if (problem) throw new Error(problem)
      // Rows that differ by the types of their columns can collide in the file.
      const typed = readTypedColumns(this.#definitionOf(unquoteName(tokens[at - 1]!.text)))
      const isWeakened = foldName(tokens[1]!.text) === 'unique' && dependsOnTypes(terms, typed)
      this.#run(isWeakened ? `CREATE ${index.sql.slice(tokens[2]!.start)}` : index.sql)
    })
  }

  /** Returns an empty text if the file has no such table. */
  #definitionOf(table: string): string {
    const [row] = this.#connection.prepare(DEFINITION_SQL).all(table) as { sql: string }[]
    return row?.sql ?? ''
  }

  /** Readers need not evaluate a virtual column, because the file can store its values instead. */
  #problemForReaders(sql: string, isVirtual: boolean): string | undefined {
    const { kind, name } = findReaderProblem(sql, this.#functions) ?? {}
    if (kind === 'malformed') return `${OLDEST_READER} does not accept these arguments of ${name}()`
    return kind === 'missing' && !isVirtual ? `${OLDEST_READER} lacks ${name}()` : undefined
  }

  /** Runs a statement that may concern an omitted object. */
  #runUnlessMissing(sql: string): void {
    try {
      this.#run(sql)
    } catch (error) {
      if (!/^no such (table|index)/.test((error as Error).message)) throw error
    }
  }

  /** Runs `create`, and reports the object as omitted if this SQLite does not accept it. */
  #create(
    type: 'table' | 'index',
    { name, sql }: Pick<SchemaObject, 'name' | 'sql'>,
    create: () => readonly Omission[] | void,
  ): readonly Omission[] {
    if (RESERVED.test(name)) return [{ type, name, reason: 'the replica uses this name' }]
    if (sql === '') return [{ type, name, reason: 'its definition is not safe to run' }]
    try {
      return create() ?? []
    } catch (error) {
      const reason = (error as Error).message
      if (fileErrorOf(error) || reason.includes('constraint failed')) throw error
      return [{ type, name, reason }]
    }
  }

  #project(table: string, sql: string): TableProjection {
    const typed = readTypedColumns(sql)
    const problemOf: ProjectionRules['problemOf'] = (expression, columns, generated) => {
      if (dependsOnTypes(expression, typed)) return NEEDS_TYPES
      if (generated && typed.has(foldName(generated.column))) return NEEDS_TYPES
      const row = columns.map((name) => `null as ${quoteName(name)}`).join(', ')
      try {
        this.#connection.prepare(`select ${expression} from (select ${row}) as ${quoteName(table)}`)
        return this.#problemForReaders(expression, generated?.isVirtual === true)
      } catch (error) {
        if (fileErrorOf(error)) throw error
        return (error as Error).message
      }
    }
    const stores = (expression: string): boolean =>
      findReaderProblem(expression, this.#functions) !== undefined
    return projectTable(table, sql, { problemOf, stores })
  }

  /** Unlike `exec`, this never runs more than one statement. */
  #run(sql: string): void {
    this.#connection.prepare(toPortableSql(sql)).all()
  }
}
