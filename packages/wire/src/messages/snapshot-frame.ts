// Frames of a snapshot stream.

import type { SnapshotMetadata } from '@quorumlite/raft'
import type { OneOf } from './one-of.ts'

export type SnapshotFrame = OneOf<SnapshotFrames>

export interface SnapshotFrames {
  readonly offer: SnapshotOffer
  readonly request: SnapshotRequest
  readonly begin: SnapshotBegin
  readonly pages: SnapshotPages
  readonly end: SnapshotEnd
  readonly response: SnapshotResponse
}

export interface SnapshotOffer {
  readonly group: number
  readonly term: number
  readonly from: number
}

/** The receiver requests the pages that it does not have. */
export interface SnapshotRequest {
  readonly group: number
  readonly from: number
  /** Ascending. Pages up to each position are at least as recent as its index. */
  readonly ranges: readonly SnapshotRange[]
  /** Index of all pages after the last range; 0 if it is not known. */
  readonly restIndex: number
  /** Index of the newest page. An older snapshot is refused. */
  readonly newestIndex: number
  /** Supported compressions, the preferred one first. No compression is always supported. */
  readonly codecs: readonly number[]
  /** Pages to send regardless of their index. */
  readonly corrupt: readonly CorruptPages[]
}

export interface SnapshotRange {
  readonly database: number
  readonly pgno: number
  readonly index: number
}

export interface CorruptPages {
  readonly database: number
  readonly pageNumbers: readonly number[]
}

export interface SnapshotBegin {
  readonly metadata: SnapshotMetadata
  /** An encoded ReplicatedState, at `metadata.index`. */
  readonly state: Uint8Array
  /** Pages of all databases, including unchanged ones, which are not sent. */
  readonly pagesTotal: number
}

/** The changed pages of one database up to `throughPgno`. */
export interface SnapshotPages {
  readonly database: number
  readonly throughPgno: number
  readonly pageNumbers: readonly number[]
  /** The page did not change after the entry with this index. */
  readonly changedIndexes: readonly number[]
  /** Pages that do not exist in the snapshot. */
  readonly absent: readonly number[]
  /** 8 bytes for each page. */
  readonly hashes: Uint8Array
  readonly codec: number
  /** The pages, `PAGE_BYTES` each, in the same order; compressed. */
  readonly data: Uint8Array
  /** CRC-32 of page numbers (u32, little-endian), hashes and pages before compression. */
  readonly checksum: number
}

export interface SnapshotEnd {
  readonly pagesSent: number
}

export interface SnapshotResponse {
  readonly accepted: boolean
  readonly reason: string
  /** Set by a sender that refuses the request: the index of its newest checkpoint, which is too old. Else 0. */
  readonly newestIndex: number
}
