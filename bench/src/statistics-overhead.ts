// Measures the CPU time that statement statistics add: `node bench/dist/statistics-overhead.js [ROUNDS] [LOAD]`.
// The difference is below the noise between processes, so two single-node clusters in one process,
// with and without statistics, take turns in short blocks.

import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { open, type Quorumlite } from 'quorumlite'
import { QuorumliteClient } from './peers/clients/quorumlite-client.ts'
import { tpcc } from './peers/loads/tpcc.ts'
import { webRequests } from './peers/loads/web-requests.ts'
import type { StartWorkload } from './peers/loads/workload.ts'

type Callers = readonly (() => Promise<unknown>)[]

const ROUNDS = Number(process.argv[2] ?? 200)
const WARM_UP_ROUNDS = 30

const fromWorkload = (start: StartWorkload) => async (ql: Quorumlite) => {
  const connect = async (): Promise<QuorumliteClient> => new QuorumliteClient(ql.db)
  const share = { index: 0, count: 1 }
  const context = { table: 'web', connect, concurrent: false, contestant: 'quorumlite', share }
  return (await start(context)).callers
}

const LOADS: { name: string; calls: number; start: (ql: Quorumlite) => Promise<Callers> }[] = [
  { name: 'web request', calls: 1, start: fromWorkload(webRequests({ callers: 16 })) },
  { name: 'TPC-C transaction', calls: 1, start: fromWorkload(tpcc(15)) },
  {
    name: '1,000 point reads through db.local',
    calls: 2,
    start: async ({ db }) => {
      await db.execute('CREATE TABLE point (id INTEGER PRIMARY KEY); INSERT INTO point VALUES (1)')
      const read = db.local.prepare('SELECT id FROM point WHERE id = ?')
      return [async () => Array.from({ length: 1_000 }, () => read.get([1]))]
    },
  },
  {
    name: 'script of 100 inserts with literals',
    calls: 2,
    start: async ({ db }) => {
      await db.execute('CREATE TABLE note (id INTEGER PRIMARY KEY, title, body)')
      const insert = (i: number): string =>
        `INSERT OR REPLACE INTO note (id, title, body) VALUES (${i}, 'title', 'body ${i}');`
      const script = Array.from({ length: 100 }, (_, i) => insert(i)).join('\n')
      return [() => db.execute(script)]
    },
  },
]

/** Returns the CPU time of all threads for one call, in microseconds. */
async function runBlock(callers: Callers, calls: number): Promise<number> {
  const before = process.cpuUsage()
  await Promise.all(
    callers.map(async (call) => {
      for (let i = 0; i < calls; i++) await call()
    }),
  )
  const { user, system } = process.cpuUsage(before)
  return (user + system) / (callers.length * calls)
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!
}

const directories = [makeDirectory('off'), makeDirectory('on')] as const
const limits = { statementStatisticsMax: 0, slowStatementMs: Infinity }
const nodes = [
  await open({ dataDir: directories[0], bootstrap: true, limits }),
  await open({ dataDir: directories[1], bootstrap: true }),
]
for (const { name, calls, start } of LOADS) {
  if (!name.includes(process.argv[3] ?? '')) continue
  const sides = await Promise.all(nodes.map(start))
  const times: [number[], number[]] = [[], []]
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    for (const side of round % 2 ? [0, 1] : [1, 0]) {
      const us = await runBlock(sides[side]!, calls)
      if (round >= 0) times[side]!.push(us)
    }
  }
  const percents = times[1].map((us, i) => 100 * (us / times[0][i]! - 1)).sort((a, b) => a - b)
  // The 95% confidence interval of the median.
  const [low, high] = [-1, 1].map(
    (sign) => percents[Math.floor(ROUNDS / 2 + sign * ROUNDS ** 0.5)]!,
  )
  const overhead = `${median(percents).toFixed(1)}% (${low!.toFixed(1)} to ${high!.toFixed(1)})`
  console.log(`${name}: ${median(times[0]).toFixed(0)} µs without statistics, overhead ${overhead}`)
}
await Promise.all(nodes.map((ql) => ql.close({ drainMs: 0 })))
for (const directory of directories) removeDirectory(directory)
