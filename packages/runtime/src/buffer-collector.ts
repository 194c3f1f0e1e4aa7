import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Clock } from './clock.ts'

const CHECK_MS = 25
/** Below the 8 MiB of new buffers after which V8 marks the whole heap, on all its threads. */
const GARBAGE_BYTES_MAX = 3 << 20

type Collect = (options: { readonly type: 'minor' }) => void

/**
 * Limits the memory of unreferenced buffers in this thread to some MiB. V8 only counts its own heap, where a buffer of 1 MiB
 * takes a hundred bytes, so 32 MiB or more may accumulate in each thread, and malloc rarely returns it. A collection of the
 * young generation takes some tenths of a millisecond.
 */
export function startBufferCollector(clock: Clock): void {
  const collect = exposeCollector()
  if (!collect) return
  let keptBytes = bufferBytes()
  const check = (): void => {
    const bytes = bufferBytes()
    const isAboveLimit = bytes > keptBytes + GARBAGE_BYTES_MAX
    if (isAboveLimit) collect({ type: 'minor' })
    if (isAboveLimit || bytes < keptBytes) keptBytes = bufferBytes()
    clock.setTimer(CHECK_MS, check)
  }
  check()
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory
}

/** Contexts that are created with `--expose-gc` have the function `gc`. Undefined if this V8 does not provide it. */
function exposeCollector(): Collect | undefined {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('globalThis.gc') as Collect | undefined
  setFlagsFromString('--no-expose-gc')
  return collect
}
