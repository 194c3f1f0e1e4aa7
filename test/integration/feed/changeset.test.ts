import { DatabaseSync } from 'node:sqlite'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import type { Database } from 'quorumlite'
import {
  applyChangeset,
  type ChangeBatch,
  changes,
  type ChangesetStep,
  type ChangesetTarget,
  enableChanges,
  toChangeset,
} from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { COLLATED_SCHEMA, randomCollatedWrites } from '../../support/key-collations.ts'
import { RandomSql } from '../../support/random-sql.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { sqliteContents } from '../../support/sink-contents.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'

const run = useSharedCluster(SEED)
const ROUNDS = scaled(25, { nightly: 100 })

/** Follows a database with stock SQLite. That is in defensive mode, as in `node:sqlite`. */
class Copies {
  readonly all: ChangesetTarget[] = [new StockSqlite()]
  readonly #db: Database
  #cursor = 'snapshot'

  constructor(db: Database) {
    this.#db = db
    this.all[0]!.enableDefensive!(true)
    this.all.push(new DatabaseSync(':memory:', { enableForeignKeyConstraints: false }))
  }

  async read(): Promise<ChangeBatch[]> {
    const batches: ChangeBatch[] = []
    const options = { after: this.#cursor, follow: false, lossless: true }
    for await (const batch of changes(this.#db, options)) batches.push(batch)
    this.#cursor = batches.at(-1)?.cursor ?? this.#cursor
    return batches
  }

  /** Applies what is new, and compares. */
  async catchUp(merges = true): Promise<ChangesetStep[]> {
    const batches = await this.read()
    const steps = merges ? toChangeset(batches) : batches.flatMap((batch) => toChangeset(batch))
    const expected = await sqliteContents(this.#db)
    for (const copy of this.all) {
      applyChangeset(copy, steps)
      expect(await sqliteContents(copy)).toEqual(expected)
    }
    return steps
  }
}

async function copiesOf(db: Database, schema: string, bytesMax?: number): Promise<Copies> {
  await db.execute(schema)
  await enableChanges(db, bytesMax ? { bytesMax } : {})
  const copies = new Copies(db)
  await copies.catchUp()
  return copies
}

const kindsOf = (steps: readonly ChangesetStep[]): string[] => steps.map(({ kind }) => kind)

test('stock SQLite equals the database after random SQL, without a conflict', () =>
  run(async ({ db }) => {
    const random = createSeededRandom(SEED)
    const sql = new RandomSql(random, { bulkRowsMax: 120 })
    for (let i = 0; i < 20; i++) await sql.run(db)
    const copies = await copiesOf(db, 'select 1', 16_384)
    for (let round = 0; round < ROUNDS; round++) {
      for (let i = 0; i < 6; i++) await sql.run(db)
      await copies.catchUp(random.next() < 0.5)
    }
  }))

test('the changes of a key are merged, and an update has only its key and what differs', () =>
  run(async ({ db }) => {
    const copies = await copiesOf(
      db,
      "create table t (v, g as (v) stored, k integer primary key, w); insert into t values ('a', 1, 0)",
    )
    await db.execute(`update t set v = 'b'; update t set v = 2.0; update t set w = 0;
      insert into t values (null, 2, null); delete from t where k = 2`)
    const [step, ...others] = await copies.catchUp()
    expect(others).toEqual([])
    expect(Buffer.from((step as { changeset: Uint8Array }).changeset).toString('hex')).toBe(
      ['54 03 000100 7400', '17 00', '030161 010000000000000001 00', '024000000000000000 00 00']
        .join('')
        .replaceAll(' ', ''),
    )
  }))

test.each(['unique', 'unique on conflict replace', 'unique on conflict ignore'])(
  'values that are %s can be swapped and shifted',
  (unique) =>
    run(async ({ db }) => {
      const copies = await copiesOf(
        db,
        `create table t (k integer primary key, u ${unique}); insert into t values (1, 1), (2, 2), (3, 3)`,
      )
      const set = (...pairs: number[][]): string =>
        pairs.map(([k, u]) => `update t set u = ${u} where k = ${k};`).join('')
      await db.execute(set([1, 0], [2, 1], [3, 2], [1, 3]))
      expect(kindsOf(await copies.catchUp())).toEqual(['changeset', 'changeset'])
      await db.execute(set([1, 4], [3, 3], [2, 2]) + 'insert into t values (0, 1)')
      expect(kindsOf(await copies.catchUp())).toEqual(['changeset'])
    }),
)

test.each(['unique', 'unique on conflict replace', 'unique on conflict ignore'])(
  'a row takes a value that is %s along to the key of another row',
  (unique) =>
    run(async ({ db }) => {
      const copies = await copiesOf(
        db,
        `create table t (k integer primary key, u ${unique}); insert into t values (1, 1), (2, 2), (3, 3)`,
      )
      await db.execute('update t set k = k - 1')
      await copies.catchUp()

      // With so few keys and values, most statements take one that another row has had.
      const random = createSeededRandom(SEED)
      const few = (): number => randomInteger(random, 0, 4)
      const statements = [
        () => `replace into t values (${few()}, ${few()})`,
        () => `update or replace t set k = ${few()} where k = ${few()}`,
        () => `update or replace t set u = ${few()} where k = ${few()}`,
      ]
      for (let round = 0; round < ROUNDS; round++) {
        await db.batch(Array.from({ length: 8 }, () => statements[randomInteger(random, 0, 2)]!()))
        await copies.catchUp()
      }
    }),
)

test('triggers and cascades have their effect once, and the copy keeps its triggers', () =>
  run(async ({ db }) => {
    const copies = await copiesOf(
      db,
      `create table parent (k integer primary key);
      create table child (k integer primary key, p references parent on delete cascade on update cascade);
      create table log (what);
      create trigger logged after delete on child begin insert into log values (old.k); end;
      insert into parent values (1), (2); insert into child values (1, 1), (2, 2)`,
    )
    await db.execute(`delete from parent where k = 1; update parent set k = 5;
      alter table log rename to history; delete from child`)
    await copies.catchUp()

    copies.all[0]!.exec('pragma foreign_keys = on')
    expect(() => applyChangeset(copies.all[0]!, [])).toThrow(/foreign keys/)
  }))

test.each([
  ['a changeset', '(k primary key, v)', 'value'],
  ['SQL without a key', '(k, v, rowid as (1))', 'value'],
  ['SQL with NULL keys', '(k primary key, v collate nocase)', 'null'],
])('%s keeps each value', (_name, shape, key) =>
  run(async ({ db }) => {
    const copies = await copiesOf(db, `create table t ${shape}`)
    const values = `2.0 2 'a' 'A' 0.1 -1e-310 1.7976931348623157e308 9e999 -9223372036854775808 x'' ''
      cast(x'ff'as'text') cast(x'fe'as'text') char(0,97) char(65279,97) printf('%.20000c','é') random()/7.0`
    const select = values.split(/\s+/).map((it) => `select ${it} as value`)
    await db.execute(
      `insert or ignore into t select ${key}, value from (${select.join(' union all ')})`,
    )
    await copies.catchUp()
    await new Copies(db).catchUp()
    await db.execute("delete from t where typeof(v) = 'integer' or hex(v) in ('41', 'FE')")
    await copies.catchUp()
    await db.execute('update t set v = hex(v)')
    await copies.catchUp()
  }),
)

// From 3.55, SQLite stores this real as an integer in a numeric column.
test.for(['numeric', 'blob'])('a NULL key with the real -2^63 is deleted, as %s', (type) =>
  run(async ({ db }) => {
    const copies = await copiesOf(db, `create table t (k primary key, v ${type})`)
    await db.execute('insert into t (v) values (-9223372036854775808), (-9223372036854775808.0)')
    await copies.catchUp()
    await db.execute("delete from t where typeof(v) = 'real'")
    await copies.catchUp()
    const types = 'select typeof(v) as type from t'
    for (const copy of copies.all) expect(copy.prepare(types).all()).toEqual([{ type: 'integer' }])
  }),
)

test('a conflict changes nothing, and a snapshot repairs the copy', () =>
  run(async ({ db }) => {
    const copies = await copiesOf(db, 'create table t (k integer primary key, v)')
    const copy = copies.all[0]!
    copy.exec('insert into t values (2, 0); create view old as select 1')
    const before = await sqliteContents(copy)
    await db.execute('create table u (v); insert into t values (1, 1), (2, 2)')
    const steps = toChangeset(await copies.read())
    expect(() => applyChangeset(copy, steps)).toThrow(
      expect.objectContaining({ code: 'CURSOR_INVALID' }),
    )
    expect(await sqliteContents(copy)).toEqual(before)

    applyChangeset(copy, toChangeset(await new Copies(db).read()))
    expect(await sqliteContents(copy)).toEqual(await sqliteContents(db))
  }))

test.each([[undefined], [['t']]])(
  'with the tables %j, views, virtual tables and their triggers stop no change of the schema',
  (tables) =>
    run(async ({ db }) => {
      await db.execute(`create table t (k integer primary key, v, w); create table secret (v);
      create virtual table words using fts5 (v); create view secrets as select * from secret;
      create trigger indexed after insert on t begin insert into words values (new.v); end`)
      await enableChanges(db, tables ? { tables } : {})
      const copies = new Copies(db)
      const first = toChangeset(await copies.read())
      await db.execute(`insert into t values (1, 'a', 0); alter table t rename v to x; alter table t drop w;
      create index by_v on secret (v); alter table secret add w; drop index by_v; drop trigger indexed;
      create virtual table more using fts5 (v); drop table words; drop view secrets; insert into t values (2, 'b')`)
      const steps = [...first, ...toChangeset(await copies.read())]
      for (const copy of copies.all) {
        applyChangeset(copy, steps)
        expect(copy.prepare('select * from t').all()).toEqual([
          { k: 1, x: 'a' },
          { k: 2, x: 'b' },
        ])
      }
    }),
)

test('a table that is only named like a shadow table is copied', () =>
  run(async ({ db }) => {
    const copies = await copiesOf(
      db,
      `create virtual table page using fts5 (body, content = page_content);
      create table page_content (id integer primary key, body); insert into page_content values (1, 'a')`,
    )
    await db.execute("insert into page_content values (2, 'b'); alter table page_content add title")
    await copies.catchUp()
    for (const copy of copies.all)
      expect(copy.prepare('select body from page_content').all()).toEqual([
        { body: 'a' },
        { body: 'b' },
      ])
  }))

test.each([true, false])('defensive mode stays %s, also after an error', (isDefensive) => {
  using copy = new StockSqlite()
  copy.enableDefensive(isDefensive)
  const create: ChangesetStep = { kind: 'schema', sql: 'create virtual table words using fts5 (v)' }
  const canWriteShadowTable = (): boolean => {
    try {
      copy.exec('delete from words_idx')
      return true
    } catch {
      return false
    }
  }
  applyChangeset(copy, [create])
  expect(canWriteShadowTable()).toBe(!isDefensive)
  expect(() => applyChangeset(copy, [create])).toThrow(/already exists/)
  expect(canWriteShadowTable()).toBe(!isDefensive)
})

test('batches that may have lost a storage class are refused', () =>
  run(async ({ db }) => {
    await enableChanges(db)
    for await (const batch of changes(db, { after: 'snapshot', follow: false }))
      expect(() => toChangeset(batch)).toThrow(/lossless/)
    expect.hasAssertions()
  }))

test('a change reaches only its row if a key has another collation than its columns', () =>
  run(async ({ db }) => {
    const random = createSeededRandom(SEED)
    const copies = await copiesOf(db, COLLATED_SCHEMA)
    for (let round = 0; round < ROUNDS; round++) {
      for (let i = 0; i < 3; i++) await db.execute(randomCollatedWrites(random))
      await copies.catchUp(random.next() < 0.5)
    }
  }))
