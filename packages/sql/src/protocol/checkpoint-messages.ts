// Checkpoints and snapshots read pinned versions of databases.

export type CheckpointCommand = PinDatabasesCommand | ReadPinnedPagesCommand | UnpinDatabasesCommand
export type CheckpointReport = Pinned | PinnedPages

/**
 * Pins the committed versions of all databases, after the commands sent before. Answer: `pinned`.
 */
export interface PinDatabasesCommand {
  readonly kind: 'pinDatabases'
  readonly requestId: number
  readonly pin: number
}
/**
 * Pages of a pinned database that changed after `sinceVersion` (0: all pages). Also a dropped
 * database stays readable. Answer: `pinnedPages`, or `refused` with ABORTED if the pin was
 * released.
 */
export interface ReadPinnedPagesCommand {
  readonly kind: 'readPinnedPages'
  readonly requestId: number
  readonly pin: number
  readonly database: number
  readonly sinceVersion: number
  readonly fromPgno: number
  readonly pagesMax: number
}
export interface UnpinDatabasesCommand {
  readonly kind: 'unpinDatabases'
  readonly pin: number
  /** The pinned versions are on disk: changes since older versions will not be read. */
  readonly durable: boolean
}

export interface Pinned {
  readonly kind: 'pinned'
  readonly requestId: number
  readonly pin: number
  readonly databases: readonly PinnedDatabase[]
}
export interface PinnedDatabase {
  readonly database: number
  /** The value for `sinceVersion` in the next checkpoint. It has no meaning on other nodes. */
  readonly version: number
  readonly pageCount: number
  readonly checksum: string
  /** The pages are not in memory, and those on disk are current. */
  readonly evicted?: true
}
export interface PinnedPages {
  readonly kind: 'pinnedPages'
  readonly requestId: number
  readonly pages: readonly PinnedPage[]
  /** The next `fromPgno`; 0: there are no more pages. */
  readonly next: number
}
export interface PinnedPage {
  readonly pgno: number
  /** Absent if the page was deleted or has no content. */
  readonly data?: Uint8Array
  readonly hash?: Uint8Array
}
