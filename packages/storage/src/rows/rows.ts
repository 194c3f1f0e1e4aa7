// Encodes and decodes all rows except the superblock: directory, write numbers, checkpoints, pages,
// staged snapshots.

import type { ConfState, Index } from '@quorumlite/raft'
import { FIRST_CLUSTER_VERSION } from '@quorumlite/wire'

import { corrupted } from '../errors.ts'
import type { Coverage } from '../snapshots/staged-ranges.ts'
import type { JournalRange } from '../journal/journal-files.ts'
import type { Checkpoint, NodeIdentity, StoredPage } from '../storage.ts'
import {
  addChecksum,
  allocateRow,
  readU64,
  ROW_HEADER_BYTES,
  UPGRADED_FORMAT,
  verifyRow,
  writeU64,
} from './checksummed-row.ts'
import { checkpointKey, describeKey, directoryKey, stagingKey, writeKey } from './keys.ts'

export interface DirectoryRow {
  readonly storageId: string
  readonly identity: NodeIdentity | undefined
  /** The journal's segments, and its last record when this row was written. */
  readonly journal: JournalRange & { readonly lastRecord: number }
}

/** Its format keeps an older release out also if the node has no state of the new version: a spare, or a founder that crashed. */
export function encodeDirectory(row: DirectoryRow, writeNumber: number): Uint8Array {
  const version = row.identity?.clusterVersion ?? row.identity?.foundingVersion
  const isUpgraded = version !== undefined && version > FIRST_CLUSTER_VERSION
  return encodeJson(directoryKey(), row, writeNumber, isUpgraded ? UPGRADED_FORMAT : undefined)
}

export function decodeDirectory(bytes: Uint8Array): DirectoryRow & { writeNumber: number } {
  const { value, writeNumber } = decodeJson(directoryKey(), bytes)
  const { storageId, identity, journal } = value as DirectoryRow
  return { storageId, identity, journal, writeNumber }
}

/**
 * Write numbers are stored in a ring: the row of number n replaces that of n - WRITE_RING, so that
 * opening reads a limited number of rows. LevelDB silently drops corrupt records of its log, so the
 * ring must contain every write that may exist only in a log file: two write buffers of 4 MiB, with
 * at most 12,000 writes each.
 */
export const WRITE_RING = 32_768

/** The owner of writes that change the directory row. */
export const DIRECTORY_OWNER = 0xffff_ffff

export interface WriteRow {
  readonly number: number
  /** The group whose superblock the write changed, or DIRECTORY_OWNER. */
  readonly owner: number
}

export function encodeWriteRow(row: WriteRow): { key: Uint8Array; bytes: Uint8Array } {
  const key = writeKey(row.number % WRITE_RING)
  const { bytes, view } = allocateRow(4)
  view.setUint32(ROW_HEADER_BYTES, row.owner, true)
  addChecksum(key, bytes, row.number)
  return { key, bytes }
}

export function decodeWriteRow(key: Uint8Array, bytes: Uint8Array): WriteRow {
  const { writeNumber, view } = verifyRow(key, bytes, 4)
  return { number: writeNumber, owner: view.getUint32(ROW_HEADER_BYTES, true) }
}

const CHECKPOINT_FIELD_BYTES = 20

export function encodeCheckpoint(
  group: number,
  generation: number,
  checkpoint: Checkpoint,
  writeNumber: number,
): { key: Uint8Array; bytes: Uint8Array } {
  const key = checkpointKey(group, generation)
  const confState = new TextEncoder().encode(JSON.stringify(checkpoint.confState))
  const { bytes, view } = allocateRow(
    CHECKPOINT_FIELD_BYTES + confState.length + checkpoint.state.length,
  )
  writeU64(view, ROW_HEADER_BYTES, checkpoint.index)
  writeU64(view, ROW_HEADER_BYTES + 8, checkpoint.term)
  view.setUint32(ROW_HEADER_BYTES + 16, confState.length, true)
  bytes.set(confState, ROW_HEADER_BYTES + CHECKPOINT_FIELD_BYTES)
  bytes.set(checkpoint.state, ROW_HEADER_BYTES + CHECKPOINT_FIELD_BYTES + confState.length)
  addChecksum(key, bytes, writeNumber)
  return { key, bytes }
}

export function decodeCheckpoint(
  key: Uint8Array,
  bytes: Uint8Array,
): { checkpoint: Checkpoint; writeNumber: number } {
  const { view, writeNumber } = verifyRow(key, bytes, CHECKPOINT_FIELD_BYTES)
  const confStateOffset = ROW_HEADER_BYTES + CHECKPOINT_FIELD_BYTES
  const stateOffset = confStateOffset + view.getUint32(ROW_HEADER_BYTES + 16, true)
  const checkpoint: Checkpoint = {
    index: readU64(view, ROW_HEADER_BYTES),
    term: readU64(view, ROW_HEADER_BYTES + 8),
    confState: parseJson(key, bytes.subarray(confStateOffset, stateOffset)) as ConfState,
    state: bytes.slice(stateOffset),
  }
  return { checkpoint, writeNumber }
}

export const PAGE_HASH_BYTES = 8
const PAGE_FIELD_BYTES = PAGE_HASH_BYTES + 8

export interface PageFields {
  readonly hash: Uint8Array
  /** Empty in a staged snapshot if the page was deleted. */
  readonly data: Uint8Array
  readonly changedIndex: Index
}

/** A row that still needs `addChecksum`, because its write number is not known yet. Copies `data`. */
export function allocatePageRow({ hash, data, changedIndex }: PageFields): Uint8Array {
  const { bytes, view } = allocateRow(PAGE_FIELD_BYTES + data.length)
  bytes.set(hash, ROW_HEADER_BYTES)
  writeU64(view, ROW_HEADER_BYTES + PAGE_HASH_BYTES, changedIndex)
  bytes.set(data, ROW_HEADER_BYTES + PAGE_FIELD_BYTES)
  return bytes
}

/** The returned arrays are views of `bytes`. */
export function decodePageRow(key: Uint8Array, pgno: number, bytes: Uint8Array): StoredPage {
  const { view } = verifyRow(key, bytes, PAGE_FIELD_BYTES)
  return {
    pgno,
    hash: bytes.subarray(ROW_HEADER_BYTES, ROW_HEADER_BYTES + PAGE_HASH_BYTES),
    changedIndex: readU64(view, ROW_HEADER_BYTES + PAGE_HASH_BYTES),
    data: bytes.subarray(ROW_HEADER_BYTES + PAGE_FIELD_BYTES),
  }
}

/** A snapshot that is being received. */
export interface StagingRow {
  readonly generation: number
  /** The generation that the staged pages will be merged into. Undefined if the snapshot replaces all pages. */
  readonly mergesInto: number | undefined
  readonly coverage: Coverage
}

export function encodeStaging(group: number, row: StagingRow, writeNumber: number): Uint8Array {
  return encodeJson(stagingKey(group), row, writeNumber)
}

export function decodeStaging(group: number, bytes: Uint8Array): StagingRow {
  const { generation, mergesInto, coverage } = decodeJson(stagingKey(group), bytes)
    .value as StagingRow
  return { generation, mergesInto, coverage }
}

function encodeJson(
  key: Uint8Array,
  value: unknown,
  writeNumber: number,
  format?: number,
): Uint8Array {
  const json = new TextEncoder().encode(JSON.stringify(value))
  const { bytes } = allocateRow(json.length)
  bytes.set(json, ROW_HEADER_BYTES)
  addChecksum(key, bytes, writeNumber, format)
  return bytes
}

function decodeJson(key: Uint8Array, bytes: Uint8Array): { value: unknown; writeNumber: number } {
  const { writeNumber } = verifyRow(key, bytes, 2)
  return { value: parseJson(key, bytes.subarray(ROW_HEADER_BYTES)), writeNumber }
}

function parseJson(key: Uint8Array, bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    throw corrupted(describeKey(key), 'it is not valid JSON')
  }
}
