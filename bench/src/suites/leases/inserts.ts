import type { Result, SuiteOptions } from '../../suite.ts'
import { ReadingCluster } from './reading-cluster.ts'
import { measureRounds, rowOf } from './rounds.ts'

const LOADS = [
  { name: 'inserts: 1 caller', callers: 1 },
  { name: 'inserts: 64 callers', callers: 64 },
]

/** Compares the rate of inserts with that of `--base`, while all nodes of both builds read. */
export async function measureInsertsWhileReading(options: SuiteOptions): Promise<Result[]> {
  const { base, seconds, warmUpSeconds, selects, progress, remark } = options
  const loads = LOADS.filter(({ name }) => selects(name))
  if (loads.length === 0) return []
  if (base === undefined) {
    remark('The inserts were skipped: they need --base DIR, another checkout.')
    return []
  }
  await using theirs = await ReadingCluster.start({ checkout: base })
  await using ours = await ReadingCluster.start()
  const sides = [ours, theirs] as const
  progress('inserts: warming up')
  await Promise.all(sides.map((side) => side.warmUp(options)))
  const results: Result[] = []
  for (const load of loads) {
    // Batches of writes take paths of their own, which one caller has not warmed up.
    if (load.callers > 1) {
      await Promise.all(sides.map((side) => side.measureSlice(warmUpSeconds / 2, load)))
    }
    const rounds = await measureRounds(
      options,
      load.name,
      sides,
      async (side) => (await side.measureSlice(seconds, load)).opsPerSecond,
    )
    const bar = { of: 'ratio', is: 'at least', value: 0.9 } as const
    results.push(rowOf(`${load.name} (1/s)`, rounds, 'base', bar))
  }
  return results
}
