import type { Failure } from '@quorumlite/wire'
import type { PageBatch } from './page-batch.ts'

// Pages are compared with their hashes, in memory and on disk.

export type IntegrityCommand = ScrubMemoryCommand | CheckPagesCommand
export type IntegrityReport = Scrubbed | CheckedPages | Corruption

/** Checks the next pages in memory. Answer: `scrubbed`. */
export interface ScrubMemoryCommand {
  readonly kind: 'scrubMemory'
  readonly requestId: number
  readonly pagesMax: number
}
/** Compares pages that were read from disk with their stored hashes. Answer: `checkedPages`. */
export interface CheckPagesCommand {
  readonly kind: 'checkPages'
  readonly requestId: number
  readonly pages: PageBatch
}

export interface Scrubbed {
  readonly kind: 'scrubbed'
  readonly requestId: number
  readonly pages: number
}
export interface CheckedPages {
  readonly kind: 'checkedPages'
  readonly requestId: number
  /** Indexes in the list of the command. */
  readonly corrupt: readonly number[]
}
/** All databases were discarded. Commands are refused until `resetDatabases`. */
export interface Corruption {
  readonly kind: 'corruption'
  readonly failure: Failure
  /**
   * Pages in memory that do not match their hashes. Empty if a commit did not match its database.
   */
  readonly pages: readonly CorruptPage[]
}
export interface CorruptPage {
  readonly database: number
  readonly pgno: number
}
