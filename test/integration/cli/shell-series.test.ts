import { SqlSession } from '@quorumlite/client/internal'
import { createSeededRandom, sleep } from '@quorumlite/runtime'
import { afterEach, expect, test, vi } from 'vitest'
import { WriteSeries } from '../../../packages/cli/src/shell/write-series.ts'
import { FakeTerminal, startShell } from '../../support/fake-terminal.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'

// The writes of a script share requests, which must not change its output or its effects.

const run = useSharedCluster(23)
afterEach(() => void vi.restoreAllMocks())

const SCHEMA = `create table t (id integer primary key, v check (v is not 'bad'));
create table "it's" (k primary key) without rowid;
create table child (id references t deferrable initially deferred);
create trigger veto before insert on t when new.v = 'veto' begin select raise(rollback, 'no'); end;
`
const inserts = (count: number): string =>
  Array.from({ length: count }, (_, i) => `insert into t (v) values ('row ${i}');\n`).join('')

/** Runs a script in a new database, and returns everything that a user can observe. */
async function outcomeOf({ cluster, client }, script: string | Buffer) {
  const database = `script-${(await client.databases()).length}`
  await client.createDatabase(database)
  const db = client.database(database)
  await db.execute(SCHEMA)
  const terminal = new FakeTerminal({ isTTY: false })
  const { exit } = startShell(cluster, terminal, { database })
  terminal.input.end(script)
  const code = await exit.catch((error) => (terminal.errors.push(error.message), 1))
  const rows = await db.query(`select * from t union all select k, 0 from "it's"`)
  return { code, out: terminal.text, errors: terminal.errors, rows: [...rows] }
}

async function expectSameAsOneByOne(context, script: string | Buffer) {
  const joined = await outcomeOf(context, script)
  const spy = vi.spyOn(WriteSeries.prototype, 'add').mockReturnValue(false)
  const single = await outcomeOf(context, script)
  // An error that ends the transaction names the lines of its whole series.
  const line = Number(/at line (\d+)/.exec(single.errors[0])?.[1])
  const errors = joined.errors.map((error) =>
    error.replace(/in lines (\d+) to (\d+)/, (range, from, to) =>
      from <= line && line <= to ? `at line ${line}` : range,
    ),
  )
  expect({ ...joined, errors }, String(script)).toEqual(single)
  spy.mockRestore()
  return joined
}

test('a dump takes few round trips', () =>
  run(async (context) => {
    const requests = vi.spyOn(SqlSession.prototype, 'useTransaction')
    const { code, rows } = await outcomeOf(context, `begin;\n${inserts(3_000)}commit;\n`)
    expect([code, rows.length]).toEqual([0, 3_000])
    expect(requests.mock.calls.length).toBeLessThan(30)
  }))

test('a dump without BEGIN takes few commits', () =>
  run(async (context) => {
    const before = context.client.position.index
    const { code, rows } = await outcomeOf(context, `drop table child;\n${inserts(3_000)}`)
    expect([code, rows.length]).toEqual([0, 3_000])
    expect(context.client.position.index - before).toBeLessThan(30)
  }))

test('a later write does not repair a deferred violation outside a transaction', () =>
  run(async (context) => {
    const pair = (parent: number, child: number) =>
      `insert into child values (${child});\ninsert into t values (${parent}, 0);\n`
    const script = `${inserts(2)}${pair(10, 1)}${pair(11, 2)}${pair(12, 12)}`
    expect((await expectSameAsOneByOne(context, script)).errors[0]).toContain('FOREIGN KEY')
  }))

test.each([
  "insert into t (v) values ('bad')",
  "insert into t (v) values ('veto')",
  "insert or fail into t (v) values (1), ('bad')",
  "insert or rollback into t values (1, 'again')",
  'insert into t (v)\nvalues (1 2)',
  'insert into t (v) values (1',
  'insert into t (v) values (?)',
  'insert into missing values (1)',
  'insert into child values (1000)',
  "insert into t (v) values ('\xff')",
])('a script fails in the same way at %j', (statement) =>
  run(async (context) => {
    const script = `begin;\n${inserts(5)}${statement};\n${inserts(2)}select 1;\ncommit;\n`
    const outcome = await expectSameAsOneByOne(context, Buffer.from(script, 'latin1'))
    expect(outcome).toMatchObject({ code: 1, rows: [] })
    const unwrapped = `drop table child;\n${inserts(5)}${statement};\n${inserts(2)}`
    const kept = await expectSameAsOneByOne(context, Buffer.from(unwrapped, 'latin1'))
    expect([kept.code, kept.rows.length]).toEqual([1, 5])
  }),
)

test('random scripts print and store the same', () =>
  run(async (context) => {
    const random = createSeededRandom(SEED)
    const below = (limit: number) => Math.floor(random.next() * limit)
    const writes = () => [
      `insert into t (v) values ('select ''${below(9)}''; --') -- it's\n;`,
      `insert or ignore into t values (${1 + below(9)}, null);`,
      `replace into "it's" values (${below(9)});`,
      `update t set v = ${below(9)} where id > ${below(20)};`,
      `delete from t where id = ${below(20)};`,
    ]
    const others = [
      `replace into "it's" values ('a') returning 'it''s';`,
      'insert into t (v) values (last_insert_rowid() * 100 + changes());',
      'select last_insert_rowid(), changes();',
      'commit; select last_insert_rowid(), changes(); begin;',
      'rollback; begin immediate;',
      'commit; begin concurrent;',
      'savepoint a; delete from t; delete from t; delete from t; rollback to a;',
      '.mode csv',
    ]
    for (let i = 0; i < scaled(6, { nightly: 200 }); i++) {
      const lines = Array.from({ length: 40 }, () =>
        below(4) === 0 ? others[below(others.length)] : writes()[below(5)],
      )
      const held = i % 3 === 0 ? 'create temp table scratch (a);\n' : ''
      await expectSameAsOneByOne(context, `${held}begin;\n${lines.join('\n')}\ncommit;`)
      const unwrapped = lines.filter((line) => !/begin|savepoint/.test(line)).join('\n')
      await expectSameAsOneByOne(context, `${held}drop table child;\n${unwrapped}`)
    }
  }))

test('a write does not wait for more input', () =>
  run(async ({ cluster, db }) => {
    await db.execute(SCHEMA)
    const terminal = new FakeTerminal({ isTTY: false })
    const { exit } = startShell(cluster, terminal, { database: db.name })
    terminal.press(
      `begin;\n${inserts(5)}insert into t (v) values ('bad');\n-- The pipe stays open.\n`,
    )
    expect(await exit).toBe(1)
    expect(terminal.errors[0]).toContain('CHECK constraint failed')
  }))

test('slow statements do not share a time limit, even after fast ones', () =>
  run(async ({ cluster: { clock } }) => {
    const series = new WriteSeries(() => clock.nowMs(), 100)
    const slowCounts: number[] = []
    const execute = async (statements) => {
      const slow = statements.filter(({ verb }) => verb === 'update').length
      if (slow > 0) slowCounts.push(slow)
      await sleep(clock, 1 + slow * 200)
      return true
    }
    for (let i = 0; i < 505; i++) {
      const text = i < 500 ? `insert into t values (${i})` : `update t set v = ${i}`
      series.add({ text, verb: text.split(' ')[0] })
      if (series.isFull) await series.flush(execute)
    }
    expect(slowCounts).toEqual([1, 1, 1, 1, 1])
  }))
