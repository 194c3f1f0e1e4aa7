// What the functions that this build adds to SQLite mean for schemas, for transactions
// that run again, and for modules that define the same names.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { open } from '../../../packages/quorumlite/src/index.ts'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { createTestDatabase } from '../../../packages/quorumlite/src/testing/index.ts'
import { directoryForTest } from '../../support/directories.ts'

const TABLE = 'create table t (v, e F32_BLOB(2));'
const STORED_CALLS = [
  'create table a (id default (uuid7()))',
  "create table b (v check (v not regexp 'x'))",
  'create table c (e, text as (vector_extract(e)))',
  'create index d on t (libsql_vector_idx(e))',
  "create index e on t (v) where v regexp 'x'",
  "create view f as select vector_distance_cos(e, '[1,1]') from t",
  'create trigger g after delete on t begin insert into t (v) values (uuid4()); end',
  "alter table t add column h check (h regexp 'x')",
]

test('a schema can call them, also one that is loaded', async () => {
  await using db = await createTestDatabase()
  const script = TABLE + STORED_CALLS.join(';')
  await db.execute(script)
  await db.client.importDatabase('loaded', await scriptToFile(script))
  for (const each of [db, db.client.database('loaded')])
    await expect(each.execute("insert into b values ('x')")).rejects.toThrow('CHECK constraint')
})

test('a concurrent transaction keeps its UUIDs when its statements run again', async () => {
  await using db = await createTestDatabase()
  await db.execute(
    'create table t (a primary key default (uuid7()), b default (uuid4())) without rowid',
  )
  const tx = await db.begin({ concurrent: true })
  const { rows } = await tx.execute('insert into t default values returning *')
  // This commit makes the transaction repeat its insert. Other UUIDs would be a conflict.
  await db.execute('insert into t default values')
  await tx.commit()
  expect([...(await db.query('select * from t order by a'))]).toEqual([rows[0], expect.anything()])
})

test('db.local has them, and a module can replace them where no schema calls them', async () => {
  const directory = directoryForTest('added')
  const options = { dataDir: join(directory, 'data'), bootstrap: true, threads: 'inline' } as const
  const search = "select id, 'a' regexp 'a' as is_match from vector_top_k('i', ?, 1)"
  {
    await using ql = await open(options)
    await ql.db.execute(
      `${TABLE} create index i on t (libsql_vector_idx(e)); insert into t values (1, '[1,2]')`,
    )
    expect(ql.db.local.get(search, [Float32Array.of(1, 1)])).toEqual({ id: 1, is_match: 1 })
    await ql.client.createDatabase('checked')
    await ql.database('checked').execute("create table t (v check (v regexp 'a'))")
  }
  const functions = join(directory, 'functions.mjs')
  writeFileSync(
    functions,
    'export const regexp = (a, b) => 7, UUID4 = { varargs: true, call: () => 8 }',
  )
  {
    await using ql = await open({ ...options, functions })
    const calls = "select 'a' regexp 'a' as a, uuid4() as b, length(uuid7()) as c"
    expect([...(await ql.db.query(calls)), ql.db.local.get(calls)]).toEqual(
      Array(2).fill({ a: 7, b: 8, c: 36 }),
    )
    await expect(
      ql.database('checked').execute("insert into t values ('b')"),
    ).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
      hint: expect.stringContaining('remove that export'),
    })
  }
  await using ql = await open(options)
  await ql.database('checked').execute("insert into t values ('a')")
})
