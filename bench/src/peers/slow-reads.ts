// Delays each read of LevelDB, as a slow disk without a file cache does. The module is preloaded
// into all threads of a process, which share its setting and its counter. LevelDB maps its files
// into memory, so a delay of system calls would miss its reads.

import { createRequire } from 'node:module'
import { setTimeout as pause } from 'node:timers/promises'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'

type Reads = Record<'_getSync' | '_get' | '_getMany', (...args: unknown[]) => unknown>

const KEY = 'quorumlite-bench-slow-reads'
const SLOTS = { readMs: 0, delayedReads: 1 }

if (isMainThread) setEnvironmentData(KEY, new SharedArrayBuffer(8))
const shared = new Int32Array(getEnvironmentData(KEY) as SharedArrayBuffer)

/** Sets the time of a read, and returns the number of reads that have been delayed so far. */
export function delayReads(readMs: number): number {
  Atomics.store(shared, SLOTS.readMs, readMs)
  return Atomics.load(shared, SLOTS.delayedReads)
}

/** Counts a read, and returns its delay. */
function beginRead(): number {
  const readMs = Atomics.load(shared, SLOTS.readMs)
  if (readMs > 0) Atomics.add(shared, SLOTS.delayedReads, 1)
  return readMs
}

const requireAsNode = createRequire(import.meta.resolve('@quorumlite/node'))
const level = requireAsNode('classic-level') as { ClassicLevel: { prototype: Reads } }
const { prototype } = level.ClassicLevel

const readSync = prototype['_getSync']
prototype['_getSync'] = function (...args) {
  const readMs = beginRead()
  if (readMs > 0) Atomics.wait(shared, SLOTS.readMs, readMs, readMs)
  return readSync.apply(this, args)
}

for (const method of ['_get', '_getMany'] as const) {
  const read = prototype[method]
  prototype[method] = async function (...args) {
    const result = await read.apply(this, args)
    const readMs = beginRead()
    if (readMs > 0) await pause(readMs)
    return result
  }
}
