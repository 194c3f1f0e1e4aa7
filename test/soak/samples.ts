// What the soak measures from time to time, and whether that levels off.

import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { medianOf } from '@quorumlite/harness/median'
import type { Deployment } from './deployment.ts'
import type { Journal } from './journal.ts'

/** The title of each figure. Its lines are the instances, unless the figure names others. */
export const FIGURES = {
  heap: 'Heaps of all threads after a collection, MiB',
  threadHeap: 'Heap of a thread after a collection, in the instance that has the largest, MiB',
  resident: 'Resident memory after a collection, MiB',
  disk: 'Disk, MiB',
  descriptors: 'Open descriptors',
  latency: 'Median latency, ms',
  reference: 'CPU time of a fixed computation, ms',
} as const
export type Figure = keyof typeof FIGURES

/** An instance that is down, or does not answer, has no values. */
export interface Sample extends Record<Figure, Record<string, number>> {
  readonly minute: number
  /** The heap of each thread of each instance, in MiB. It tells where a leak is. */
  readonly threads: Record<string, number>
}

export interface Level {
  readonly figure: Figure
  readonly line: string
  /** The means of the second and of the last quarter of the run. */
  readonly early: number
  readonly late: number
  readonly hasGrown: boolean
}

/** The threads that every instance has. The sum of all heaps would hide a slow leak in one of them. */
const THREADS: Record<string, string> = {
  service: 'application',
  'service-thread-entry': 'gateway, archive',
  'replica-worker-entry': 'replica',
  'sql-worker-entry': 'SQL',
}

export const GROWTH_MAX = 0.1
const MIB = 1024 * 1024

export async function takeSample(deployment: Deployment, journal: Journal): Promise<Sample> {
  const minute = (performance.now() - journal.startMs) / 60_000
  const sample: Sample = {
    minute,
    heap: {},
    threadHeap: {},
    resident: {},
    disk: {},
    descriptors: {},
    latency: {},
    reference: { machine: measureMachine() },
    threads: {},
  }
  for (const [kind, times] of Object.entries(journal.latencies))
    if (times.length > 0) sample.latency[`${kind}s`] = medianOf(times.splice(0))
  for (const [i, instance] of deployment.instances.entries()) {
    const line = `instance ${i + 1}`
    const figures = instance.urls && (await instance.ask('measure').catch(() => undefined))
    if (!figures) continue
    for (const [thread, bytes] of Object.entries(figures.heapBytes)) {
      sample.threads[`${line}, ${thread}`] = bytes / MIB
      sample.heap[line] = (sample.heap[line] ?? 0) + bytes / MIB
      const name = THREADS[thread]
      if (name) sample.threadHeap[name] = Math.max(sample.threadHeap[name] ?? 0, bytes / MIB)
    }
    sample.resident[line] = figures.residentBytes / MIB
    sample.descriptors[line] = figures.descriptors
    sample.disk[line] = (await sizeOf(instance.dataDir)) / MIB
  }
  sample.disk['archive'] = (await sizeOf(deployment.archiveUrl)) / MIB
  return sample
}

/** Compares the last quarter of a run with the second, by when caches and histories have filled. */
export function compareLevels(samples: readonly Sample[]): Level[] {
  const minutes = samples.at(-1)?.minute ?? 0
  return (Object.keys(FIGURES) as Figure[]).flatMap((figure) =>
    linesOf(samples, figure).map((line) => {
      const [early, late] = [1, 3].map((quarter) => {
        const within = samples.filter(
          ({ minute }) => Math.ceil((4 * minute) / minutes) === quarter + 1,
        )
        const values = within.flatMap((it) => it[figure][line] ?? [])
        return values.reduce((sum, it) => sum + it, 0) / values.length
      }) as [number, number]
      const hasGrown = figure !== 'reference' && late > early * (1 + GROWTH_MAX)
      return { figure, line, early, late, hasGrown }
    }),
  )
}

export function linesOf(samples: readonly Sample[], figure: Figure): string[] {
  return [...new Set(samples.flatMap((it) => Object.keys(it[figure])))]
}

/**
 * Returns the CPU time of a fixed computation, in milliseconds. The speed of a virtual machine
 * changes with the load of its neighbours, and this tells whether a change of the latency is theirs.
 */
function measureMachine(): number {
  const times = Array.from({ length: 9 }, () => {
    const before = process.cpuUsage()
    const texts = new Map<number, string>()
    for (let i = 0; i < 20_000; i++) texts.set((i * 7919) % 10_007, `row ${i}`)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000
  })
  return medianOf(times)
}

/** Files come and go meanwhile. */
async function sizeOf(path: string): Promise<number> {
  const stats = await stat(path).catch(() => undefined)
  if (!stats?.isDirectory()) return stats?.size ?? 0
  let bytes = 0
  for (const name of await readdir(path).catch(() => [])) bytes += await sizeOf(join(path, name))
  return bytes
}
