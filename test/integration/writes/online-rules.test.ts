// One small example of each rule of online writes. The long write is kept in a phase while others are
// sent. They have to commit or to wait as stated, and the result has to be that of plain SQLite.

import type { Client } from '@quorumlite/client'
import { enableChanges } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { FeedCopy } from '../../support/feed-copy.ts'
import { helpDeskContents, Reference, runLongWrite } from '../../support/help-desk.ts'
import { InlineCluster, type InlineNodeOptions } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'
import { ObservedThread } from '../../support/write-phases.ts'

/** The writes that are sent at one point of the long write. A list of statements is a transaction. */
interface Step {
  /** A phase, or a statement of a transaction that is about to run. Default: `building`. */
  readonly at?: string
  readonly free?: readonly (string | readonly string[])[]
  readonly waiting?: readonly (string | readonly string[])[]
  /** Runs in a transaction that commits only after the long write has continued. */
  readonly across?: string
}

interface Example extends Step {
  readonly schema?: string
  readonly long: readonly string[]
  readonly isMigration?: boolean
  readonly inTransaction?: boolean
  readonly later?: readonly Step[]
  readonly attempts?: number
  readonly failsWith?: string
  readonly hasFeed?: boolean
  readonly node?: InlineNodeOptions
  /** A query and its only row, for a write whose values plain SQLite cannot repeat. */
  readonly shows?: readonly [sql: string, ...values: number[]]
}

const BASE = `create table t (id integer primary key, v, u unique);
  insert into t values (1, 10, 1), (2, 20, 2), (3, 30, 3), (4, 40, 4);
  create table other (id integer primary key); insert into other values (1), (2)`
const family = (action: string): string => `
  create table child (id integer primary key, t default 4 references t on delete ${action});
  insert into child values (1, 1), (2, 2), (3, 3)`
const SEARCH = `create virtual table search using fts5(v, content = t, content_rowid = id);
  create virtual table words using fts5vocab(search, instance);
  insert into search (search) values ('rebuild');
  create trigger added after insert on t begin insert into search (rowid, v) values (new.id, new.v); end;
  create trigger removed after delete on t begin
    insert into search (search, rowid, v) values ('delete', old.id, old.v); end`
const NEW = 'create table new (id integer primary key, v)'
const INDEX = 'create index added on t (v)'
const DOUBLE = 'update t set v = v * 2'
const INSERT = 'insert into t values (9, 90, 9)'
const OTHER = 'insert into other values (null)'
const NEW_KEY = [
  'create table rebuilt (id integer primary key references t)',
  'insert into rebuilt select id from other',
  'drop table other',
  'alter table rebuilt rename to other',
]

/** Only the writes to `t` wait. */
const locking = (...long: string[]): Example => ({ long, free: [OTHER], waiting: [INSERT] })
const exclusive = (...long: string[]): Example => ({ long, waiting: [OTHER] })

/** A trigger that seems to update only its own row, but matches both of these keys. */
const touching = (key: string, operator: string, first: string, second: string): Example => ({
  schema: `create table keyed (v, n default 0, ${key}); insert into keyed (k) values (${first});
    create trigger touched after update of v on keyed begin
      update keyed set n = n + 1 where k ${operator} new.k; end`,
  long: ['update keyed set v = 1'],
  waiting: [`insert into keyed (k) values (${second})`],
})

/** The steps that make one attempt meet a duplicate, which is gone when the next one begins. */
const duplicate = (sql: string): Step[] => [
  { free: [sql] },
  { at: 'planning', free: ['delete from t where id = 9'] },
]
const SAME_U = 'insert into t values (9, 90, 101)'
const SAME_V = 'insert into t values (9, 10, 9)'

const EXAMPLES: Record<string, Example> = {
  'replays a table that is emptied': { long: [INDEX], free: [INSERT, 'delete from t'] },
  'replays keys of every type': {
    schema: `create table keyed (k primary key, v) without rowid;
      insert into keyed values (-3, 0), (0, 0), (1, 0), (1.5, 0), ('a', 0), (x'00', 0), (1 << 40, 0)`,
    long: [INDEX],
    free: ['update keyed set v = 1'],
  },
  'replays rows, and corrects the count': {
    long: [DOUBLE],
    free: [INSERT, 'update t set v = 5 where id = 2'],
  },
  'replays unique values that have changed places': {
    long: [DOUBLE],
    free: ['update t set u = -u where id < 3', 'update t set u = 3 + u where id < 3'],
  },
  'replays a new child of a deleted row': {
    schema: family('cascade'),
    long: ['delete from t where v < 25'],
    free: ['insert into child values (9, 1)'],
  },
  'replays the children of a row that is no longer deleted': {
    schema: family('cascade'),
    long: ['delete from t where v < 25'],
    free: ['update t set v = 50 where id = 1'],
  },
  'replays a full-text index': {
    schema: SEARCH,
    long: ['delete from t where v < 25'],
    free: [INSERT],
  },
  'replays counters': {
    schema: 'create table counted (id integer primary key autoincrement)',
    long: [INDEX],
    free: ['insert into counted values (7)', 'delete from counted where id = 7'],
  },
  'replays a changed key without raising the counter': {
    schema: `create table counted (id integer primary key autoincrement); insert into counted values (1)`,
    long: [INDEX],
    free: ['update counted set id = 7'],
  },
  'replays the deletion of the highest key of a copy': {
    long: [
      'create table new (id integer primary key autoincrement)',
      'insert into new select id from t',
    ],
    free: ['delete from t where id = 4'],
  },
  'replays at the time of the write': {
    long: [`update t set v = unixepoch('subsec')`],
    free: [INSERT],
    shows: ['select count(*), count(distinct v) from t', 5, 1],
  },
  'replays random values': {
    long: ['update t set v = randomblob(8)'],
    free: ['update t set u = 7 where id = 1'],
  },
  'replays into the feed of an update': {
    hasFeed: true,
    long: [DOUBLE],
    free: [INSERT, 'update t set v = 5 where id = 2'],
  },
  'replays into the feed of a schema change': {
    hasFeed: true,
    long: [INDEX, DOUBLE, 'alter table t add column w'],
    free: [INSERT, 'update t set v = 5 where id = 2'],
  },
  'starts again if a replay gives another row': {
    node: { functions: new URL('../../support/sql-functions.js', import.meta.url) },
    long: ['update t set v = counted_once()'],
    free: ['update t set u = 7 where id = 1'],
    attempts: 2,
    shows: ['select max(u), count(distinct v) from t', 7, 1],
  },
  'fails for a new orphan': {
    long: NEW_KEY,
    isMigration: true,
    free: ['insert into other values (9)'],
    attempts: 2,
    failsWith: 'CONSTRAINT_FOREIGNKEY',
  },
  'fails for a deleted parent': {
    long: NEW_KEY,
    isMigration: true,
    free: ['delete from t where id = 1'],
    attempts: 2,
    failsWith: 'CONSTRAINT_FOREIGNKEY',
  },
  'starts again if the schema has changed since its plan': {
    long: [INDEX],
    at: 'planning',
    across: 'create table late (id integer primary key)',
    later: [{ free: ['insert into late values (1)'] }],
    attempts: 2,
  },
  'locks the schema': { long: [INDEX], waiting: ['create table late (x)'] },
  'locks the statistics': { schema: 'analyze', long: [INDEX], waiting: ['select 1; analyze t'] },
  'locks everything in the last round': {
    long: [DOUBLE],
    free: [OTHER],
    later: [{ at: 'last round', waiting: [INSERT] }],
  },
  'gives way to one transaction': {
    long: ['update t set v = (select max(v) from t)'],
    free: [[INSERT]],
    later: [{ waiting: [['delete from t where id = 9']] }],
    attempts: 2,
  },
  'locks its tables after two gaps': {
    long: ['update t set u = u + 100 where u < 100'],
    later: [...duplicate(SAME_U), ...duplicate(SAME_U), { free: [OTHER], waiting: [INSERT] }],
    attempts: 3,
  },
  'locks everything after three gaps': {
    long: ['create unique index added on t (v)'],
    later: [
      ...duplicate(SAME_V),
      ...duplicate(SAME_V),
      { free: [SAME_V] },
      { at: 'catching up', across: 'delete from t where id = 9' },
      { waiting: [OTHER] },
    ],
    attempts: 4,
  },
  'locks everything below cluster version 8': {
    ...exclusive(DOUBLE),
    node: { limits: { clusterVersionMax: 7 } },
  },
  'locks everything for a pragma': {
    ...exclusive('pragma quick_check'),
    shows: ['select count(*) from other', 3],
  },
  'locks everything for the counters': {
    ...exclusive('update sqlite_sequence set seq = 5'),
    schema: 'create table counted (id integer primary key autoincrement)',
  },
  'locks for a subquery': locking('update t set v = (select v from t as x where x.id = t.id + 1)'),
  'locks for IN with a table': {
    schema: 'create table wanted (id integer primary key); insert into wanted values (2)',
    ...locking('delete from t where id in wanted'),
  },
  'locks for UPDATE FROM': locking('update t set v = x.v from t as x where x.id = t.id + 1'),
  'locks for an aggregate': locking(NEW, 'insert into new select id, max(v) from t'),
  'locks for a limit': locking(NEW, 'insert into new select id, v from t order by v desc limit 2'),
  'locks for a join': locking(
    NEW,
    'insert into new select t.id, t.v from t, t as x where x.id = t.id + 1',
  ),
  'locks for a copy into a table with rows': {
    schema: `${NEW}; insert into new values (100, 0)`,
    ...locking('insert into new select id, v from t'),
  },
  'locks for a copy without a key': locking(NEW, 'insert into new (v) select v from t'),
  'locks for CREATE TABLE AS': locking('create table new as select * from t'),
  'locks for the conflict clause of a table': {
    schema: 'create table lax (id integer primary key, v unique on conflict ignore)',
    long: ['update lax set v = 1'],
    free: [OTHER],
    waiting: ['insert into lax values (1, 2)'],
  },
  'locks for a random filter': locking('delete from t where random() is null'),
  'locks for a filter on random values': locking(
    'update t set v = randomblob(8)',
    `delete from t where v = x'00'`,
  ),
  'locks for changes()': locking(DOUBLE, 'update t set v = changes()'),
  'locks for a trigger that reads other rows': {
    schema: `create trigger ranked after update of v on t begin
      update t set u = (select u + 10 from t where id = 2) where id = new.id; end`,
    ...locking('update t set v = 0 where id = 1'),
    waiting: ['insert into t values (9, 90, 99)'],
  },
  'locks for a trigger that changes other rows': {
    schema: 'create trigger spread after delete on t begin update t set v = 0 where u > old.u; end',
    ...locking('delete from t where id = 2'),
  },
  'locks for a trigger whose key has another collation': touching(
    'k collate nocase, primary key (k collate binary)',
    '=',
    "'a'",
    "'A'",
  ),
  'locks for a trigger whose key can be NULL': touching('k text primary key', 'is', 'null', 'null'),
  'locks for SET DEFAULT': {
    schema: family('set default'),
    ...locking('delete from t where v < 25'),
  },
  'locks for a cascade after a change of the children': {
    schema: family('cascade'),
    ...locking('update child set t = t + 1', 'delete from t where v < 25'),
  },
  'locks a table that VACUUM renumbers': {
    schema: `create table loose (v); insert into loose values (1), (2), (zeroblob(99999));
      delete from loose where v = 1`,
    node: { limits: { transactionPagesMax: 16 } },
    long: ['vacuum'],
    free: [OTHER],
    waiting: ['update loose set v = 5 where v = 2'],
  },
  'catches up in a transaction before it locks': {
    inTransaction: true,
    long: [INDEX, 'select 1', 'update t set v = (select max(v) from t)'],
    at: 'select 1',
    free: [INSERT],
  },
  'is lost in a transaction that cannot catch up': {
    inTransaction: true,
    long: ['create unique index added on t (v)', 'select 1'],
    at: 'select 1',
    free: [SAME_V],
    failsWith: 'TRANSACTION_LOST',
  },
}

interface Commit {
  readonly index: number
  readonly statements: readonly string[]
  readonly isMigration?: boolean | undefined
  readonly changes?: readonly number[] | undefined
}

async function send(client: Client, write: string | readonly string[]): Promise<Commit> {
  if (typeof write === 'string')
    return { index: (await client.execute(write)).position.index, statements: [write] }
  await client.transaction(async (tx) => {
    for (const sql of write) await tx.execute(sql)
  })
  return { index: client.position!.index, statements: write }
}

test.each(Object.entries(EXAMPLES))('a long write %s', async (_name, example) => {
  const { long: statements, isMigration = false, inTransaction = false, node } = example
  const isStep = ({ free, waiting, across }: Step): boolean => !!(free ?? waiting ?? across)
  const steps = [example, ...(example.later ?? [])].filter(isStep)
  let awaited: string | undefined
  let release: (() => void) | undefined
  const cluster: InlineCluster = await InlineCluster.start({
    seed: SEED,
    nodes: 1,
    node: { ...node, limits: { shortWriteSteps: 20_000, ...node?.limits } },
    onWriteThread(_machine, started) {
      const thread: ObservedThread = new ObservedThread(started, cluster.clock, (command) => {
        const point = command.kind === 'step' ? command.statement.sql : thread.phase
        if (point !== awaited) return
        awaited = undefined
        release = thread.hold()
      })
    },
  })
  const [client, writer] = [await cluster.connect(), await cluster.connect()]
  const schema = `${BASE}; ${example.schema ?? ''}`
  await cluster.run(client.execute(schema))
  const feed = example.hasFeed ? new FeedCopy(client) : undefined
  if (feed) await cluster.run(enableChanges(client).then(() => feed.follow()))
  let attempts = 0
  cluster.node(0).server.replica.sql.on('writeMoved', () => attempts++)

  const pointOf = (step: Step | undefined): string | undefined => step && (step.at ?? 'building')
  const write = { statements, isMigration }
  awaited = pointOf(steps[0])
  const long = runLongWrite(client, write, { inTransaction }).then(
    (result): Commit => ({ ...write, ...result }),
    (error: Error & { code: string }) => error,
  )
  const commits: Promise<Commit>[] = []
  for (const [i, { free = [], waiting = [], across }] of steps.entries()) {
    await cluster.until(() => release !== undefined, `step ${i}`, 1_000)
    const resume = release!
    release = undefined
    awaited = pointOf(steps[i + 1])
    for (const each of free) {
      commits.push(send(writer, each))
      await cluster.run(commits.at(-1)!, 500)
    }
    for (const each of waiting) {
      let hasEnded = false
      commits.push(send(writer, each).finally(() => (hasEnded = true)))
      await cluster.clock.advance(100)
      expect(hasEnded, `the end of ${String(each)}`).toBe(false)
    }
    const tx = across && (await cluster.run(writer.begin()))
    if (tx) await cluster.run(tx.execute(across))
    resume()
    if (!tx) continue
    await cluster.clock.advance(100)
    await cluster.run(tx.commit())
    commits.push(Promise.resolve({ index: writer.position!.index, statements: [across] }))
  }
  const outcome = await cluster.run(long)
  const all = await cluster.run(Promise.all(commits))
  if (outcome instanceof Error) expect(outcome.code, outcome.message).toBe(example.failsWith)
  else all.push(outcome)
  expect([outcome instanceof Error, attempts]).toEqual([!!example.failsWith, example.attempts ?? 1])

  const query = async (sql: string) => [...(await client.query(sql, [], { values: true }))]
  if (example.shows) {
    const [sql, ...values] = example.shows
    expect(await cluster.run(query(sql))).toEqual([values])
  } else {
    const reference = new Reference(schema)
    for (const commit of all.sort((a, b) => a.index - b.index)) {
      const changes = reference.write(commit)
      if (commit.changes) expect(commit.changes).toEqual(changes)
    }
    expect(await cluster.run(helpDeskContents(query))).toEqual(await reference.contents())
  }
  expect(await cluster.run(query('pragma integrity_check'))).toEqual([['ok']])
  if (feed) {
    const [copy, source] = await cluster.run(feed.contents())
    expect(copy).toEqual(source)
  }
  expect(cluster.failures).toEqual([])
  await cluster.close()
})
