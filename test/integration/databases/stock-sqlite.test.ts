// Exports and dumps of decimal and time columns, in other builds of SQLite and loaded again.

import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Database } from 'quorumlite'
import { readDatabaseFile } from 'quorumlite/admin'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { exportToFile } from '../../../packages/cli/src/export-to-file.ts'
import { directoryForTest } from '../../support/directories.ts'
import { type ServedNode, serveNode } from '../console/served-node.ts'

const AMOUNTS = "(values ('9.50'), ('100.00'), ('-25.00'), ('3.00'), ('1234567890123456789.01'))"
const TYPED = `create table sale (id integer primary key, total text constraint "type decimal(30,2)",
    fee real constraint "type decimal(9,2)", at text constraint "type timestamptz");
  insert into sale (total, fee, at) select column1, 0.1, '2027-01-31 12:00' from ${AMOUNTS};`
const INDEXED = `${TYPED} create unique index by_total on sale (total desc, at);`
const COLLATED = `${INDEXED}
  create table old (amount text collate decimal primary key, other text collate decimal unique,
    cap text constraint "type decimal" check (cap < 20)) without rowid;
  create index large on old (cap) where other > '5';
  insert into old select column1, column1, 9 from ${AMOUNTS}`
const USE = `insert into sale (total) values ('50.00'); select count(*) from (select * from sale order by total, fee, at)`
const hasShell = spawnSync('sqlite3', ['--version']).status === 0

let node: ServedNode
let count = 0

beforeAll(async () => void (node = await serveNode()))
afterAll(() => node[Symbol.asyncDispose]())

async function create(script: string): Promise<Database> {
  const db = node.ql.client.database(`db-${count++}`)
  await node.ql.client.createDatabase(db.name)
  await db.execute(script)
  return db
}

function expectUsable(path: string, script: string): void {
  using file = new DatabaseSync(path)
  file.exec(`begin; ${script}`)
  expect(file.prepare('pragma integrity_check').all()).toEqual([{ integrity_check: 'ok' }])
  file.exec('rollback')
  if (!hasShell) return
  const output = execFileSync('sqlite3', [path, `begin; ${script}; pragma integrity_check`])
  expect(String(output)).toMatch(/\nok\n$/)
}

async function expectTypes(db: Database): Promise<void> {
  const select = `select sum(total + fee) as sum, group_concat(id order by total) as ids from sale
    where at > '2027-01-31 11:00' and coalesce(total, 0) > 5`
  expect([...(await db.query(select))]).toEqual([{ sum: '1234567890123456898.81', ids: '1,2,5' }])
}

test.each([
  ['an export without an index on a TEXT decimal', TYPED, false, USE],
  [
    'a portable export',
    COLLATED,
    true,
    `${USE}; insert into old values ('7', '7', '7'); select * from old order by other`,
  ],
])('%s works in other builds, and keeps its types', async (_, schema, portable, script) => {
  const db = await create(schema)
  const path = join(directoryForTest('stock-sqlite'), 'export.db')
  await exportToFile(db, path, { portable })
  expectUsable(path, script)
  await node.ql.client.importDatabase(db.name, await readDatabaseFile(path), { replace: true })
  await expectTypes(db)
  expect([...(await db.query('pragma integrity_check'))]).toEqual([{ integrity_check: 'ok' }])
})

test('a stored schema loads although creating it would be refused', async () => {
  const path = join(directoryForTest('stock-sqlite'), 'foreign.db')
  {
    using file = new DatabaseSync(path)
    file.exec(`create table t (a text constraint "type decmal(10,2)", n text constraint "type decimal" unique);
      create unique index large on t (a) where n > 50; insert into t values ('x', '1.0')`)
  }
  const db = await create('select 1')
  await node.ql.client.importDatabase(db.name, await readDatabaseFile(path), { replace: true })
  await db.execute('alter table t rename column a to b; alter table t add column c')
  expect([...(await db.query('select b from t where n = 1'))]).toEqual([{ b: 'x' }])
})

test('a dump works in other builds, and restores the same schema', async () => {
  const { db } = node.ql
  await db.execute(INDEXED)
  const headers = { authorization: `Bearer ${await node.tokenOf('ada', 'read', 'main')}` }
  const dump = await (await fetch(new URL('/dump', node.url), { headers })).text()
  const path = join(directoryForTest('stock-sqlite'), 'dump.db')
  using file = new DatabaseSync(path)
  file.exec(dump)
  expectUsable(path, USE)
  const loaded = await create(dump)
  await expectTypes(loaded)
  const schema = 'select sql from sqlite_schema order by name'
  expect([...(await loaded.query(schema))]).toEqual([...(await db.query(schema))])
})
