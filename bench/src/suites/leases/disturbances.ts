import type { Result, SuiteOptions } from '../../suite.ts'
import { ReadingCluster, type Slice, WITHOUT_LEASES } from './reading-cluster.ts'
import { measureRounds, rowOf, type Round } from './rounds.ts'
import type { SlowPart } from './slow-io.ts'

interface Disturbance {
  readonly name: string
  readonly rowBytes?: number
  /** The length of a slice, as a multiple of `--seconds`. */
  readonly length?: number
  /** The slow node is counted from the leader: 0 is the leader, 1 and 2 are its followers. */
  readonly slow?: { readonly afterLeader: number; readonly part: SlowPart }
}

const DISTURBANCES: readonly Disturbance[] = [
  { name: 'disturbed: by nothing' },
  { name: 'disturbed: slow disk of the leader', slow: { afterLeader: 0, part: 'disk' } },
  { name: 'disturbed: slow disk of a follower', slow: { afterLeader: 1, part: 'disk' } },
  // The other follower is slow here, because the leader still distrusts the first one.
  { name: 'disturbed: slow link to a follower', slow: { afterLeader: 2, part: 'link' } },
  // Large rows fill the log quickly, so that checkpoints follow each other with default limits.
  { name: 'disturbed: checkpoints', rowBytes: 16 * 1024, length: 2 },
]

const CALLERS = 4

/** Measures how many reads of the healthy nodes stay local, and what the leases cost the writes. */
export async function measureDisturbances(options: SuiteOptions): Promise<Result[]> {
  const disturbances = DISTURBANCES.filter(({ name }) => options.selects(name))
  if (disturbances.length === 0) return []
  await using ours = await ReadingCluster.start()
  await using theirs = await ReadingCluster.start({ readLeases: false })
  options.progress('disturbed: warming up')
  await Promise.all([ours.warmUp(options), theirs.warmUp(options)])
  const results: Result[] = []
  for (const disturbance of disturbances) {
    const { name, rowBytes } = disturbance
    await ours.waitForLeases()
    const rounds = await measureRounds(options, name, [ours, theirs], (side) =>
      measureDisturbed(side, disturbance, options.seconds),
    )
    const of = (figure: keyof Figures): Round[] =>
      rounds.map(([own, other]) => [own[figure], other[figure]])
    const mostlyLocal = { of: 'ours', is: 'at least', value: 90 } as const
    const local = rowOf(`${name}, local reads (%)`, of('localPercent'), WITHOUT_LEASES, mostlyLocal)
    // No read is local without leases, so a ratio would say nothing.
    const { ratio: _, ...shares } = local.extra!
    const twice = { of: 'ratio', is: 'at most', value: 2 } as const
    results.push(rowOf(`${name}, p99 of writes (ms)`, of('p99Ms'), WITHOUT_LEASES, twice), {
      ...local,
      extra: shares,
    })
    if (rowBytes !== undefined && of('checkpointBytes').flat().includes(0)) {
      options.remark(`${name}: a slice met no checkpoint; use a higher --seconds`)
    }
  }
  return results
}

interface Figures {
  /** The share of local reads on the healthy node that has the fewest. */
  readonly localPercent: number
  readonly p99Ms: number
  readonly checkpointBytes: number
}

async function measureDisturbed(
  cluster: ReadingCluster,
  { rowBytes = 100, length = 1, slow }: Disturbance,
  seconds: number,
): Promise<Figures> {
  const leader = await cluster.processes.leader(cluster.client)
  const slowNode = slow && { index: (leader + slow.afterLeader) % 3, part: slow.part }
  const slice = await cluster.measureSlice(
    length * seconds,
    { callers: CALLERS, rowBytes },
    slowNode,
  )
  const healthy = slice.nodes.filter((_, i) => i !== slowNode?.index)
  const written = healthy.map(({ before, after }) => after.checkpointBytes - before.checkpointBytes)
  return {
    localPercent: Math.min(...healthy.map(localPercentOf)),
    p99Ms: slice.p99Ms,
    checkpointBytes: Math.max(...written),
  }
}

function localPercentOf({ before, after }: Slice['nodes'][number]): number {
  // The two counters are read a moment apart, so their quotient can be slightly above 1.
  return 100 * Math.min(1, (after.localReads - before.localReads) / (after.reads - before.reads))
}
