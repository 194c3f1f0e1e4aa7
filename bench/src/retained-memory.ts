import { setTimeout as pause } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** The memory of this process after a garbage collection. */
export async function retainedMemory(): Promise<NodeJS.MemoryUsage> {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
  // Another thread frees the buffers.
  await pause(100)
  return process.memoryUsage()
}
