// The superblock of the replica: its hard state, and where its log and checkpoint are. Every write
// of the replica to LevelDB rewrites it. Newer records of the journal replace its hard state and last
// index.

import type { HardState, Index, Term } from '@quorumlite/raft'

import {
  addChecksum,
  allocateRow,
  readU64,
  ROW_HEADER_BYTES,
  verifyRow,
  writeU64,
} from './checksummed-row.ts'
import { superblockKey } from './keys.ts'

export interface Superblock {
  /**
   * The number of the LevelDB write that stored this superblock; 0 if it was never written.
   */
  readonly writeNumber: number
  /**
   * The generation of the log. It rises when a snapshot replaces the log, which makes earlier
   * journal records invalid. It stays the same if the log continues after an installed snapshot.
   */
  readonly logGeneration: number
  readonly hardState: HardState
  /** The log begins after this index. */
  readonly compactedIndex: Index
  readonly compactedTerm: Term
  /** The index of the last log entry. Equal to `compactedIndex` if the log is empty. */
  readonly lastIndex: Index
  /** The journal record that hard state and last index are from; 0 if there is none. */
  readonly journalRecord: number
  /**
   * The number of the LevelDB write that stored the checkpoint row; 0 if there is no checkpoint.
   */
  readonly checkpointWrite: number
}

/** The fields of the superblock that a write to LevelDB may change. */
export type SuperblockChange = Partial<Omit<Superblock, 'writeNumber' | 'journalRecord'>>

export const EMPTY_SUPERBLOCK: Superblock = {
  writeNumber: 0,
  logGeneration: 0,
  hardState: { term: 0, vote: 0, commit: 0 },
  compactedIndex: 0,
  compactedTerm: 0,
  lastIndex: 0,
  journalRecord: 0,
  checkpointWrite: 0,
}

const FIELD_BYTES = 88
/** The bytes between these fields are unused. */
const OFFSET = {
  logGeneration: ROW_HEADER_BYTES + 4,
  term: ROW_HEADER_BYTES + 8,
  vote: ROW_HEADER_BYTES + 16,
  commit: ROW_HEADER_BYTES + 24,
  compactedIndex: ROW_HEADER_BYTES + 32,
  compactedTerm: ROW_HEADER_BYTES + 40,
  lastIndex: ROW_HEADER_BYTES + 48,
  checkpointWrite: ROW_HEADER_BYTES + 56,
  journalRecord: ROW_HEADER_BYTES + 72,
} as const

export function encodeSuperblock(superblock: Superblock): Uint8Array {
  const { bytes, view } = allocateRow(FIELD_BYTES)
  view.setUint32(OFFSET.logGeneration, superblock.logGeneration, true)
  writeU64(view, OFFSET.term, superblock.hardState.term)
  writeU64(view, OFFSET.vote, superblock.hardState.vote)
  writeU64(view, OFFSET.commit, superblock.hardState.commit)
  writeU64(view, OFFSET.compactedIndex, superblock.compactedIndex)
  writeU64(view, OFFSET.compactedTerm, superblock.compactedTerm)
  writeU64(view, OFFSET.lastIndex, superblock.lastIndex)
  writeU64(view, OFFSET.checkpointWrite, superblock.checkpointWrite)
  writeU64(view, OFFSET.journalRecord, superblock.journalRecord)
  addChecksum(superblockKey(), bytes, superblock.writeNumber)
  return bytes
}

export function decodeSuperblock(bytes: Uint8Array): Superblock {
  const { view, writeNumber } = verifyRow(superblockKey(), bytes, FIELD_BYTES)
  return {
    writeNumber,
    logGeneration: view.getUint32(OFFSET.logGeneration, true),
    hardState: {
      term: readU64(view, OFFSET.term),
      vote: readU64(view, OFFSET.vote),
      commit: readU64(view, OFFSET.commit),
    },
    compactedIndex: readU64(view, OFFSET.compactedIndex),
    compactedTerm: readU64(view, OFFSET.compactedTerm),
    lastIndex: readU64(view, OFFSET.lastIndex),
    journalRecord: readU64(view, OFFSET.journalRecord),
    checkpointWrite: readU64(view, OFFSET.checkpointWrite),
  }
}
