// Reads the rows of a group when a node starts, and checks that they fit together. Rows that do not
// fit mean that LevelDB lost a write or restored an old one: the node refuses to start.

import { corrupted } from './errors.ts'
import { LogIndex } from './log/log-index.ts'
import type { LogReplay } from './log/log-replay.ts'
import {
  type GenerationKind,
  type KeyRange,
  checkpointKey,
  describeKey,
  GENERATION_KINDS,
  GENERATION_MAX,
  generationRange,
  GROUP_ROWS,
  parseKey,
  stagingKey,
  superblockKey,
  unexpectedKey,
} from './rows/keys.ts'
import { firstKey, getRow } from './rows/read-rows.ts'
import { type StagingRow, decodeCheckpoint, decodeStaging } from './rows/rows.ts'
import { type Superblock, decodeSuperblock, EMPTY_SUPERBLOCK } from './rows/superblock.ts'
import type { Checkpoint, StorageLevel } from './storage.ts'

export interface RecoveredGroup {
  readonly id: number
  readonly superblock: Superblock
  readonly checkpoint: Checkpoint | undefined
  readonly log: LogIndex
  /** The journal segment with the latest hard state. Undefined if the superblock on disk contains it. */
  readonly hardStateSegment: number | undefined
  /** Rows of replaced generations and of snapshots that were never finished. */
  readonly obsoleteRanges: readonly KeyRange[]
  /** A snapshot that was being received when the node stopped. */
  readonly staging: StagingRow | undefined
  /** Above all generations that have rows. */
  readonly nextGeneration: number
}

export function emptyGroup(id: number, logCacheBytes: number): RecoveredGroup {
  return {
    id,
    superblock: EMPTY_SUPERBLOCK,
    checkpoint: undefined,
    log: new LogIndex(0, 0, logCacheBytes),
    hardStateSegment: undefined,
    obsoleteRanges: [],
    staging: undefined,
    nextGeneration: 1,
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

/** `replay` has processed the whole journal. */
export async function recoverGroup(
  level: StorageLevel,
  id: number,
  replay: LogReplay,
  logCacheBytes: number,
): Promise<RecoveredGroup> {
  const { superblock, log, hardStateSegment } = replay.finish(logCacheBytes)
  const checkpoint = await readCheckpoint(level, id, superblock)
  const { compactedIndex } = superblock
  if (compactedIndex > (checkpoint?.index ?? 0)) {
    const why = `its log begins after ${compactedIndex}, which is after its checkpoint`
    throw corrupted(describeKey(superblockKey(id)), why)
  }
  const stagingBytes = await getRow(level, stagingKey(id))
  const staging = stagingBytes && decodeStaging(id, stagingBytes)
  const found = await findObsolete(level, id, superblock, staging?.generation)
  return { id, superblock, checkpoint, log, hardStateSegment, staging, ...found }
}

async function readCheckpoint(
  level: StorageLevel,
  group: number,
  { checkpointWrite, generation }: Superblock,
): Promise<Checkpoint | undefined> {
  if (checkpointWrite === 0) return undefined
  const key = checkpointKey(group, generation)
  const bytes = await getRow(level, key)
  if (bytes === undefined) throw corrupted(describeKey(key), 'it is missing')
  const { checkpoint, writeNumber } = decodeCheckpoint(key, bytes)
  if (writeNumber !== checkpointWrite) {
    const why = `it is from write ${writeNumber}, but write ${checkpointWrite} replaced it`
    throw corrupted(describeKey(key), why)
  }
  return checkpoint
}

async function findObsolete(
  level: StorageLevel,
  group: number,
  { generation: current, logGeneration, mergingGeneration }: Superblock,
  staged: number | undefined,
): Promise<{ obsoleteRanges: KeyRange[]; nextGeneration: number }> {
  const obsoleteRanges: KeyRange[] = []
  let nextGeneration = Math.max(current, logGeneration, mergingGeneration, staged ?? 0) + 1
  const needed = {
    checkpoint: [current],
    // mergingGeneration 0 means "none", but generation 0 exists.
    page: [current, mergingGeneration || current, staged],
  } satisfies Record<GenerationKind, unknown>
  for (const kind of GENERATION_KINDS) {
    for (const generation of await listGenerations(level, group, kind)) {
      if (needed[kind].includes(generation)) continue
      obsoleteRanges.push(generationRange(group, kind, generation))
      nextGeneration = Math.max(nextGeneration, generation + 1)
    }
  }
  return { obsoleteRanges, nextGeneration }
}

async function listGenerations(
  level: StorageLevel,
  group: number,
  kind: GenerationKind,
): Promise<number[]> {
  const generations: number[] = []
  for (let from = 0; from <= GENERATION_MAX;) {
    const key = await firstKey(level, generationRange(group, kind, from, GENERATION_MAX + 1))
    if (key === undefined) break
    const name = parseKey(key)
    if (name === undefined || !('generation' in name)) throw unexpectedKey(key)
    generations.push(name.generation)
    from = name.generation + 1
  }
  return generations
}
