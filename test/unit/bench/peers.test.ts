import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Metrics } from '@quorumlite/wire'
import { createTestDatabase } from 'quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { drawChart } from '../../../bench/src/peers/chart.ts'
import { QuorumliteClient } from '../../../bench/src/peers/clients/quorumlite-client.ts'
import { compareSamples, toResult, type Comparison } from '../../../bench/src/peers/comparison.ts'
import { inserts, pointReads } from '../../../bench/src/peers/loads/key-value.ts'
import { LOADS, type Baseline } from '../../../bench/src/peers/loads/loads.ts'
import { hotRow, save } from '../../../bench/src/peers/loads/save.ts'
import { checkConsistency, createTables } from '../../../bench/src/peers/loads/tpcc-tables.ts'
import {
  insertsDuringTransactions,
  transactions,
} from '../../../bench/src/peers/loads/transactions.ts'
import { webRequests } from '../../../bench/src/peers/loads/web-requests.ts'
import type { StartWorkload, Workload } from '../../../bench/src/peers/loads/workload.ts'
import { PathCounts } from '../../../bench/src/peers/path-counts.ts'
import { findPostgres } from '../../../bench/src/peers/servers/programs.ts'
import { directoryForTest } from '../../support/directories.ts'

describe('a load fails if the database is wrong:', () => {
  async function run({ callers, background = [], verify }: Workload): Promise<void> {
    await Promise.all([...callers, ...background].map((call) => call()))
    await verify?.()
  }

  test.each<[string, StartWorkload, string, string | RegExp]>([
    ['a lost row', inserts({ callers: 3 }), 'DELETE FROM t WHERE k=1', 'rows is 5 instead of 6'],
    ['another value', inserts({ callers: 3 }), 'UPDATE t SET v=zeroblob(100)', 'a wrong value'],
    ['a wrong read', pointReads, 'UPDATE t SET v=zeroblob(100)', 'a wrong value'],
    [
      'a lost like',
      webRequests({ callers: 20 }),
      'UPDATE t_posts SET likes=0',
      // A request for a random user may notice the loss before the final check does.
      /likes is 1 instead of 2|a read has missed an acknowledged like/,
    ],
    [
      'a lost update',
      transactions({ callers: 2, variant: 'hot row' }),
      'UPDATE t_branches SET balance=0',
      'sum(balance) of branches',
    ],
    [
      'another id than the returned one',
      transactions({ callers: 2, variant: 'generated ids' }),
      'UPDATE t_history SET id=id+10',
      '* amount) of history',
    ],
    [
      'a lost payment in the background',
      insertsDuringTransactions({ callers: 2 }),
      'DELETE FROM t_history',
      'count(*) of history is 2 instead of 4',
    ],
    ['a lost item', save({ callers: 2 }), 'DELETE FROM t_item', 'their items is 6 instead of 12'],
    ['a lost increment', hotRow(2), 'UPDATE t SET n=1 WHERE id=0', 'counter is 3 instead of 4'],
  ])('%s', async (_, start, damage, message) => {
    await using db = await createTestDatabase()
    const connect = async (): Promise<QuorumliteClient> => new QuorumliteClient(db)
    const share = { index: 0, count: 1 }
    const contestant = 'quorumlite'
    const workload = await start({ table: 't', connect, concurrent: false, contestant, share })
    await run(workload)
    await db.execute(damage)
    await expect(run(workload)).rejects.toThrow(message)
  })
})

test.each([
  ['3.3.2.1', 'UPDATE district SET ytd=0'],
  ['3.3.2.2', 'UPDATE district SET next_order=5'],
  ['3.3.2.3', 'DELETE FROM new_order WHERE o=2'],
  ['3.3.2.4', 'DELETE FROM order_line WHERE o=2'],
  ['3.3.2.8', 'DELETE FROM payment'],
])('condition %s of TPC-C is violated after %s', async (clause, damage) => {
  await using db = await createTestDatabase()
  const client = new QuorumliteClient(db)
  await createTables(client)
  await db.batch([
    'INSERT INTO warehouse(w,ytd) VALUES(1,7)',
    'INSERT INTO district(w,d,ytd,next_order) VALUES(1,1,7,4)',
    'INSERT INTO payment(w,amount) VALUES(1,7)',
    'INSERT INTO new_order VALUES(1,1,1), (1,1,2), (1,1,3)',
    'INSERT INTO orders(w,d,o,lines) SELECT *, 1 FROM new_order',
    'INSERT INTO order_line(w,d,o,number) SELECT *, 1 FROM new_order',
  ])
  await checkConsistency(client)
  await db.execute(damage)
  await expect(checkConsistency(client)).rejects.toThrow(`violates condition ${clause}`)
})

test('slow paths are counted during a slice, over the nodes that have the metric', () => {
  const node = (value: number): Metrics => {
    const samples = [{ labels: { call: 'query', reason: 'time' }, value }]
    return { quorumlite_slow_paths_total: { samples } } as unknown as Metrics
  }
  const counts = new PathCounts()
  counts.addDifference([node(5), {}, {}], [node(7), node(1), {}])
  expect([...counts.slowPaths]).toEqual([['query/time', 3]])
  expect(counts.localTransactions).toBe(0)
})

function compare(name: string, baseline: Baseline, ours: number[], theirs: number[]): Comparison {
  const samples = (values: number[]) =>
    values.map((value) => ({ value, cpuSecondsPerOp: 1 / value }))
  const load = LOADS.find((each) => each.name === name)!
  return compareSamples(load, baseline, samples(ours), samples(theirs))
}

const RATE = 'inserts, 1 caller'
const COST = 'CPU time when idle'

test('a ratio is that of the medians, with the range of the rounds', () => {
  expect(toResult(compare(RATE, 'etcd', [1, 8, 4], [4, 2, 2]))).toEqual({
    name: RATE,
    extra: { ours: 4, theirs: 2, ratio: 2, lowest: 0.25, highest: 4, cpuRatio: 0.5 },
    reference: 'etcd, at least 0.8: met',
  })
})

test.each<[string, Baseline, number, string]>([
  [RATE, 'etcd', 0.7, 'etcd, at least 0.8: MISSED'],
  [RATE, 'PostgreSQL', 0.7, 'PostgreSQL'],
  [COST, 'etcd', 0.7, 'etcd, at most 2: met'],
  [COST, 'etcd', 2.1, 'etcd, at most 2: MISSED'],
])('the verdict on %s beside %s at %d', (name, baseline, ratio, reference) => {
  expect(toResult(compare(name, baseline, [ratio], [1])).reference).toBe(reference)
})

test('the chart has wins on the right, losses and higher costs on the left, and no base', () => {
  const svg = drawChart(
    [
      compare(COST, 'etcd', [4], [1]),
      compare(RATE, 'etcd', [2], [1]),
      compare(RATE, 'PostgreSQL', [1], [2]),
      compare(RATE, 'base', [3], [1]),
    ],
    ['a <b> & c'],
  )
  const level = Number(/class="level" d="M(\d+)/.exec(svg)![1])
  const bars = svg.matchAll(/<rect class="(\w+)" x="(\d+)" y="\d+" width="(\d+)".*\n.*>(.*×)</g)
  expect(
    [...bars].map(([, baseline, x, width, label]) => [
      baseline,
      Number(x) - level,
      Number(width),
      label,
    ]),
  ).toEqual([
    ['etcd', 0, 62, '2×'],
    ['PostgreSQL', -62, 62, '0.5×'],
    ['etcd', -123, 123, '0.25×'],
  ])
  expect(svg).toContain('a &lt;b> &amp; c')
})

test(
  "PostgreSQL is found by a link in PATH, or else in Debian's newest complete version",
  { tags: ['posix'] },
  () => {
    const root = realpathSync(directoryForTest('programs'))
    const server = ['postgres', 'initdb', 'pg_basebackup']
    for (const [version, names] of [
      ['9.6', server],
      ['15', server],
      ['16', ['psql']],
    ] as const) {
      mkdirSync(join(root, version, 'bin'), { recursive: true })
      for (const name of names) writeFileSync(join(root, version, 'bin', name), '', { mode: 0o755 })
    }
    expect(findPostgres('', root)).toBe(join(root, '15', 'bin'))
    symlinkSync(join(root, '9.6', 'bin', 'postgres'), join(root, '16', 'postgres'))
    expect(findPostgres(join(root, '16'), root)).toBe(join(root, '9.6', 'bin'))
    expect(() => findPostgres('', join(root, 'none'))).toThrow('not found in PATH: postgres')
  },
)
