// Encodes and decodes all rows except the superblock: directory, write numbers, checkpoints and
// staged snapshots.

import { decodeRoots, encodeRoots, type Roots } from '@quorumlite/pages'
import type { ConfState } from '@quorumlite/raft'

import { corrupted } from '../errors.ts'
import type { Coverage } from '../staged-ranges.ts'
import type { JournalRange } from '../journal-file-types.ts'
import type { Checkpoint, NodeIdentity } from '../storage-types.ts'
import {
  addChecksum,
  allocateRow,
  readU64,
  ROW_HEADER_BYTES,
  verifyRow,
  writeU64,
} from './checksummed-row.ts'
import { checkpointKey, describeKey, directoryKey, stagingKey, writeKey } from './keys.ts'

export interface DirectoryRow {
  readonly storageId: string
  readonly identity: NodeIdentity | undefined
  /** The number of entries in a block of a page map. */
  readonly fanOut: number
  /** The journal's segments, and its last record when this row was written. */
  readonly journal: JournalRange & { readonly lastRecord: number }
}

export function encodeDirectory(row: DirectoryRow, writeNumber: number): Uint8Array {
  return encodeJson(directoryKey(), row, writeNumber)
}

export function decodeDirectory(bytes: Uint8Array): DirectoryRow & { writeNumber: number } {
  const { value, writeNumber } = decodeJson(directoryKey(), bytes)
  const { storageId, identity, fanOut, journal } = value as DirectoryRow
  return { storageId, identity, fanOut, journal, writeNumber }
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
  /** REPLICA_ID if the write has changed the superblock, or DIRECTORY_OWNER. */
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

export interface CheckpointRow {
  readonly checkpoint: Checkpoint
  readonly roots: Roots
  /** A block number above those of all blocks that the roots reach. */
  readonly nextBlock: number
}

const CHECKPOINT_FIELD_BYTES = 40

export function encodeCheckpoint(
  { checkpoint, roots, nextBlock }: CheckpointRow,
  writeNumber: number,
): Uint8Array {
  const confState = new TextEncoder().encode(JSON.stringify(checkpoint.confState))
  const encodedRoots = encodeRoots(roots)
  const { bytes: fields, view } = allocateRow(CHECKPOINT_FIELD_BYTES)
  writeU64(view, ROW_HEADER_BYTES, checkpoint.index)
  writeU64(view, ROW_HEADER_BYTES + 8, checkpoint.term)
  writeU64(view, ROW_HEADER_BYTES + 16, nextBlock)
  writeU64(view, ROW_HEADER_BYTES + 24, checkpoint.convertedIndex ?? 0)
  view.setUint32(ROW_HEADER_BYTES + 32, confState.length, true)
  view.setUint32(ROW_HEADER_BYTES + 36, encodedRoots.length, true)
  const bytes = Buffer.concat([fields, confState, encodedRoots, checkpoint.state])
  addChecksum(checkpointKey(), bytes, writeNumber)
  return bytes
}

export function decodeCheckpoint(
  bytes: Uint8Array,
): CheckpointRow & { readonly writeNumber: number } {
  const key = checkpointKey()
  const { view, writeNumber } = verifyRow(key, bytes, CHECKPOINT_FIELD_BYTES)
  const confStateOffset = ROW_HEADER_BYTES + CHECKPOINT_FIELD_BYTES
  const rootsOffset = confStateOffset + view.getUint32(ROW_HEADER_BYTES + 32, true)
  const stateOffset = rootsOffset + view.getUint32(ROW_HEADER_BYTES + 36, true)
  const convertedIndex = readU64(view, ROW_HEADER_BYTES + 24)
  return {
    checkpoint: {
      index: readU64(view, ROW_HEADER_BYTES),
      term: readU64(view, ROW_HEADER_BYTES + 8),
      confState: parseJson(key, bytes.subarray(confStateOffset, rootsOffset)) as ConfState,
      state: new Uint8Array(bytes.subarray(stateOffset)),
      ...(convertedIndex > 0 && { convertedIndex }),
    },
    roots: decodeRoots(bytes.subarray(rootsOffset, stateOffset)),
    nextBlock: readU64(view, ROW_HEADER_BYTES + 16),
    writeNumber,
  }
}

/** A snapshot that is being received. */
export interface StagingRow {
  readonly roots: Roots
  /** A block number above those of all blocks that the roots reach. */
  readonly nextBlock: number
  readonly coverage: Coverage
}

export function encodeStaging(row: StagingRow, writeNumber: number): Uint8Array {
  const roots = Buffer.from(encodeRoots(row.roots)).toString('base64')
  return encodeJson(stagingKey(), { ...row, roots }, writeNumber)
}

export function decodeStaging(bytes: Uint8Array): StagingRow {
  const row = decodeJson(stagingKey(), bytes).value as Omit<StagingRow, 'roots'> & {
    readonly roots: string
  }
  return { ...row, roots: decodeRoots(Buffer.from(row.roots, 'base64')) }
}

function encodeJson(key: Uint8Array, value: unknown, writeNumber: number): Uint8Array {
  const json = new TextEncoder().encode(JSON.stringify(value))
  const { bytes } = allocateRow(json.length)
  bytes.set(json, ROW_HEADER_BYTES)
  addChecksum(key, bytes, writeNumber)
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
