// Random schemas with views, triggers, cascades and virtual tables, and random writes to them. The
// texts recur, so that connections have them in their caches while the schema changes.

import { type Random, randomInteger } from '@quorumlite/runtime'

export interface RandomWrite {
  readonly sql: string
  readonly params: number[]
}

const TABLES = ['t0', 't1', 't2', 't3']
const VIEWS = ['v0', 'v1', 'v2']
/** The virtual tables, each with the shadow table that has one row for each of its rows. */
const VIRTUAL_TABLES = [
  { name: 'five', module: 'fts5(v)', parent: 'five_content (id)' },
  { name: 'four', module: 'fts4(v)', parent: 'four_content (docid)' },
  { name: 'box', module: 'rtree(id, v, high)', parent: 'box_rowid (rowid)' },
]
const WRITABLE = [...TABLES, ...VIRTUAL_TABLES.map(({ name }) => name)]
const KEY_MAX = 4

/** Some of these compile only while a table or a view has a certain number of columns. */
export const RANDOM_SCHEMA_QUERIES: readonly string[] = [
  ...[...WRITABLE, ...VIEWS].map((name) => `select * from ${name}`),
  ...VIEWS.map((name) => `select count(*), total(v) from ${name}`),
  'select * from v0 union select 1, 2, 3',
  'select * from t0 union select 1, 2, 3',
]

export class RandomSchema {
  readonly #random: Random
  /** One schema in two has foreign keys to shadow tables, after which commits name no tables. */
  readonly #parents: readonly string[]
  #columns = 0

  constructor(random: Random) {
    this.#random = random
    this.#parents = random.next() < 0.5 ? VIRTUAL_TABLES.map(({ parent }) => parent) : []
  }

  /** Returns the script that creates all tables and views. */
  create(): string {
    return [
      ...VIRTUAL_TABLES.map(({ name, module }) => `create virtual table ${name} using ${module}`),
      ...TABLES.map((name) => this.#table(name)),
      ...VIEWS.map((name) => this.#view(name)),
      this.#trigger(),
    ].join(';')
  }

  /** Returns a script that changes the schema. It may fail. */
  change(): string {
    const [table, view] = [this.#pick(TABLES), this.#pick(VIEWS)]
    const replaceView = `drop view ${view}; ${this.#view(view)}`
    return this.#pick([
      replaceView,
      replaceView,
      this.#trigger(),
      `drop table ${table}; ${this.#table(table)}`,
      `alter table ${table} add column c${this.#columns++}`,
    ])
  }

  /** Returns one statement that writes rows. It may fail. */
  write(): RandomWrite {
    if (this.#random.next() < 0.05)
      return { sql: 'select optimize(four) from four limit 1', params: [] }
    const params = [this.#key(), this.#key()]
    return { sql: this.#statement(this.#pick(WRITABLE), '?1', '?2'), params }
  }

  #statement(table: string, id: string, v: string): string {
    const key = TABLES.includes(table) || table === 'box' ? 'id' : 'rowid'
    const [columns, values] = table === 'box' ? ['v, high', `${v}, 9`] : ['v', v]
    const replace = `replace into ${table} (${key}, ${columns}) values (${id}, ${values})`
    return this.#pick([
      replace,
      replace,
      replace,
      `update ${table} set v = ${v} where ${key} = ${id}`,
      `delete from ${table} where ${key} = ${id} and ${v} > 0`,
    ])
  }

  #table(name: string): string {
    const parent = this.#pick(['', ...TABLES.slice(0, TABLES.indexOf(name)), ...this.#parents])
    const action = this.#pick(['cascade', 'cascade', 'set null'])
    const reference = parent && `references ${parent} on delete ${action}`
    const storage = this.#pick(['', 'without rowid'])
    return `create table ${name} (id integer primary key, v ${reference}) ${storage}`
  }

  #view(name: string): string {
    const source = this.#pick([...WRITABLE, ...VIEWS.slice(0, VIEWS.indexOf(name))])
    const more = this.#pick(['', ', 0 as w'])
    const body = this.#pick([
      `select 1 as id, ${this.#key()} as v ${more}`,
      `with c (id, v) as (values (1, ${this.#key()}), (2, 0)) select id, v ${more} from c`,
      `select 1 as id, v ${more} from ${source}`,
    ])
    return `create view ${name} as ${body}`
  }

  /** A trigger writes only a later table, so triggers and cascades form no cycle among tables. */
  #trigger(): string {
    const at = randomInteger(this.#random, 0, TABLES.length - 2)
    const [event, row] = this.#pick([
      ['insert', 'new'],
      ['update', 'new'],
      ['delete', 'old'],
    ])
    // SQLite cannot open an R-tree whose shadow table reaches a virtual table through a trigger.
    const targets = this.#parents.length > 0 ? TABLES : WRITABLE
    const body = this.#statement(this.#pick(targets.slice(at + 1)), `${row}.id`, '1')
    const name = `on_${event}_${at}`
    return `drop trigger if exists ${name};
      create trigger ${name} after ${event} on ${TABLES[at]} begin ${body}; end`
  }

  #key(): number {
    return randomInteger(this.#random, 1, KEY_MAX)
  }

  #pick<T>(all: readonly T[]): T {
    return all[randomInteger(this.#random, 0, all.length - 1)]!
  }
}
