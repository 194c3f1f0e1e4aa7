// Limits the memory of unreferenced buffers in a worker to some MiB. V8 only counts its own heap,
// where a buffer of 1 MiB takes a hundred bytes, so 32 MiB or more may accumulate in each thread,
// and malloc rarely returns it. A collection of the young generation takes some tenths of a
// millisecond.

import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Clock } from './clock.ts'

/** The least time between two checks. Reading the heap statistics is too slow for each message. */
const CHECK_MS = 25
/** Below the 8 MiB of new buffers after which V8 marks the whole heap, on all its threads. */
const GARBAGE_BYTES_MAX = 3 << 20
const EXPOSE_ATTEMPTS = 5

type Collect = (options: { readonly type: 'minor' }) => void

let check: (() => void) | undefined

/** Enables `collectBuffers` in this thread. Only for our own workers. */
export function startBufferCollector(clock: Clock): void {
  const collect = findCollector()
  if (!collect) return
  let keptBytes = bufferBytes()
  let checkedMs = clock.nowMs()
  check = () => {
    const nowMs = clock.nowMs()
    if (nowMs - checkedMs < CHECK_MS) return
    checkedMs = nowMs
    const bytes = bufferBytes()
    const isAboveLimit = bytes > keptBytes + GARBAGE_BYTES_MAX
    if (isAboveLimit) collect({ type: 'minor' })
    if (isAboveLimit || bytes < keptBytes) keptBytes = bufferBytes()
  }
}

/** Called wherever messages enter or leave a thread, so that an idle thread needs no timer. */
export function collectBuffers(): void {
  check?.()
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory
}

/**
 * Only contexts that are created under `--expose-gc` have the function `gc`. The flag belongs to
 * the whole process: if it is off, it is set for the creation of one context. Another worker that
 * does the same may clear it too early, which takes another attempt.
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
