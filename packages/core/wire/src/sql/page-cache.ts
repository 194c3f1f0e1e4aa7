// A driver that cannot read the memory of a node runs its transactions on a page cache. The cache
// needs SQLite, so it is implemented in @quorumlite/sql and passed to the driver.

import type {
  CacheState,
  FetchedPages,
  FetchPagesRequest,
  GrantInfo,
} from '../../generated/messages.js'
import type { GrantWriter, LocalTransactions } from './local-connection.ts'
import type { SlowPath } from './slow-path.ts'

export type {
  CacheState,
  CacheUpdate,
  FetchedPages,
  FetchPagesRequest,
} from '../../generated/messages.js'

/** Requests pages from one node. Resolves with undefined if the request fails or times out. */
export type FetchPages = (request: FetchPagesRequest) => Promise<FetchedPages | undefined>

/** The nodes from which a cache fetches pages. */
export interface PageOrigins {
  /** The node on this machine, which is tried first. */
  readonly local: FetchPages | undefined
  readonly leader: FetchPages
}

export interface PageCache extends Pick<LocalTransactions, 'inTimeSlice' | 'tablesOf'> {
  /** The cached version of a database. Undefined until SQLite, which the first call loads, is ready. */
  versionOf(database: string): string | undefined
  /** Applies the update of a grant, and begins to write on top of the resulting version. */
  beginWriting(database: string, grant: GrantInfo, origins: PageOrigins): GrantWriter | SlowPath
  countTransaction(path: SlowPath | 'local'): void
  /** Returns the counts since the previous call. */
  takeCounts(): Omit<CacheState, 'checksum'>
  /** Erases all pages, and frees the memory. The cache can still be used afterward. */
  clear(): void
}
