// Measures one load on several systems, in alternating slices.

import { setTimeout as pause } from 'node:timers/promises'
import { proportionalBytes, startCpuTimer } from '../cluster/process-usage.ts'
import type { SuiteOptions } from '../suite.ts'
import { metricOf } from './metric-of.ts'
import type { Circumstance } from './circumstances.ts'
import type { Sample } from './comparison.ts'
import type { CostLoad, Load, RateLoad } from './loads/loads.ts'
import type { Sizes } from './loads/workload.ts'
import { PathCounter, PathCounts } from './path-counts.ts'
import type { Servers } from './servers/servers.ts'
import type { Service } from './service.ts'

export interface Contestant {
  readonly name: string
  readonly servers: Servers
  /** Returns one of the processes for clients, which is started at the first call, or a new one. */
  readonly service: (index: number | undefined) => Service
  readonly circumstance?: Circumstance | undefined
}

export interface Measured {
  readonly contestant: Contestant
  /** One sample for each round. */
  readonly samples: readonly Sample[]
  /** Only quorumlite has counts, and only for a load that `watchesServices`. */
  readonly counts?: PathCounts | undefined
}

interface Options extends Pick<
  SuiteOptions,
  'seconds' | 'warmUpSeconds' | 'repeats' | 'progress' | 'remark'
> {
  /** No workload has run yet. */
  readonly isCold: boolean
  readonly sizes: Sizes
}

/** Before the first workload, V8 has compiled nothing of a node. */
const COLD_WARM_UPS = 5
/** All warm up at the same time. Only the clients of native servers need it, so they end sooner. */
const NATIVE_WARM_UP_SHARE = 1 / 4
/** After a load, V8 shrinks its heaps for half a minute. */
const IDLE_WARM_UPS = 10
/** Longer than other slices, to include the work that idle servers do only now and then. */
const IDLE_SLICES = 4
/** A caller begins its first call in any slice, and no second one in a slice as short as this. */
const ONE_CALL_SECONDS = 0.01
/** With the default duration, a cold start is measured for 10 s. */
const COLD_SLICES = 10
/** Elections are random, and vary more than rates. */
const FREEZES_PER_REPEAT = 2
/** Followers measure the leader's heartbeats meanwhile. */
const CALM_MS = 2_000

/** Returns the results in the order of the contestants. */
export async function measureLoad(
  load: Load,
  contestants: readonly Contestant[],
  options: Options,
): Promise<Measured[]> {
  if (!('cost' in load)) return measureRate(load, contestants, options)
  const samples = await measureCost(load, contestants, options)
  return contestants.map((contestant, i) => ({ contestant, samples: samples[i] ?? [] }))
}

/** Whether the event loops of the services and the paths of their calls are measured. */
export function watchesServices(load: Load): boolean {
  if ('cost' in load) return false
  return (
    load.takesCircumstances ??
    (load.embedded === 'all' || load.processes !== undefined || 'control' in load.bars)
  )
}

interface Run extends Contestant {
  readonly table: string
  /** The processes in which the callers run. A restart replaces them. */
  services: readonly Service[]
  readonly counts: PathCounts
}

let tableCount = 0

/** Creates the tables and the clients, and warms up. */
async function start(
  load: Load,
  contestants: readonly Contestant[],
  { warmUpSeconds, isCold, sizes, progress, remark }: Options,
): Promise<Run[]> {
  progress(`${load.name}: creating the tables`)
  const runs = await forAll(contestants, async (contestant) => {
    const table = `t${++tableCount}`
    const checkDataSize = await watchDataSize(load, contestant, remark)
    const services = await startCallers(load, contestant, { ...sizes, table })
    await checkDataSize?.()
    return { ...contestant, services, table, counts: new PathCounts() }
  })
  progress(`${load.name}: warming up`)
  if ('isFirst' in load) return runs
  await forAll(runs, ({ servers, services, table }) => {
    const share = servers.isJavaScript || 'usesOrm' in load ? 1 : NATIVE_WARM_UP_SHARE
    const seconds = warmUpSeconds * share * (isCold ? COLD_WARM_UPS : 1)
    return Promise.all(services.map((each) => each.call('run', { table, seconds, isWarmUp: true })))
  })
  return runs
}

/** Starts the workload in each of its processes, and returns those. */
async function startCallers(
  load: Load,
  { name, servers, service }: Contestant,
  context: Sizes & { readonly table: string; readonly isResumed?: boolean },
): Promise<Service[]> {
  const rateLoad: Partial<RateLoad> = 'cost' in load ? {} : load
  const { embedded: role, processes = role === 'all' ? 3 : 1, pageCacheMib, startsCold } = rateLoad
  // Release 0.6 has no page cache.
  const client = pageCacheMib && name !== 'base' ? { pageCacheBytes: pageCacheMib * 2 ** 20 } : {}
  const embedding = role ? await servers.processesOf?.(role, client) : undefined
  const services =
    embedding ?? Array.from({ length: processes }, (_, i) => service(startsCold ? undefined : i))
  const credential = rateLoad.usesWriteToken && 'write token'
  const target = embedding ? ({ kind: 'embedded' } as const) : await servers.target(credential)
  for (const [index, each] of services.entries())
    await each.call('start', {
      ...context,
      dataBytes: 'takesCircumstances' in load ? context.dataBytes : undefined,
      load: load.name,
      target:
        target.kind === 'remote'
          ? { ...target, options: { ...target.options, ...client } }
          : target,
      concurrent: 'concurrent' in load && name !== 'default mode',
      contestant: name,
      share: { index, count: services.length },
    })
  return services
}

/**
 * For a circumstance with little page memory, returns a function that throws unless the database has
 * grown by the promised multiple of that memory. The data of earlier loads does not count.
 */
async function watchDataSize(
  load: Load,
  { name, servers: { metrics }, circumstance }: Contestant,
  remark: Options['remark'],
): Promise<(() => Promise<void>) | undefined> {
  const promised = circumstance?.dataPerMemory
  if (promised === undefined || !metrics) return undefined
  const mibOf = async (metric: string): Promise<number> =>
    Math.max(...(await metrics()).map((each) => metricOf(each, metric))) / 2 ** 20
  const beforeMib = await mibOf('database_bytes')
  return async () => {
    const dataMib = (await mibOf('database_bytes')) - beforeMib
    const multiple = dataMib / (await mibOf('page_memory_limit_bytes'))
    const found = `${dataMib.toFixed(1)} MiB of data are ${multiple.toFixed(2)} times the page memory`
    if (multiple < promised) throw new Error(`${found}, instead of ${promised} times`)
    remark(`${load.name}, with ${name}: ${found}.`)
  }
}

/** Verifies the tables, and closes the clients. */
async function finish(runs: readonly Run[]): Promise<void> {
  await forAll(runs, ({ services, table }) =>
    Promise.all(services.map((service) => service.call('finish', { table }))),
  )
}

async function measureRate(
  load: RateLoad,
  contestants: readonly Contestant[],
  options: Options,
): Promise<Measured[]> {
  const runs = await start(load, contestants, options)
  const rounds = load.isFirst ? { ...options, repeats: 1, seconds: ONE_CALL_SECONDS } : options
  const counter = watchesServices(load) ? new PathCounter() : undefined
  const samples = await inRounds(load, runs, rounds, async (run) => {
    await counter?.settled(run.servers)
    if (run.circumstance?.restarts || load.startsCold) await restart(load, run, options.sizes)
    const slice = (): Promise<Sample> =>
      measureSlice(load, run, rounds.seconds * (load.startsCold ? COLD_SLICES : 1))
    return counter ? counter.count(run.servers, run.counts, slice) : slice()
  })
  for (const { servers } of runs) await counter?.settled(servers)
  await finish(runs)
  return runs.map((run, i) => ({
    contestant: run,
    samples: samples[i] ?? [],
    counts: counter && run.servers.metrics ? run.counts : undefined,
  }))
}

async function restart(load: Load, run: Run, sizes: Sizes): Promise<void> {
  await finish([run])
  if (run.circumstance?.restarts) await run.servers.restart?.()
  run.services = await startCallers(load, run, { ...sizes, table: run.table, isResumed: true })
}

async function measureSlice(
  load: Load,
  { servers, services, table }: Run,
  seconds: number,
): Promise<Sample> {
  await using _ = await servers.slowDown?.()
  const cpuSeconds = startCpuTimer(() => [
    ...new Set([...servers.pids(), ...services.map(({ pid }) => pid)]),
  ])
  const command = { table, seconds, measuresLoop: watchesServices(load) }
  const slices = await Promise.all(services.map((each) => each.call('run', command)))
  const operations = slices.reduce((sum, slice) => sum + slice.operations, 0)
  // The callers of all processes begin together, and the last to end decides the duration.
  const tookSeconds = Math.max(...slices.map((slice) => slice.seconds))
  return { value: operations / tookSeconds, cpuSecondsPerOp: cpuSeconds() / operations, slices }
}

async function measureCost(
  load: CostLoad,
  contestants: readonly Contestant[],
  options: Options,
): Promise<Sample[][]> {
  const { seconds, warmUpSeconds, repeats, progress } = options
  switch (load.cost) {
    case 'memory':
      progress(load.name)
      await pause(warmUpSeconds * 1000)
      return contestants.map(({ servers }) => {
        const bytes = servers.pids().reduce((sum, pid) => sum + proportionalBytes(pid), 0)
        return [{ value: bytes / 2 ** 20 }]
      })
    case 'idle': {
      await finish(await start(load, contestants, options))
      progress(`${load.name}: waiting`)
      await pause(IDLE_WARM_UPS * warmUpSeconds * 1000)
      // Idle systems do not disturb each other, so all are measured at the same time.
      const samples = contestants.map((): Sample[] => [])
      for (let round = 0; round < repeats; round++) {
        progress(`${load.name}: round ${round + 1} of ${repeats}`)
        const timers = contestants.map(({ servers }) => startCpuTimer(() => servers.pids()))
        await pause(IDLE_SLICES * seconds * 1000)
        for (const [i, cpuSeconds] of timers.entries()) {
          samples[i]!.push({ value: (cpuSeconds() * 1000) / (IDLE_SLICES * seconds) })
        }
      }
      return samples
    }
    case 'freeze': {
      // Each cluster has its calm while the others are measured.
      const calmMs = CALM_MS / contestants.length
      await pause(CALM_MS - calmMs)
      const rounds = { ...options, repeats: FREEZES_PER_REPEAT * repeats }
      return inRounds(load, contestants, rounds, async ({ servers }) => {
        await pause(calmMs)
        return { value: await servers.freezeLeader!() }
      })
    }
  }
}

/** Every other round is in reverse, so that no contestant always follows the same one. */
async function inRounds<T extends { readonly name: string }>(
  load: Load,
  contestants: readonly T[],
  { repeats, progress }: Options,
  measure: (contestant: T) => Promise<Sample>,
): Promise<Sample[][]> {
  const samples = contestants.map((): Sample[] => [])
  for (let round = 0; round < repeats; round++) {
    progress(`${load.name}: round ${round + 1} of ${repeats}`)
    const order = [...contestants.keys()]
    for (const i of round % 2 === 0 ? order : order.toReversed()) {
      samples[i]!.push(await named(contestants[i]!, measure))
    }
  }
  return samples
}

function forAll<T extends { readonly name: string }, R>(
  contestants: readonly T[],
  work: (contestant: T) => Promise<R>,
): Promise<R[]> {
  return Promise.all(contestants.map((contestant) => named(contestant, work)))
}

async function named<T extends { readonly name: string }, R>(
  contestant: T,
  work: (contestant: T) => Promise<R>,
): Promise<R> {
  try {
    return await work(contestant)
  } catch (cause) {
    throw new Error(`the load failed on ${contestant.name}`, { cause })
  }
}
