// Reads the rows of a group when a node starts, and checks that they fit together. Rows that do not
// fit mean that LevelDB lost a write or restored an old one: the node refuses to start.

import { formatTooOld } from '@quorumlite/wire'

import { corrupted } from './errors.ts'
import { LogIndex } from './log/log-index.ts'
import type { LogReplay } from './log/log-replay.ts'
import { verifyRow } from './rows/checksummed-row.ts'
import {
  checkpointKey,
  describeKey,
  GROUP_ROWS,
  obsoleteRows,
  parseKey,
  stagingKey,
  superblockKey,
  unexpectedKey,
} from './rows/keys.ts'
import { firstKey, getRequiredRow, getRow } from './rows/read-rows.ts'
import {
  type CheckpointRow,
  type StagingRow,
  decodeCheckpoint,
  decodeStaging,
} from './rows/row-codec.ts'
import { type Superblock, decodeSuperblock, EMPTY_SUPERBLOCK } from './rows/superblock.ts'
import type { StorageLevel } from './storage-types.ts'

export interface RecoveredGroup {
  readonly id: number
  readonly superblock: Superblock
  readonly checkpoint: CheckpointRow | undefined
  readonly log: LogIndex
  /**
   * The journal segment with the latest hard state. Undefined if the superblock on disk has the
   * latest hard state.
   */
  readonly hardStateSegment: number | undefined
  /** A snapshot that was being received when the node stopped. */
  readonly staging: StagingRow | undefined
}

export function emptyGroup(id: number, logCacheBytes: number): RecoveredGroup {
  return {
    id,
    superblock: EMPTY_SUPERBLOCK,
    checkpoint: undefined,
    log: new LogIndex(0, 0, logCacheBytes),
    hardStateSegment: undefined,
    staging: undefined,
  }
}

/** The superblocks of all groups that have rows, by group id. */
export async function readSuperblocks(level: StorageLevel): Promise<Map<number, Superblock>> {
  const superblocks = new Map<number, Superblock>()
  let gte = GROUP_ROWS.gte
  for (;;) {
    const found = await firstKey(level, { gte, lt: GROUP_ROWS.lt })
    if (found === undefined) return superblocks
    const name = parseKey(found)
    if (name === undefined || !('group' in name)) throw unexpectedKey(found)
    const key = superblockKey(name.group)
    const bytes = await getRow(level, key)
    if (bytes === undefined) {
      throw corrupted(describeKey(key), 'it is missing, but the group has other rows')
    }
    superblocks.set(name.group, decodeSuperblock(name.group, bytes))
    gte = superblockKey(name.group + 1)
  }
}

/**
 * Recovers the log, checkpoint and staged snapshot of a group. `replay` must have been given all
 * journal records of the group.
 */
export async function recoverGroup(
  level: StorageLevel,
  id: number,
  replay: LogReplay,
  logCacheBytes: number,
): Promise<RecoveredGroup> {
  await assertNoObsoleteRows(level, id)
  const { superblock, log, hardStateSegment } = replay.finish(logCacheBytes)
  const checkpoint = await readCheckpoint(level, id, superblock)
  const { compactedIndex } = superblock
  if (compactedIndex > (checkpoint?.checkpoint.index ?? 0)) {
    const why = `its log begins after ${compactedIndex}, which is after its checkpoint`
    throw corrupted(describeKey(superblockKey(id)), why)
  }
  const stagingBytes = await getRow(level, stagingKey(id))
  const staging = stagingBytes && decodeStaging(id, stagingBytes)
  return { id, superblock, checkpoint, log, hardStateSegment, staging }
}

/**
 * Release 0.3 deletes the page rows of earlier releases in the background. This release does not, so
 * a purge would leave their content on disk if release 0.3 was stopped before it had finished.
 */
async function assertNoObsoleteRows(level: StorageLevel, group: number): Promise<void> {
  const key = await firstKey(level, obsoleteRows(group))
  if (key === undefined) return
  // A corrupt key can fall into the range, too.
  verifyRow(key, await getRequiredRow(level, key), 0)
  throw formatTooOld('the directory still has rows from before release 0.3')
}

async function readCheckpoint(
  level: StorageLevel,
  group: number,
  { checkpointWrite }: Superblock,
): Promise<CheckpointRow | undefined> {
  if (checkpointWrite === 0) return undefined
  const key = checkpointKey(group)
  const { writeNumber, ...row } = decodeCheckpoint(group, await getRequiredRow(level, key))
  if (writeNumber !== checkpointWrite) {
    const why = `it is from write ${writeNumber}, but write ${checkpointWrite} replaced it`
    throw corrupted(describeKey(key), why)
  }
  return row
}
