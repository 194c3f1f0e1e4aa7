/** The options of a node that concern its SQL worker. */
export interface SqlOptions {
  /** False: each commit is published before the next request runs. Slow; a reference for tests. */
  readonly pipeline: boolean
  /** Threads for long queries. 0: they run in the SQL worker, in time slices. */
  readonly readerThreads: number
  readonly limits: {
    /** WebAssembly memory for all databases together. */
    readonly memoryBytesMax: number
    /** Page records of one log entry. A larger commit is split into fragments. */
    readonly fragmentBytesMax: number
    /** A database that was not used for so long may be evicted. */
    readonly evictIdleMs: number
  }
}
