import type { PageStore } from '@quorumlite/sqlite'
import type { ForkOrigin } from '../protocol/page-messages.ts'
import type { ConnectionPool } from '../reader/connection-pool.ts'
import type { DatabaseWriter, WriterCounters } from '../writer/database-writer.ts'

/** A database whose pages are in memory. */
export interface Database {
  readonly name: string
  /** Databases of one family may have pages in common; 0: unknown. */
  readonly family: number
  readonly store: PageStore
  readonly writer: DatabaseWriter
  readonly readers: ConnectionPool
  /** Added to versions of the store in checkpoints, whose versions continue after an eviction. */
  readonly versionOffset: number
  readonly origin: ForkOrigin | undefined
  /** The eviction sweep in which it was used last. */
  lastUse: number
  /** `remotePinsTaken` of the store at the last sweep. It changes when a reader thread uses the database. */
  remotePinsTaken: number
  /** It must not be evicted, whichever database is used meanwhile. */
  isKept: boolean
}

/** A database whose pages are only on disk, in the last checkpoint. */
export interface EvictedDatabase {
  readonly name: string
  readonly family: number
  readonly pageCount: number
  readonly checksum: string
  /** The version in checkpoints. */
  readonly version: number
  readonly counters: WriterCounters
}
