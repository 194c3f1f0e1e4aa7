// Keeps the memory of unreferenced buffers in a worker thread down to a few MiB, by triggering the
// garbage collector. V8 counts only its own heap, where a buffer of 1 MiB takes about a hundred
// bytes. So 32 MiB or more of dead buffers could accumulate in each thread, and malloc rarely
// returns that memory to the system. Collecting the young generation takes a few tenths of a
// millisecond.

import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Clock } from './clock.ts'

/**
 * The minimum time between two checks. Reading the heap statistics is too slow to do for every
 * message.
 */
const CHECK_MS = 25
/**
 * A collection is triggered when the buffers have grown by this much. The value is below the 8 MiB
 * of new buffers after which V8 marks the whole heap, using all its threads.
 */
const GARBAGE_BYTES_MAX = 3 << 20
const EXPOSE_ATTEMPTS = 5

type Collect = (options: { readonly type: 'minor' }) => void

let check: (() => void) | undefined

/**
 * Enables `collectBuffers` in this thread. Call it only in quorumlite's own workers, never in the
 * application's thread.
 */
export function startBufferCollector(clock: Clock): void {
  // Bun has no V8, and walks the whole heap to imitate its statistics. That can take longer than
  // CHECK_MS, so that the thread would do it for every message.
  if ('bun' in process.versions) return
  // Finding the collector creates V8 contexts, which an idle node does not need.
  let collect: Collect | undefined
  let keptBytes = bufferBytes()
  let checkedMs = clock.nowMs()
  check = () => {
    const nowMs = clock.nowMs()
    if (nowMs - checkedMs < CHECK_MS) return
    checkedMs = nowMs
    const bytes = bufferBytes()
    const isAboveLimit = bytes > keptBytes + GARBAGE_BYTES_MAX
    if (isAboveLimit) {
      collect ??= findCollector() ?? (() => undefined)
      collect({ type: 'minor' })
    }
    if (isAboveLimit || bytes < keptBytes) keptBytes = bufferBytes()
  }
}

/**
 * Collects dead buffers if too many have accumulated. It is called wherever messages enter or leave
 * a thread, so that an idle thread needs no timer.
 */
export function collectBuffers(): void {
  check?.()
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory
}

/**
 * Returns V8's function `gc`, which exists only in contexts created under `--expose-gc`. That flag
 * applies to the whole process, so if it is off, it is set just long enough to create one context.
 * Another worker that does the same may clear the flag too early, which is why there are several
 * attempts.
 */
function findCollector(): Collect | undefined {
  const ofNewContext = (): Collect | undefined =>
    runInNewContext('globalThis.gc') as Collect | undefined
  let collect = ofNewContext()
  for (let attempt = 0; !collect && attempt < EXPOSE_ATTEMPTS; attempt++) {
    setFlagsFromString('--expose-gc')
    collect = ofNewContext()
    setFlagsFromString('--no-expose-gc')
  }
  return collect
}
