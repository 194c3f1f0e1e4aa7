// After random writes, each live query has the rows of a fresh query, and has run only if a write
// concerned one of its tables. The lists below state by hand which tables that are.

import type { Client } from '@quorumlite/client'
import { enableChanges, liveQuery } from '@quorumlite/feed'
import { createSeededRandom, type Random, randomInteger } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../../support/inline-cluster.ts'
import { scaled } from '../../../support/scale.mjs'
import { seeds } from '../../../support/seed.ts'
import { Observer, recordRuns } from './observer.ts'

const STEPS = 200
const ANY = 'any'

const SCHEMA = `
  create table a (id integer primary key, v);
  create index a_v on A (v);
  create table b (id integer primary key, v);
  create table "Mixed ""Ü" (id integer primary key, v) without rowid;
  create table parent (id integer primary key, v unique);
  create table child (id references parent on delete cascade on update cascade, v);
  create table source (id integer primary key, v);
  create table audit (id, v);
  create table counted (id integer primary key autoincrement, v);
  create table copy (id integer primary key, v);
  create table big (v);
  create table huge (v);
  create view shown as select * from a;
  create view inbox as select * from b;
  create trigger deliver instead of insert on inbox begin replace into b values (new.id, new.v); end;
  create virtual table words using fts5(v);
  create virtual table terms using fts5vocab(words, 'row');
  create virtual table old using fts4(v);
  create virtual table old_terms using fts4aux(old);
  create table "page text" (id integer primary key, v);
  create view page_view as select id, v from "page text";
  create virtual table pages using fts5(v, content = 'PAGE TEXT', content_rowid = id);
  create virtual table viewed using fts5(v, content = page_view, content_rowid = id);
  create virtual table boxes using rtree(id, low, high)`

/** With the tables after whose writes each may run. */
const QUERIES: readonly (readonly [string, string])[] = [
  ['select * from a', 'a'],
  ['select v from A where v > 3', 'a'],
  ['select v from a where id = 1', 'a'],
  ['select count(*) from main.b', 'b'],
  ['select a.v from a join b using (id)', 'a b'],
  ['select 1 from a natural join copy', 'a copy'],
  ['select exists (select 1 from audit), (select count(*) from audit)', 'audit'],
  ['with a as (select * from b) select * from a', 'b'],
  ['select * from shown', 'a b'],
  [`select * from b where id in (select value from json_each('[1,2,3]'))`, 'b'],
  ['select * from "mixed ""Ü"', 'mixed'],
  ['select * from child', 'child'],
  ['select * from parent', 'parent'],
  ['select * from copy', 'copy'],
  ['select hex(substr(v, -4)) from big', 'big'],
  ['select hex(substr(v, -4)) from huge', ''],
  ['values (1)', ''],
  [`select rowid, v from words('w1 OR w2') order by rank, rowid`, 'words'],
  ['select 1 from a join words using (v)', 'a words'],
  ['select * from terms', 'words'],
  ['select * from old', 'old'],
  ['select * from old_terms', 'old'],
  ['select * from pages', 'page'],
  ['select * from viewed', 'page'],
  ['select * from boxes where low < 5', 'boxes'],
  // A statement keeps the shadow tables of a virtual table that was opened during its compilation.
  ['select count(*) from words_content', ANY],
  ['select total(length(block)) from words_data', ANY],
  ['select * from boxes_rowid', ANY],
  ['select * from sqlite_sequence', ANY],
  ['select * from sqlite_stat1', ANY],
  ['select name, sql from sqlite_schema', ANY],
  [`select name from pragma_index_list('b')`, ANY],
  ['select * from pragma_page_count, pragma_freelist_count', ANY],
  ['select total(ncell) from dbstat', ANY],
  ['pragma user_version', ANY],
]

/** Each has the parameters `:id` and `:v`. Their texts recur, so the writer has them in its cache. */
const WRITES: readonly (readonly [string, string])[] = [
  ['insert into a values (:id, :v)', 'a'],
  [`insert into A values (:id, 'w' || :v) on conflict do update set v = excluded.v`, 'a'],
  ['delete from a where id = :id or v = :v', 'a'],
  ['update or replace b set rowid = :v where id = :id', 'b'],
  ['insert into inbox values (:id, :v)', 'b'],
  ['with a as (select :id, :v) replace into b select * from a', 'b'],
  ['replace into "MIXED ""Ü" values (:id, :v)', 'mixed'],
  ['replace into parent values (:id, :v)', 'parent child'],
  ['update parent set id = :v where id = :id', 'parent child'],
  ['insert into child select id, :v from parent where id >= :id', 'child'],
  ['replace into source values (:id, :v)', 'source audit'],
  ['insert into counted (v) values (:id + :v)', 'counted'],
  [`replace into words (rowid, v) values (:id, 'w' || :v)`, 'words'],
  [`delete from words where rowid in (:id, :v)`, 'words'],
  [`replace into old (rowid, v) values (:id, 'w' || :v)`, 'old'],
  [`replace into "page text" values (:id, 'w' || :v)`, 'page'],
  ['replace into boxes values (:id, :v, 9)', 'boxes'],
  ['delete from boxes where id in (:id, :v)', 'boxes'],
]

const CREATE_TRIGGER = `create trigger if not exists log after insert on source
  begin insert into audit values (new.id, new.v); end`

/** Chance seldom has this order: a cached statement gains a table, and runs again without being compiled. */
const OPENING: readonly (readonly [string, string])[] = [
  ['replace into source values (1, 1)', 'source'],
  [CREATE_TRIGGER, ANY],
  ['replace into source values (1, 1)', 'source audit'],
  ['replace into source values (1, 1)', 'source audit'],
]

/** Scripts, whose statements are compiled each time. */
const SCRIPTS: readonly (readonly [string, string])[] = [
  ['delete from copy; insert into copy select * from a', 'copy'],
  ['replace into copy select * from b', 'copy'],
  ['delete from audit', 'audit'],
  [`insert into words (words) values ('optimize')`, 'words'],
  [`insert into words (words, rank) values ('automerge', 4); delete from copy`, 'words copy'],
  // A fragmented commit, and a draft.
  ['delete from big; insert into big values (randomblob(150000))', 'big'],
  ['delete from huge; insert into huge values (randomblob(1500000))', ANY],
  [
    `create temp trigger t after insert on source begin insert into audit values (0, 0); end;
     replace into source values (0, 0)`,
    ANY,
  ],
  [CREATE_TRIGGER, ANY],
  ['drop trigger if exists log', ANY],
  ['drop view shown; create view shown as select * from b', ANY],
  ['drop view shown; create view shown as select * from a', ANY],
  ['create index if not exists b_v on b (v)', ANY],
  ['drop index if exists b_v', ANY],
  ['alter table copy rename column v to w', ANY],
  ['alter table copy rename column w to v', ANY],
  ['analyze', ANY],
  ['delete from sqlite_stat1', ANY],
  ['select * from pragma_optimize(0x10002); replace into source values (1, 1)', ANY],
  ['vacuum', ANY],
  ['pragma user_version = 1', ANY],
  ['pragma user_version = 2', ANY],
]

/** Starts a random request, and returns the tables that it may write. */
function write(client: Client, random: Random, file: Uint8Array): [Promise<unknown>, string[]] {
  const pick = <T>(all: readonly T[]): T => all[randomInteger(random, 0, all.length - 1)]!
  const choice = random.next()
  if (choice < 0.01) return [client.importDatabase('main', file, { replace: true }), [ANY]]
  if (choice < 0.2) {
    const [sql, tables] = pick(SCRIPTS)
    return [client.execute(sql), tables.split(' ')]
  }
  const writes = Array.from({ length: choice < 0.7 ? 1 : 2 }, () => pick(WRITES))
  const statements = writes.map(([sql]) => ({
    sql,
    params: { id: randomInteger(random, 1, 6), v: randomInteger(random, 1, 6) },
  }))
  const tables = writes.flatMap(([, names]) => names.split(' '))
  if (choice < 0.7) return [client.execute(statements[0]!), tables]
  if (choice < 0.75) return [client.batch(statements, { foreignKeysOff: choice < 0.72 }), tables]
  const rollsBack = random.next() < 0.2
  const transaction = client.transaction(
    async (tx) => {
      for (const statement of statements) await tx.execute(statement).catch(ignoreSqlError)
      if (rollsBack) throw new QuorumliteError('SQL_ERROR', 'rolled back')
    },
    pick([{}, { long: true }, { concurrent: true }, { concurrent: true }]),
  )
  return [transaction, rollsBack ? [] : tables]
}

function ignoreSqlError(error: QuorumliteError): void {
  if (!/^(CONSTRAINT|SQL_ERROR|TRANSACTION_CONFLICT)/.test(error.code)) throw error
}

/** With this seed, FTS4 flushes its terms during a statement that SQLite has just recompiled. */
const FLUSH_SEED = 612_290_021

test.for([...seeds(scaled(1, { nightly: 30 })), FLUSH_SEED])(
  'live queries follow random writes, seed %i',
  async (seed) => {
    const random = createSeededRandom(seed)
    const limits = {
      fragmentBytesMax: 64 * 1024,
      transactionBytesMax: 1 << 20,
      transactionPagesMax: 256,
    }
    const cluster = await InlineCluster.start({ seed, node: { limits } })
    onTestFinished(() => cluster.close())
    const reader = await cluster.connect()
    const writers = [await cluster.connect(), await cluster.connect(), await cluster.connect()]
    await cluster.run(reader.execute(`${SCHEMA}; analyze`))
    const file = await cluster.run(exportFile(reader))
    const observers = QUERIES.map(
      ([sql], i) =>
        new Observer(liveQuery(reader, sql, [], { values: true, readFrom: 1 + (i % 3) })),
    )
    await cluster.until(() => observers.every(({ last, end }) => last ?? end), 'first results')
    const takeRuns = recordRuns()

    for (let step = 0; step < STEPS; step++) {
      // The writer then also writes the tables of the change feed, which concern no query.
      if (step === Math.floor(STEPS / 2)) {
        await cluster.run(enableChanges(reader))
        await cluster.clock.advance(80)
        takeRuns()
      }
      const active = writers.slice(0, random.next() < 0.7 ? 1 : 3)
      const opening = OPENING[step]
      const requests = opening
        ? [[reader.execute(opening[0]), opening[1].split(' ')] as const]
        : active.map((client) => write(client, random, file))
      await cluster.run(Promise.all(requests.map(([done]) => done.catch(ignoreSqlError))))
      await cluster.clock.advance(80)

      const written = new Set(requests.flatMap(([, tables]) => tables))
      const mayRun = (tables: string): boolean =>
        tables === ANY || written.has(ANY) || tables.split(' ').some((name) => written.has(name))
      const runs = takeRuns()
      const needless = QUERIES.filter(([sql, tables]) => runs.includes(sql) && !mayRun(tables))
      const when = `step ${step}, which wrote ${[...written].join()}`
      expect(needless, when).toEqual([])
      const fresh = await cluster.run(
        Promise.all(QUERIES.map(([sql]) => reader.query(sql, [], { values: true }))),
      )
      // Without ORDER BY, the order follows the plan, which two connections may choose differently.
      const describe = (rows: (typeof fresh)[number], i: number): string => {
        const [sql] = QUERIES[i]!
        const texts = rows.map((row) => JSON.stringify(row))
        return JSON.stringify([sql, rows.columns, /order by/.test(sql) ? texts : texts.toSorted()])
      }
      const live = observers.map(({ last, end }, i) => end ?? describe(last!, i))
      expect(live, when).toEqual(fresh.map(describe))
    }

    for (const { results } of observers) {
      const texts = results.map((rows) => JSON.stringify([rows.columns, rows]))
      expect(texts.filter((text, i) => text === texts[i - 1])).toEqual([])
    }
  },
)

async function exportFile(client: Client): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of client.export()) chunks.push(chunk)
  return Buffer.concat(chunks)
}
