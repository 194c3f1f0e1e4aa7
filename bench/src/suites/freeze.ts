import { setTimeout as pause } from 'node:timers/promises'
import { importFromBase } from '../cluster/base-build.ts'
import { BenchCluster } from '../cluster/cluster.ts'
import type { Result, Suite } from '../suite.ts'

const ROUNDS = 9
/** Followers measure the leader's heartbeats meanwhile. */
const CALM_MS = 2_000
const INSERT = 'INSERT INTO kv(v) VALUES(1)'

interface Build {
  readonly BenchCluster: typeof BenchCluster
}

export const freeze: Suite = {
  name: 'freeze',
  summary: 'time until writes succeed again after SIGSTOP to the leader; beside --base, if given',
  async run({ base, progress, selects }) {
    if (!selects('freeze')) return []
    if (base === undefined) return [await measure('freeze', { BenchCluster }, progress)]
    const build = (await importFromBase(base, 'cluster/cluster.js')) as Build
    const [theirs, ours] = await Promise.all([
      measure('freeze, base', build, progress),
      measure('freeze', { BenchCluster }, progress),
    ])
    const ratio = ours.extra!['medianMs']! / theirs.extra!['medianMs']!
    return [theirs, { ...ours, reference: `${ratio.toFixed(2)}x the time of the base` }]
  },
}

async function measure(
  name: string,
  build: Build,
  progress: (line: string) => void,
): Promise<Result> {
  await using cluster = await build.BenchCluster.start()
  await using client = await cluster.connect()
  await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
  const awayMs: number[] = []
  for (let round = 1; round <= ROUNDS; round++) {
    await pause(CALM_MS)
    await client.execute(INSERT)
    const { child } = cluster.nodes[await cluster.leader(client)]!
    const began = performance.now()
    child.kill('SIGSTOP')
    await client.execute(INSERT).finally(() => child.kill('SIGCONT'))
    awayMs.push(performance.now() - began)
    progress(`${name}, round ${round}: ${Math.round(awayMs.at(-1)!)} ms`)
  }
  const sorted = awayMs.toSorted((a, b) => a - b)
  const medianMs = sorted[Math.floor(ROUNDS / 2)]!
  return { name, extra: { medianMs, worstMs: sorted.at(-1)!, rounds: ROUNDS } }
}
