import { execFile } from 'node:child_process'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { preloading } from '../../support/preload.ts'

const require = createRequire(import.meta.url)
const INJECT_TRAPS = require.resolve('@quorumlite/harness/inject-traps.cjs')
const SERVICE = require.resolve('../../support/engine/failing-statements.js')
require(INJECT_TRAPS)

const IN_SQLITE = "select /* trap in sqlite */ datetime('now')"
const IN_STORE = 'select /* trap in store */ 1'

test.each([
  { sql: IN_SQLITE, rebuilds: 0 },
  { sql: IN_STORE, rebuilds: 1 },
])(
  'a write that traps fails for good, and its neighbours run once: $sql',
  async ({ sql, rebuilds }) => {
    const cluster = await InlineCluster.start({ seed: 1 })
    const client = await cluster.connect()
    const db = client.database('main')
    await cluster.run(db.execute('create table t (v)'))
    const writes = ['values (1)', sql, 'values (2)'].map((rows) =>
      db.execute(`insert into t ${rows}`),
    )
    expect(await cluster.run(Promise.allSettled(writes))).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'ENGINE_FAILED', retryable: false } },
      { status: 'fulfilled' },
    ])
    for (const i of cluster.running()) {
      const readFrom = cluster.node(i).info.nodeId
      const rows = await cluster.run(db.query('select v from t order by v', [], { readFrom }))
      expect([...rows]).toEqual([{ v: 1 }, { v: 2 }])
    }
    expect(cluster.machines.filter(({ engine }) => engine!.traps > 0)).toHaveLength(1)
    expect(cluster.events.filter(({ event }) => event.kind === 'repaired')).toHaveLength(rebuilds)
    expect(cluster.failures).toEqual([])
    await cluster.run(client.close())
    await cluster.close()
  },
)

const WAYS = ['local', 'write', 'transaction', 'query', 'readerThread']

test.each([
  { sql: IN_SQLITE, code: 'ENGINE_FAILED', ways: WAYS },
  { sql: IN_STORE, code: 'ENGINE_FAILED', ways: WAYS },
  { sql: SLOW_STATEMENTS['instr']!, code: 'INTERRUPTED', ways: WAYS.slice(0, 3) },
])(
  'all threads of a node continue after $sql',
  { tags: ['nightly'], timeout: 120_000 },
  async ({ sql, code, ways }) => {
    const directory = directoryForTest('traps')
    const args = [SERVICE, directory, sql]
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      timeout: 110_000,
      ...preloading(INJECT_TRAPS),
    })
    const errors = Object.fromEntries(ways.map((way) => [way, code]))
    if (code === 'INTERRUPTED') errors['write'] = 'NOT_EXECUTED'
    expect(JSON.parse(stdout)).toEqual({ errors, staleReads: 0 })
  },
)
