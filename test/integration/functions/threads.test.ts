import { appendFileSync, copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { threadId } from 'node:worker_threads'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { summarize } from '../../../packages/core/cluster/src/status.ts'
import { open, type Quorumlite } from '../../../packages/quorumlite/src/index.ts'

// Nodes with their real threads.

const source = new URL('../../support/sql-functions.js', import.meta.url)
const directory = makeDirectory('functions')
const LONG = 'with recursive c(i) as (select 1 union all select i + 1 from c where i < 500000)'
let ql: Quorumlite

beforeAll(async () => {
  const limits = { statementTimeLimitMs: 200 }
  ql = await open({ dataDir: join(directory, 'a'), bootstrap: true, functions: source, limits })
  await ql.db.execute('create table t (v)')
})
afterAll(async () => {
  await ql.close()
  removeDirectory(directory)
})

test('the writer, reader threads and local reads each have the functions', async () => {
  const { db } = ql
  const { position } = await db.execute('insert into t values (thread())')
  await db.local.waitFor(position)
  const { v: writer, local } = db.local.get('select v, thread() as local from t')!
  const [long] = await db.query(`${LONG} select max(i), thread() as reader from c`)
  expect(local).toBe(threadId)
  expect(new Set([writer, local, long!['reader']]).size).toBe(3)
})

test('a repeated query is not taken for a point read', async () => {
  for (let i = 0; i < 5; i++) {
    for (const consistency of ['stale', 'linearizable'] as const)
      expect(await ql.db.query('select twice(?) as v', [i], { consistency })).toEqual([
        { v: 2 * i },
      ])
  }
})

test('a function cannot read the database within a local read', () => {
  const { local } = ql.db
  Object.assign(globalThis, { readAgain: () => local.get('select evaluate(?) as v', ['1']) })
  expect(() => local.get('select evaluate(?) as v', ['readAgain()'])).toThrow(
    'cannot access the database from inside an SQL function',
  )
  expect(local.get('select evaluate(?) as v', ['1'])).toEqual({ v: 1 })
})

test('slow calls end at the time limit, long before SQLite would poll', async () => {
  const slow = 'for (const end = Date.now() + 250; Date.now() < end; );'
  const write = ql.db.transaction((tx) =>
    tx.execute('insert into t values (evaluate(?1)), (evaluate(?1))', [slow]),
  )
  await expect(write).rejects.toMatchObject({ code: 'INTERRUPTED' })
})

test('a function that never returns fails its write, and the node continues', async () => {
  const { db } = ql
  const endless = "insert into t values ('lost'), (forever())"
  const message = expect.stringContaining('function forever() was stopped')
  const reason = { code: 'INTERRUPTED', message }
  await expect(db.transaction((tx) => tx.execute(endless))).rejects.toMatchObject(reason)
  const together = ['insert into t values (twice(-1))', endless, 'insert into t values (-3)']
  expect(
    await Promise.allSettled(
      together.map((sql) => db.execute(sql, [], sql === endless ? { timeoutMs: 1_500 } : {})),
    ),
  ).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'NOT_EXECUTED' } },
    { status: 'fulfilled' },
  ])
  const rows = await db.query("select v from t where v in ('lost', -2, -3) order by v")
  expect(rows).toEqual([{ v: -3 }, { v: -2 }])
  expect(ql.health()).toMatchObject({ ready: true, leader: true })
})

test('it is also stopped in a trigger that is temporary because its table is', async () => {
  const sql = `create temp table z (a);
    create trigger g after insert on z begin select forever(); end;
    insert into z values (1)`
  await expect(ql.db.transaction((tx) => tx.execute(sql))).rejects.toThrow(
    'function forever() was stopped',
  )
})

test('a reader thread does not run a module that has changed since the start', async () => {
  const functions = join(directory, 'changed.mjs')
  copyFileSync(source, functions)
  await using node = await open({ dataDir: join(directory, 'b'), bootstrap: true, functions })
  appendFileSync(functions, '// changed')
  await expect(node.db.query(`${LONG} select twice(max(i)) from c`)).rejects.toThrow(
    'has changed since the node started',
  )
  expect(await node.db.query(`${LONG} select max(i) as v from c`)).toEqual([{ v: 500_000 }])
})

test('status names a node that lacks functions, or has another file of them', async () => {
  const [member] = (await ql.cluster.status()).nodes
  const { functions, functionsDigest, ...older } = member!.status!
  const problemsWith = (other: object): readonly string[] =>
    summarize([
      { member: member!.member, status: member!.status! },
      { member: member!.member, status: { ...older, ...other, nodeId: 2, role: 'follower' } },
    ]).problems.filter((problem) => problem.includes('SQL functions'))
  expect(problemsWith({ functions, functionsDigest })).toEqual([])
  expect(problemsWith({})).toEqual([
    expect.stringMatching(/^node 2 is missing .*\(base64, .*twice\)/),
  ])
  expect(problemsWith({ functions, functionsDigest: 'other' })).toEqual([
    expect.stringContaining(`node 1: ${functionsDigest}, node 2: other`),
  ])
})
