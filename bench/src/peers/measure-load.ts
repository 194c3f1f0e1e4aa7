// Measures one load on several systems, in alternating slices.

import { setTimeout as pause } from 'node:timers/promises'
import { proportionalBytes, startCpuTimer } from '../cluster/process-usage.ts'
import type { SuiteOptions } from '../suite.ts'
import type { Sample } from './comparison.ts'
import type { CostLoad, Load, RateLoad } from './loads/loads.ts'
import type { Servers } from './servers/servers.ts'
import type { Service } from './service.ts'

export interface Contestant {
  readonly name: string
  readonly servers: Servers
  /** The process of its clients. */
  readonly service: Service
  /** Whether it runs the loads for `concurrent` with that option. */
  readonly concurrent: boolean
}

interface Options extends Pick<SuiteOptions, 'seconds' | 'warmUpSeconds' | 'repeats' | 'progress'> {
  /** No workload has run yet. */
  readonly isCold: boolean
}

/** Before the first workload, V8 has compiled nothing of a node. */
const COLD_WARM_UPS = 5
/** All warm up at the same time. Only the clients of native servers need it, so they end sooner. */
const NATIVE_WARM_UP_SHARE = 1 / 4
/** After a load, V8 shrinks its heaps for half a minute. */
const IDLE_WARM_UPS = 10
/** Longer than other slices, to include the work that idle servers do only now and then. */
const IDLE_SLICES = 4
/** Elections are random, and vary more than rates. */
const FREEZES_PER_REPEAT = 2
/** Followers measure the leader's heartbeats meanwhile. */
const CALM_MS = 2_000

/** Returns the samples of each contestant, one for each round. */
export function measureLoad(
  load: Load,
  contestants: readonly Contestant[],
  options: Options,
): Promise<Sample[][]> {
  return 'cost' in load
    ? measureCost(load, contestants, options)
    : measureRate(load, contestants, options)
}

interface Run extends Contestant {
  readonly table: string
}

let tableCount = 0

/** Creates the tables and the clients, and warms up. */
async function start(
  load: Load,
  contestants: readonly Contestant[],
  { warmUpSeconds, isCold, progress }: Options,
): Promise<Run[]> {
  progress(`${load.name}: warming up`)
  const runs = await forAll(contestants, async (contestant) => {
    const { servers } = contestant
    const table = `t${++tableCount}`
    const role = 'embedded' in load && load.embedded
    const embedding = role ? await servers.processOf?.(role) : undefined
    const service = embedding ?? contestant.service
    await service.call('start', {
      table,
      load: load.name,
      target: embedding ? { kind: 'embedded' } : await servers.target(),
      concurrent: 'concurrent' in load && contestant.concurrent,
    })
    return { ...contestant, service, table }
  })
  await forAll(runs, ({ servers, service, table }) => {
    const share = servers.isJavaScript ? 1 : NATIVE_WARM_UP_SHARE
    const seconds = warmUpSeconds * share * (isCold ? COLD_WARM_UPS : 1)
    return service.call('run', { table, seconds, isWarmUp: true })
  })
  return runs
}

/** Verifies the tables, and closes the clients. */
async function finish(runs: readonly Run[]): Promise<void> {
  await forAll(runs, ({ service, table }) => service.call('finish', { table }))
}

async function measureRate(
  load: RateLoad,
  contestants: readonly Contestant[],
  options: Options,
): Promise<Sample[][]> {
  const { seconds } = options
  const runs = await start(load, contestants, options)
  const samples = await inRounds(load, runs, options, async ({ servers, service, table }) => {
    const cpuSeconds = startCpuTimer(() => [...servers.pids(), service.pid])
    const { operations, opsPerSecond } = await service.call('run', { table, seconds })
    return { value: opsPerSecond, cpuSecondsPerOp: cpuSeconds() / operations }
  })
  await finish(runs)
  return samples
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
      // Each cluster has its calm while the others take their turns.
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
