import { createMemory, type WebAssemblyMemory } from '@quorumlite/sqlite'

/**
 * Memory for an engine that lives for one seed at most. V8 counts WebAssembly memory that is not shared, and runs a full garbage
 * collection for every 64 MiB of it. That happens several times a seed, and each time V8 also discards compiled code.
 */
export function createSharedMemory(): WebAssemblyMemory {
  return createMemory({ initialBytes: 0, shared: true })
}
