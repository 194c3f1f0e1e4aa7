// Reads all durable state when a node starts. LevelDB and the journal record each other's last
// write, so that a write that either of them lost is detected.

import { QuorumliteError } from '@quorumlite/wire'

import { corrupted, withSalvageHint } from './errors.ts'
import {
  type RecoveredReplica,
  readCheckpoint,
  readSuperblock,
  recoverReplica,
} from './replica-recovery.ts'
import type { JournalFiles } from './journal-file-types.ts'
import { type RecoveredJournal, recoverJournal } from './journal/journal-recovery.ts'
import { LogReplay } from './log/log-replay.ts'
import { type RecordedLog, salvageLog } from './log/log-salvage.ts'
import {
  describeKey,
  directoryKey,
  REPLICA_ID,
  superblockKey,
  WRITE_ROWS,
  writeKey,
} from './rows/keys.ts'
import { getRow, readRange } from './rows/read-rows.ts'
import {
  type DirectoryRow,
  decodeDirectory,
  decodeWriteRow,
  DIRECTORY_OWNER,
  WRITE_RING,
} from './rows/row-codec.ts'
import { EMPTY_SUPERBLOCK } from './rows/superblock.ts'
import type { StorageLevel } from './storage-types.ts'

export interface RecoveryOptions {
  readonly logCacheBytes: number
  readonly segmentBytes: number
  readonly fanOut: number
  readonly salvage?: boolean | undefined
  readonly random: { bytes(count: number): Uint8Array }
}

const STORAGE_ID_BYTES = 16

/** The directory row without the journal. */
export type DirectoryOwner = Omit<DirectoryRow, 'journal'>

export interface RecoveredStorage {
  readonly lastWrite: number
  /** The last journal record according to the directory row. */
  readonly recordedJournalEnd: number
  readonly owner: DirectoryOwner
  readonly journal: RecoveredJournal
  readonly replica: RecoveredReplica
}

/**
 * Reads and checks all durable state, or creates the journal if the storage is new. Throws
 * STORAGE_DAMAGED.
 */
export async function recoverStorage(
  level: StorageLevel,
  files: JournalFiles,
  options: RecoveryOptions,
): Promise<RecoveredStorage> {
  // The directory row has the format of the whole storage. It is read first, because other rows of a
  // newer format would look corrupt.
  const directoryBytes = await getRow(level, directoryKey())
  const directory = directoryBytes && decodeDirectory(directoryBytes)
  const { lastWrite, lastWriteOf } = await readWriteNumbers(level)
  const superblock = await readSuperblock(level)
  if (lastWrite === 0 && !directory && !superblock) {
    const created = await createStorage(files, options)
    const replay = new LogReplay(EMPTY_SUPERBLOCK)
    return { ...created, replica: await recoverReplica(level, replay, options.logCacheBytes) }
  }
  if (!directory) throw corrupted(describeKey(directoryKey()), 'it is missing')
  const { journal: known, writeNumber, ...owner } = directory
  const recorded = {
    storageId: owner.storageId,
    range: known,
    lastRecord: Math.max(known.lastRecord, superblock?.journalRecord ?? 0),
    superblock: superblock ?? EMPTY_SUPERBLOCK,
  }
  const { journal, replay } = await recoverLog(files, recorded, lastWrite, options).catch(
    async (error: unknown) => {
      if (!(error instanceof QuorumliteError) || error.code !== 'STORAGE_DAMAGED') throw error
      const row = await readCheckpoint(level, recorded.superblock)
      if (!row) throw error
      if (!options.salvage) throw withSalvageHint(error)
      const salvaged = await salvageLog(files, recorded, row.checkpoint)
      return { replay: salvaged.replay, journal: { ...salvaged.journal, damage: error } }
    },
  )
  const checkOwner = (key: Uint8Array, id: number, written: number): void =>
    checkLastWrite(describeKey(key), written, lastWriteOf.get(id), lastWrite)
  checkOwner(directoryKey(), DIRECTORY_OWNER, writeNumber)
  if (superblock) checkOwner(superblockKey(), REPLICA_ID, superblock.writeNumber)
  else if (lastWriteOf.has(REPLICA_ID)) {
    const why = `it is missing, although it was stored by write ${lastWriteOf.get(REPLICA_ID)}`
    throw corrupted(describeKey(superblockKey()), why)
  }
  const replica = await recoverReplica(level, replay, options.logCacheBytes)
  return { lastWrite, recordedJournalEnd: known.lastRecord, owner, journal, replica }
}

/** Reads the journal, and checks that neither the journal nor LevelDB is older than the other. */
async function recoverLog(
  files: JournalFiles,
  { storageId, range, lastRecord, superblock }: RecordedLog,
  lastWrite: number,
  { segmentBytes }: RecoveryOptions,
): Promise<{ readonly journal: RecoveredJournal; readonly replay: LogReplay }> {
  const replay = new LogReplay(superblock)
  let lastLevelWrite = 0
  const journal = await recoverJournal(
    files,
    storageId,
    range,
    segmentBytes,
    (record, location) => {
      replay.add(record, location)
      lastLevelWrite = record.levelWrite
    },
  )
  if (lastLevelWrite > lastWrite) {
    throw corrupted(
      `write ${lastLevelWrite}`,
      'it is missing, but the journal has records after it',
    )
  }
  if (lastRecord > journal.lastRecord) {
    const why = `it was flushed to disk, but is now missing (the journal is truncated after record ${journal.lastRecord})`
    throw corrupted(`journal record ${lastRecord}`, why)
  }
  return { journal, replay }
}

async function createStorage(
  files: JournalFiles,
  { random, fanOut }: RecoveryOptions,
): Promise<Omit<RecoveredStorage, 'replica'>> {
  const storageId = Buffer.from(random.bytes(STORAGE_ID_BYTES)).toString('hex')
  const existing = (await files.list()).find(({ size }) => size > 0)
  if (existing !== undefined) {
    const why = `it is empty, but journal segment ${existing.number} exists`
    throw corrupted('the database', why)
  }
  // The first segment grows as it is written: most new storages stay small.
  await files.create(1, 0)
  const sizes = new Map([[1, 0]])
  const journal = { range: { first: 1, last: 1 }, lastRecord: 0, segmentInUse: 1, end: 0, sizes }
  const owner = { storageId, identity: undefined, fanOut }
  return {
    lastWrite: 0,
    recordedJournalEnd: 0,
    owner,
    journal: { ...journal, lastPage: new Uint8Array(0) },
  }
}

/** Reads the ring of write numbers. They are consecutive, unless LevelDB lost a write. */
async function readWriteNumbers(
  level: StorageLevel,
): Promise<{ lastWrite: number; lastWriteOf: Map<number, number> }> {
  const numbers = new Set<number>()
  const lastWriteOf = new Map<number, number>()
  let lastWrite = 0
  for await (const [key, bytes] of readRange(level, WRITE_ROWS)) {
    const { number, owner } = decodeWriteRow(key, bytes)
    numbers.add(number)
    lastWrite = Math.max(lastWrite, number)
    lastWriteOf.set(owner, Math.max(lastWriteOf.get(owner) ?? 0, number))
  }
  for (let number = lastWrite; number > Math.max(0, lastWrite - WRITE_RING); number--) {
    if (!numbers.has(number)) {
      const row = describeKey(writeKey(number % WRITE_RING))
      throw corrupted(`write ${number}`, `it is missing (${row}), but write ${lastWrite} exists`)
    }
  }
  return { lastWrite, lastWriteOf }
}

/**
 * Checks that a superblock or the directory row is from the last write of its owner. Every write
 * rewrites the row of its owner, so anything else means that LevelDB has lost a write.
 */
function checkLastWrite(
  row: string,
  written: number,
  lastOfOwner: number | undefined,
  lastWrite: number,
): void {
  const inRing = written > lastWrite - WRITE_RING
  if (written > lastWrite || (lastOfOwner === undefined && inRing)) {
    throw corrupted(`write ${written}`, `its number is missing, but ${row} is from that write`)
  }
  if (lastOfOwner !== undefined && written !== lastOfOwner) {
    throw corrupted(row, `it is from write ${written}, but write ${lastOfOwner} changed it`)
  }
}
