// Reads all durable state when a node starts. LevelDB and the journal record each other's last
// write, so that a write that either of them lost is detected.

import { corrupted } from './errors.ts'
import { type RecoveredReplica, readSuperblock, recoverReplica } from './replica-recovery.ts'
import type { JournalFiles } from './journal/journal-file-types.ts'
import { type RecoveredJournal, recoverJournal } from './journal/journal-recovery.ts'
import { LogReplay } from './log/log-replay.ts'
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
  readonly random: { bytes(count: number): Uint8Array }
}

const STORAGE_ID_BYTES = 16

/** The directory row without the journal. */
export type DirectoryOwner = Omit<DirectoryRow, 'journal'>

export interface RecoveredStorage {
  readonly lastWrite: number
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
  const { lastWrite, lastWriteOf } = await readWriteNumbers(level)
  const directoryBytes = await getRow(level, directoryKey())
  const superblock = await readSuperblock(level)
  const replay = new LogReplay(superblock ?? EMPTY_SUPERBLOCK)
  if (lastWrite === 0 && directoryBytes === undefined && !superblock) {
    const created = await createStorage(files, options)
    return { ...created, replica: await recoverReplica(level, replay, options.logCacheBytes) }
  }
  if (directoryBytes === undefined) throw corrupted(describeKey(directoryKey()), 'it is missing')
  const { journal: known, writeNumber, ...owner } = decodeDirectory(directoryBytes)
  let lastLevelWrite = 0
  const journal = await recoverJournal(
    files,
    owner.storageId,
    known,
    options.segmentBytes,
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
  const knownRecord = Math.max(known.lastRecord, superblock?.journalRecord ?? 0)
  if (knownRecord > journal.lastRecord) {
    throw corrupted(`record ${knownRecord} of the journal`, 'it is missing, but it was synced')
  }
  const checkOwner = (key: Uint8Array, id: number, written: number): void =>
    checkLastWrite(describeKey(key), written, lastWriteOf.get(id), lastWrite)
  checkOwner(directoryKey(), DIRECTORY_OWNER, writeNumber)
  if (superblock) checkOwner(superblockKey(), REPLICA_ID, superblock.writeNumber)
  else if (lastWriteOf.has(REPLICA_ID)) {
    const why = `it is missing, but write ${lastWriteOf.get(REPLICA_ID)} wrote it`
    throw corrupted(describeKey(superblockKey()), why)
  }
  const replica = await recoverReplica(level, replay, options.logCacheBytes)
  return { lastWrite, owner, journal, replica }
}

async function createStorage(
  files: JournalFiles,
  { random, fanOut }: RecoveryOptions,
): Promise<Omit<RecoveredStorage, 'replica'>> {
  const storageId = Buffer.from(random.bytes(STORAGE_ID_BYTES)).toString('hex')
  const existing = (await files.list()).find(({ size }) => size > 0)
  if (existing !== undefined) {
    const why = `it is empty, but segment ${existing.number} of the journal exists`
    throw corrupted('the database', why)
  }
  // The first segment grows as it is written: most new storages stay small.
  await files.create(1, 0)
  const sizes = new Map([[1, 0]])
  const journal = { range: { first: 1, last: 1 }, lastRecord: 0, segmentInUse: 1, end: 0, sizes }
  const owner = { storageId, identity: undefined, fanOut }
  return { lastWrite: 0, owner, journal: { ...journal, lastPage: new Uint8Array(0) } }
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
