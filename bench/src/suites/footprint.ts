import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { medianOf } from '@quorumlite/harness/median'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { MIB } from '../cluster/large-database.ts'
import { anonymousBytes, startCpuTimer } from '../cluster/process-usage.ts'
import { install, InstalledCluster, type Service } from '../footprint/installed-cluster.ts'
import type { Writes } from '../footprint/service-process.ts'
import { type Result, scaleSize, type Suite, type SuiteOptions } from '../suite.ts'

type Figures = Record<string, number>
/** Measures the package with this entry point once. */
type Measure = (entryUrl: string, options: SuiteOptions) => Promise<Figures>

const STARTS = 7
const LARGE = { count: 300, valueBytes: 1_000_000 }
const SMALL = { count: 8_000, valueBytes: 100 }

const MEASUREMENTS: Record<string, Measure> = {
  'first query': firstQuery,
  'idle node': idle({ hasServices: false }),
  'idle gateway and archive': idle({ hasServices: true }),
  'small inserts': writing(SMALL, SMALL),
  'concurrent inserts': writing({ ...SMALL, count: 100_000, callers: 64 }),
  '1 MB overwrites': writing({ ...LARGE, keys: 32 }),
  '1 MB appends': writing(LARGE),
  '1 MB JSON overwrites': writing({ ...LARGE, keys: 32, isText: true }),
  '1 MB JSON appends': writing({ ...LARGE, isText: true }),
  failover,
}

export const footprint: Suite = {
  name: 'footprint',
  summary: 'startup time, memory, CPU and disk usage of the installed package, vs. --base',
  defaults: { seconds: 20, warmUpSeconds: 0 },
  async run(options) {
    const directory = makeDirectory('installed')
    try {
      options.progress('installing')
      const checkouts = [join(import.meta.dirname, '../../..'), options.base ?? []].flat()
      const entries = checkouts.map((it, i) => install(it, join(directory, String(i))))
      const results: Result[] = []
      for (const name of Object.keys(MEASUREMENTS).filter(options.selects))
        results.push(...(await compare(name, entries, options)))
      return results
    } finally {
      removeDirectory(directory)
    }
  },
}

/** Alternates between the packages, and returns one result for the median of each figure. */
async function compare(name: string, entries: string[], options: SuiteOptions): Promise<Result[]> {
  const runs = entries.map((): Figures[] => [])
  for (let repeat = 1; repeat <= options.repeats; repeat++) {
    options.progress(`${name}: repeat ${repeat} of ${options.repeats}`)
    for (const [i, entry] of entries.entries())
      runs[i]!.push(await MEASUREMENTS[name]!(entry, options))
  }
  return Object.keys(runs[0]![0]!).map((figure) => {
    const [ours = NaN, base] = runs.map((all) => medianOf(all.map((it) => it[figure]!)))
    const extra = base === undefined ? { ours } : { ours, base, ratio: ours / base }
    return { name: `${name}: ${figure}`, extra }
  })
}

async function firstQuery(entryUrl: string, options: SuiteOptions): Promise<Figures> {
  await using cluster = await InstalledCluster.start(entryUrl, { size: 1 })
  const restarts = async (service: Service): Promise<number> => {
    const times = []
    for (let i = 0; i < scaleSize(STARTS, options); i++) {
      await service.call('close')
      await service.kill()
      times.push(await timed(() => service.start()))
    }
    await service.kill()
    return medianOf(times)
  }
  return { connectMs: await restarts(cluster.client), openMs: await restarts(cluster.nodes[0]!) }
}

function idle({ hasServices }: { hasServices: boolean }): Measure {
  return async (entryUrl, { seconds }) => {
    await using cluster = await InstalledCluster.start(entryUrl, { size: 3, hasServices })
    await pause(seconds * 1000)
    const bytes = cluster.nodes.reduce((sum, { pid }) => sum + anonymousBytes(pid), 0)
    return { anonymousMiB: bytes / cluster.nodes.length / MIB }
  }
}

/** Writes from the remote client, and then kills and restarts a follower. */
function writing(measured: Writes, warmUp?: Writes): Measure {
  return async (entryUrl, options) => {
    await using cluster = await InstalledCluster.start(entryUrl, { size: 3 })
    const { client, nodes } = cluster
    const write = (it: Writes): Promise<unknown> =>
      client.call({ writes: { ...it, count: scaleSize(it.count, options) } })
    if (warmUp) await write(warmUp)
    const count = scaleSize(measured.count, options)
    const cpuSeconds = startCpuTimer(() => [client, ...nodes].map(({ pid }) => pid))
    const perSecond = (1000 * count) / (await timed(() => write(measured)))
    const cpuMsEach = (1000 * cpuSeconds()) / count
    const diskMiB = cluster.diskBytes / MIB
    const follower = await cluster.find('follower')
    await follower.kill()
    return { perSecond, cpuMsEach, diskMiB, restartMs: await timed(() => follower.start()) }
  }
}

async function failover(entryUrl: string, options: SuiteOptions): Promise<Figures> {
  await using cluster = await InstalledCluster.start(entryUrl, { size: 3 })
  const write = (count: number) => cluster.client.call({ writes: { ...SMALL, count } })
  const times = []
  for (let i = 0; i < scaleSize(STARTS, options); i++) {
    await write(100)
    const leader = await cluster.find('leader')
    times.push(await timed(() => leader.kill().then(() => write(1))))
    await leader.start()
  }
  return { nextWriteMs: medianOf(times) }
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}
