import type { PageBatch } from './page-batch.ts'

// Databases that are idle are evicted from memory, and loaded again from disk when they are used.

export type EvictionCommand =
  | LoadPagesCommand
  | FailLoadCommand
  | ReserveMemoryCommand
  | CheckpointFinishedCommand
export type EvictionReport =
  | DatabaseEvicted
  | EvictionEnded
  | PagesRequested
  | LoadedPages
  | CheckpointRequested
  | MemoryReserved

/** The pages are only on disk. The replica sends commands for the database as before. */
export interface DatabaseEvicted {
  readonly kind: 'databaseEvicted'
  readonly database: number
}
/** The database was loaded, dropped, or replaced. */
export interface EvictionEnded {
  readonly kind: 'evictionEnded'
  readonly database: number
}
/** Requests the pages of an evicted database. `loadPages` repeats the number `load`. */
export interface PagesRequested {
  readonly kind: 'pagesRequested'
  readonly database: number
  readonly load: number
  /** The number of all pages. */
  readonly pageCount: number
}
export interface LoadedPages {
  readonly kind: 'loadedPages'
  readonly requestId: number
}

/** Pages of an evicted database, in order. Answer: `loadedPages` or `refused`. */
export interface LoadPagesCommand {
  readonly kind: 'loadPages'
  readonly requestId: number
  readonly database: number
  readonly load: number
  readonly pages: PageBatch
  readonly last: boolean
}

/** The pages on disk are corrupt. */
export interface FailLoadCommand {
  readonly kind: 'failLoad'
  readonly database: number
  readonly load: number
  readonly message: string
}

/** A checkpoint would allow evictions. Writes and loads wait until `checkpointFinished`. */
export interface CheckpointRequested {
  readonly kind: 'checkpointRequested'
}
/** The requested checkpoint has finished or failed. */
export interface CheckpointFinishedCommand {
  readonly kind: 'checkpointFinished'
}

/**
 * Makes room before a commit of another node is applied, which cannot be refused. The database is
 * loaded if it is evicted; 0: a new database. Answer: `memoryReserved`, also if no room can be
 * made. The replica can make a checkpoint meanwhile, because no commit is waiting for pages.
 */
export interface ReserveMemoryCommand {
  readonly kind: 'reserveMemory'
  readonly requestId: number
  readonly database: number
}
export interface MemoryReserved {
  readonly kind: 'memoryReserved'
  readonly requestId: number
}
