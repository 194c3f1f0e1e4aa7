// Random requests for the tests of the change feed. Many statements fail, on purpose.

import type { Database } from '@quorumlite/client'
import { type Random, randomInteger } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

export interface RandomSqlOptions {
  /** Whether each table has a primary key without NULL. Default: false. */
  readonly keyedOnly?: boolean
  /** The part of the requests that change the schema. Default: 0.12. */
  readonly schemaChanges?: number
  /** The most rows that one statement inserts, each with about 200 bytes. Default: 300. */
  readonly bulkRowsMax?: number
}

/** Statements have no parameters, so that a failed run can be pasted into a shell. */
export interface RandomRequest {
  /** `migration` is a batch with foreign keys off. The last three are interactive transactions. */
  readonly kind: 'execute' | 'batch' | 'migration' | 'transaction' | 'long' | 'concurrent'
  readonly statements: readonly string[]
  readonly rollsBack?: boolean
}

/** A table with the columns that a statement can write. */
export interface RandomTable {
  readonly name: string
  readonly columns: readonly string[]
}

/** Returns the arguments of `RandomSql.next`, with `columns` as JSON. */
export const TABLES_SQL = `select name, (select json_group_array(name) from pragma_table_info(s.name)) as columns
  from sqlite_schema s where type = 'table' and name not like 'sqlite\\_%' escape '\\' order by name`

const NAMES = ['a', 'b', 'c', 'm', 'Mixed Case', 'qu"ote', 'z', 'ü']

const KEYED_SHAPES = [
  '(k integer primary key, u unique, v text, w real)',
  "(k integer primary key autoincrement, u integer unique on conflict replace, v default 'new', w blob)",
  '(k text primary key not null, u integer, v numeric check (v is not 13), w)',
  '(k text collate nocase primary key, u unique, v, w real) without rowid',
  '(v, u integer, k, w text, primary key (k desc, u)) without rowid',
  '(k text collate rtrim, u real, v, w, primary key (k, u desc)) without rowid',
  '(k integer primary key, u integer, s as (u * 2) stored, g as (u + 1) virtual, v text, w)',
  '(k integer primary key, u any, v text, w real) strict',
]
const UNKEYED_SHAPES = [
  '(k, u, v text, w real)',
  '(k integer, u unique, v, w)',
  '(k text primary key, u, v, w)',
]

const VALUES = [
  'null',
  '2.0',
  '-1.5',
  '1e300',
  '9007199254740993',
  '-9223372036854775808',
  "''",
  "'a'",
  "'A'",
  "'b '",
  "'B'",
  "'7'",
  "'it''s'",
  "'é😀'",
  "'ａ'",
  "'😀'",
  "x''",
  "x'00ff'",
]
const CONFLICTS = ['', '', '', 'or replace', 'or replace', 'or ignore', 'or fail', 'or rollback']

/** Errors that say nothing about the statement. A test must not get any others. */
const EXPECTED =
  /^(SQL_ERROR|STATEMENT_REFUSED|CONSTRAINT.*|TRANSACTION_.*|NOT_EXECUTED|OUTCOME_UNKNOWN|TIMEOUT|NO_LEADER|UNAVAILABLE|INTERRUPTED)$/

export class RandomSql {
  readonly #random: Random
  readonly #options: Required<RandomSqlOptions>
  #serial = 0

  constructor(random: Random, options: RandomSqlOptions = {}) {
    this.#random = random
    this.#options = { keyedOnly: false, schemaChanges: 0.12, bulkRowsMax: 300, ...options }
  }

  /** Makes a request for the present schema and sends it. Resolves with whether it was committed. */
  async run(db: Database): Promise<{ request: RandomRequest; isCommitted: boolean }> {
    let request: RandomRequest = { kind: 'batch', statements: [] }
    try {
      const rows = await db.query<{ name: string; columns: string }>(TABLES_SQL)
      request = this.next(
        rows.map(({ name, columns }) => ({ name, columns: JSON.parse(columns) as string[] })),
      )
      await send(db, request)
      return { request, isCommitted: !request.rollsBack }
    } catch (error) {
      if (!(error instanceof QuorumliteError) || !EXPECTED.test(error.code)) throw error
      return { request, isCommitted: false }
    }
  }

  next(tables: readonly RandomTable[]): RandomRequest {
    if (tables.length < 3) return { kind: 'execute', statements: [this.#createTable(tables)] }
    if (this.#chance(this.#options.schemaChanges)) {
      if (this.#chance(0.15)) return { kind: 'migration', statements: this.#rebuild(tables) }
      if (this.#chance(0.03)) return { kind: 'execute', statements: ['vacuum'] }
      return { kind: 'execute', statements: [this.#changeSchema(tables)] }
    }
    if (this.#chance(0.5)) return { kind: 'execute', statements: [this.#write(tables)] }
    const kind = this.#pick(['batch', 'transaction', 'transaction', 'long', 'concurrent'] as const)
    const rollsBack = kind !== 'batch' && this.#chance(0.1)
    return { kind, statements: this.#script(tables, 0), rollsBack }
  }

  #script(tables: readonly RandomTable[], depth: number): string[] {
    return Array.from({ length: this.#integer(1, 4) }).flatMap(() => {
      if (this.#chance(this.#options.schemaChanges / 2)) return this.#changeSchema(tables)
      if (depth > 1 || !this.#chance(0.25)) return this.#write(tables)
      const undo = this.#chance(0.5) ? [`rollback to s${depth}`] : []
      const release = this.#chance(0.8) ? [`release s${depth}`] : []
      return [`savepoint s${depth}`, ...this.#script(tables, depth + 1), ...undo, ...release]
    })
  }

  #write(tables: readonly RandomTable[]): string {
    const { name, columns } = this.#pick(tables)
    const table = quote(name)
    const column = (): string => quote(this.#pick(columns))
    const into = `into ${table} (${columns.map(quote).join(', ')})`
    const row = (): string => `(${columns.map(() => this.#value()).join(', ')})`
    const conflict = this.#pick(CONFLICTS)
    const where = (): string =>
      this.#chance(0.5)
        ? `where ${column()} = ${this.#value()}`
        : `where ${column()} % ${this.#integer(2, 5)} = 1`
    const insert = (): string =>
      `insert ${conflict} ${into} values ${Array.from({ length: this.#integer(1, 4) }, row).join(', ')}`
    const bulk = (): string => {
      const first = this.#integer(1, 500)
      const last = first + Math.floor(this.#options.bulkRowsMax * this.#random.next() ** 2)
      const values = columns.map((it) => (it === 'v' ? "printf('%.200c', 'x') || i" : 'i'))
      return `with recursive n(i) as (select ${first} union all select i + 1 from n where i < ${last}) insert ${this.#pick(['or replace', 'or ignore'])} ${into} select ${values.join(', ')} from n`
    }
    const key = quote(columns.find((it) => it === 'k') ?? columns[0]!)
    return this.#pick<() => string>([
      insert,
      insert,
      insert,
      bulk,
      () =>
        `insert ${into} values ${row()} on conflict do update set ${column()} = ${this.#value()}`,
      () => `update ${conflict} ${table} set ${column()} = ${this.#value()} ${where()}`,
      () => `update ${conflict} ${table} set ${column()} = ${column()} ${where()}`,
      () =>
        `update ${conflict} ${table} set ${key} = ${key} % 1000 + ${this.#integer(-300, 300)} ${where()}`,
      () => `update ${conflict} ${table} set rowid = 500 - rowid % 1000 ${where()}`,
      () => `delete from ${table} ${this.#chance(0.1) ? '' : where()}`,
      () =>
        `create temp table scratch as select * from ${table}; update temp.scratch set ${key} = 1; drop table temp.scratch`,
    ])()
  }

  #changeSchema(tables: readonly RandomTable[]): string {
    const { name, columns } = this.#pick(tables)
    const [table, other] = [quote(name), quote(this.#pick(tables).name)]
    const column = quote(this.#pick(columns))
    const fresh = `x${++this.#serial}`
    const added = this.#pick(['', 'text', "default 'old'", 'real default 2', "blob default x'01'"])
    const copy = `create table ${this.#freeName(tables)} as select * from ${table}`
    return this.#pick([
      this.#createTable(tables),
      this.#createTable(tables),
      this.#options.keyedOnly ? this.#createTable(tables) : copy,
      `drop table ${table}`,
      `alter table ${table} rename to ${this.#freeName(tables)}`,
      `alter table ${table} add column ${fresh} ${added}`,
      `alter table ${table} drop column ${column}`,
      `alter table ${table} rename column ${column} to ${fresh}`,
      `create ${this.#pick(['', 'unique'])} index ${fresh} on ${table} (${column})`,
      `create trigger purge after update on ${table} begin delete from ${other} where k = old.k + 1; end`,
      'drop trigger if exists purge',
    ])
  }

  /** https://sqlite.org/lang_altertable.html#otheralter */
  #rebuild(tables: readonly RandomTable[]): string[] {
    const { name, columns } = this.#pick(tables)
    const values = [0, 1, 2, 3].map((i) => quote(columns[i % columns.length]!))
    return [
      "pragma quorumlite_overrides = 'allow-loss'",
      'drop trigger if exists purge',
      `create table rebuilt ${this.#shape()}`,
      `insert or ignore into rebuilt (k, u, v, w) select ${values.join(', ')} from ${quote(name)}`,
      `drop table ${quote(name)}`,
      `alter table rebuilt rename to ${quote(name)}`,
    ]
  }

  #createTable(tables: readonly RandomTable[]): string {
    const name = this.#freeName(tables)
    if (tables.length === 0 || !this.#chance(0.25)) return `create table ${name} ${this.#shape()}`
    const action = this.#pick(['cascade', 'cascade', 'set null'])
    const parent = `references ${quote(this.#pick(tables).name)} on delete ${action} on update cascade`
    return `create table ${name} (k integer primary key, u ${parent}, v, w)`
  }

  #shape(): string {
    return this.#pick(this.#options.keyedOnly || this.#chance(0.7) ? KEYED_SHAPES : UNKEYED_SHAPES)
  }

  #freeName(tables: readonly RandomTable[]): string {
    const free = NAMES.filter((name) => !tables.some((table) => table.name === name))
    return quote(this.#pick(free.length > 0 ? free : NAMES))
  }

  #value(): string {
    return this.#chance(0.7) ? String(this.#integer(0, 40)) : this.#pick(VALUES)
  }

  #chance(probability: number): boolean {
    return this.#random.next() < probability
  }

  #integer(min: number, max: number): number {
    return randomInteger(this.#random, min, max)
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.next() * items.length)]!
  }
}

export function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

async function send(db: Database, { kind, statements, rollsBack }: RandomRequest): Promise<void> {
  if (kind === 'execute') {
    await db.execute(statements[0]!)
    return
  }
  if (kind === 'batch') {
    await db.batch(statements)
    return
  }
  if (kind === 'migration') {
    await db.batch(statements, { migration: true })
    return
  }
  const options = { long: kind === 'long', concurrent: kind === 'concurrent' }
  await db.transaction(async (tx) => {
    for (const statement of statements) {
      await tx.execute(statement).catch((error: unknown) => {
        if (!/^(SQL_ERROR|CONSTRAINT)/.test((error as QuorumliteError).code)) throw error
      })
    }
    if (rollsBack) await tx.rollback()
  }, options)
}
