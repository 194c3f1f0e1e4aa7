// Random transactions run in the thread of an application, and go to the leader at a random statement.
// The same transactions run on the leader alone, in a second database.

import type { Database, Transaction } from '@quorumlite/client'
import type { QuorumliteError, SqlValue } from '@quorumlite/wire'
import { changes, enableChanges } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { counted, valuesOf, withLocalCluster } from './local-cluster.ts'

const ROUNDS = scaled(1, { nightly: 100 })
const GROUPS = 25

/** A schema with deferred constraints gets a commit for each transaction, so both kinds are tried. */
const schemaWith = (deferral: string, hasFts: boolean): string => `
  create table parent (id integer primary key autoincrement, name text unique, n integer check (n < 90));
  create table child (id integer primary key, parent references parent on delete cascade ${deferral}, v);
  create table audit (id integer primary key, what);
  create ${hasFts ? 'virtual table doc using fts5' : 'table doc'}(body);
  create table drawn (id integer primary key, value);
  create trigger added after insert on parent begin
    insert into audit (what) values (new.id);
    insert into doc values (new.name || ' text');
  end;
  create trigger guard before update on parent when new.n % 13 = 0 begin
    select raise(abort, 'unlucky') where new.n % 2 = 0;
    select raise(rollback, 'very unlucky');
  end`
const TABLES = ['parent', 'child', 'audit', 'sqlite_sequence']

/** Each `?` gets a small number. */
const STATEMENTS = [
  "insert into parent (name, n) values ('p' || ?, ?) returning id",
  "insert or ignore into parent (name, n) values ('p' || ?, ?), ('p' || ?, ?)",
  "insert or fail into parent (name, n) values ('q' || ?, ?), ('p' || ?, 1)",
  "insert into parent (name, n) values ('p' || ?, 1) on conflict do update set n = n + 1",
  'insert into child (parent, v) select max(id), ? from parent',
  'insert into child (parent, v) values (?, 0)',
  'update parent set n = n + ? where id % 5 = ? % 5',
  'delete from parent where id % 7 = ? % 7 returning name',
  'delete from child where parent not in (select id from parent)',
  'select count(*), total(n), last_insert_rowid() from parent',
  'select changes()',
  'select * from parent left join child on parent.id = parent order by 1 desc, 4 limit ?',
  "select rowid, rank from doc where doc match 'p' || ? || ' OR text' order by 2, 1 limit 3",
  'delete from doc where rowid % 9 = ? % 9',
  'savepoint a',
  'savepoint a',
  'savepoint b',
  'release a',
  'rollback to a',
  'rollback to b',
  'pragma defer_foreign_keys = on',
  'pragma recursive_triggers = on',
  'select * from missing',
]
/** Their values differ between two runs. Each has to be stored as its transaction has seen it. */
const DRAWN = ['random()', 'hex(randomblob(8))', "unixepoch('subsec')", 'uuid7()']
/** No calling thread runs this query. */
const FOR_A_NODE = "select count(*) from pragma_table_info('child')"

interface Script {
  readonly steps: readonly { sql: string; params: number[]; isNested: boolean }[]
  readonly end: 'commit' | 'rollback' | 'throw'
}

function drawScript(random: SeededRandom): Script {
  const texts = Array.from({ length: 1 + random.below(8) }, () =>
    random.chance(0.15)
      ? `insert into drawn (value) values (${random.pick(DRAWN)}) returning *`
      : random.pick(random.chance(0.5) ? STATEMENTS.slice(0, 5) : STATEMENTS),
  )
  if (random.chance(0.3)) texts.splice(random.below(texts.length + 1), 0, FOR_A_NODE)
  const steps = texts.map((sql) => ({
    sql,
    params: [...sql.matchAll(/\?/g)].map(() => random.below(95)),
    isNested: random.chance(0.1),
  }))
  return { steps, end: random.pick(['commit', 'commit', 'commit', 'rollback', 'throw'] as const) }
}

const errorOf = ({ code, message }: QuorumliteError): string => `${code} ${message}`

/** Returns all that the application has seen. The random values that it has seen go to `drawn`. */
async function runScript(db: Database, { steps, end }: Script, drawn: Set<string>) {
  const seen: unknown[] = []
  const execute = async (tx: Transaction, sql: string, params: number[]): Promise<unknown> => {
    const { rows, changes: changed, lastInsertRowid } = await tx.execute(sql, params)
    if (!sql.includes('drawn')) return { rows, changed, lastInsertRowid }
    drawn.add(Object.values(rows[0]!).join())
    return lastInsertRowid
  }
  const work = async (tx: Transaction): Promise<string> => {
    // The transactions of a group get the write lock in the order of their calls.
    await tx.query('select 1')
    for (const { sql, params, isNested } of steps) {
      const run = (level: Transaction): Promise<unknown> => execute(level, sql, params)
      seen.push([sql, await (isNested ? tx.transaction(run) : run(tx)).catch(errorOf)])
    }
    if (end === 'throw') throw new Error('gave up')
    if (end === 'rollback') await tx.rollback()
    return end
  }
  return [await db.transaction(work, { integers: 'bigint' }).catch(errorOf), seen]
}

/** Applies the feed to empty tables. Transactions may share a commit, so its batches can differ. */
async function replayFeed(db: Database, after: string): Promise<Map<string, unknown>> {
  const rows = new Map<string, unknown>()
  for await (const batch of changes(db, { after, follow: false }))
    for (const change of batch.changes) {
      if (!('key' in change) || !TABLES.includes(change.table)) continue
      const key = `${change.table} ${Object.values(change.key).join()}`
      expect(rows.get(key)).toEqual('before' in change ? change.before : undefined)
      if (change.op === 'delete') rows.delete(key)
      else rows.set(key, change.after)
    }
  return rows
}

/** With a page cache of a few pages, most statements miss one. A virtual table changes how they recover. */
const VARIANTS = [
  { cachedPages: 0, hasFts: true },
  { cachedPages: 5, hasFts: false },
  { cachedPages: 11, hasFts: true },
]
const CASES = seeds(ROUNDS).flatMap((seed) =>
  ['', 'deferrable initially deferred'].flatMap((deferral) =>
    VARIANTS.map((variant) => ({ seed, deferral, ...variant })),
  ),
)

test.each(CASES)(
  'local transactions equal those on the leader ($seed $deferral, $cachedPages cached pages)',
  ({ seed, deferral, cachedPages, hasFts }) =>
    withLocalCluster(
      'select 1',
      async (context) => {
        const { cluster, remote } = context
        const cache = new ObservedPageCache(cachedPages)
        const db = cachedPages ? await cluster.connecting(cache.options) : context.db
        const random = new SeededRandom(seed)
        const sides = await Promise.all(
          [db.database('local'), remote.database('remote')].map(async (database) => {
            await db.createDatabase(database.name)
            await database.execute(schemaWith(deferral, hasFts))
            await enableChanges(database)
            let cursor = ''
            for await (const batch of changes(database, { after: 'snapshot', follow: false }))
              cursor = batch.cursor
            return { database, cursor, drawn: new Set<string>() }
          }),
        )
        const [local, reference] = sides as [(typeof sides)[0], (typeof sides)[0]]
        cache.onUpdate = (update) => (random.chance(0.2) ? { ...update, from: '' } : update)
        for (let group = 0; group < GROUPS; group++) {
          const scripts = Array.from({ length: 1 + random.below(6) }, () => drawScript(random))
          const seen = await Promise.all(
            scripts.map((it) => runScript(local.database, it, local.drawn)),
          )
          for (const [i, script] of scripts.entries())
            expect(seen[i]).toEqual(await runScript(reference.database, script, reference.drawn))
        }
        const dump = (database: Database): Promise<SqlValue[][]> =>
          Promise.all(
            [
              ...TABLES.map((table) => `select * from ${table}`),
              'select rowid, * from doc',
              'select id from drawn',
            ].map((sql) => valuesOf(database, sql)),
          )
        expect(await dump(local.database)).toEqual(await dump(reference.database))
        const stored = await local.database.query('select * from drawn', [], { integers: 'bigint' })
        expect(stored.filter((row) => !local.drawn.has(Object.values(row).join()))).toEqual([])
        const feeds = await Promise.all(
          sides.map(({ database, cursor }) => replayFeed(database, cursor)),
        )
        expect(feeds[0]!.size).toBeGreaterThan(0)
        expect(feeds[0]).toEqual(feeds[1])
        expect(await counted(context, 'local_transactions')).toBeGreaterThan(
          cachedPages ? 0 : GROUPS / 2,
        )
        expect(cache.missed.length).toBeGreaterThanOrEqual(cachedPages ? GROUPS : 0)
        expect(await counted(context, 'local_transaction_mismatches')).toBe(0)
      },
      seed,
    ),
)
