// Verifies the storage of a stopped node without changing it. LevelDB cannot open a database for
// reading only: it would rewrite its log as tables and delete old files. So it opens a scratch
// directory with copies of the small files and links to the tables, which are never modified. The
// lock file is linked too, so that a running node is detected, and no node can start meanwhile.

import { copyFile, link, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { FAN_OUT } from '@quorumlite/pages'
import { type ErrorCode, QuorumliteError } from '@quorumlite/wire'

import { lockDirectory } from './directory-lock.ts'
import { corrupted, locked, openFailed } from './errors.ts'
import { fingerprint, inspectLevelFiles } from './leveldb/leveldb-directory.ts'
import { journalDirectory } from './journal/directory-files.ts'
import { SEGMENT_BYTES } from './journal/journal.ts'
import { type BlockLocation, LevelNodeStorage } from './node-storage.ts'
import {
  assertBlocksExist,
  blockDirectory,
  blocksLocation,
  journalLocation,
  openLevelDirectory,
} from './open-storage.ts'
import { hasPageRowFormat, verifyRow } from './rows/checksummed-row.ts'
import { isPageRow, parseKey, unexpectedKey } from './rows/keys.ts'
import { readRange } from './rows/read-rows.ts'
import {
  decodeCheckpoint,
  decodeDirectory,
  decodeStaging,
  decodeWriteRow,
} from './rows/row-codec.ts'
import { decodeSuperblock } from './rows/superblock.ts'
import type { NodeStorage, StorageLevel } from './storage-types.ts'

export interface InspectionProgress {
  readonly phase: 'files' | 'rows' | 'databases'
  readonly done: number
  /** The number of items in this phase, or 0 if that is not known. */
  readonly total: number
}

export interface InspectionOptions {
  readonly onProgress?: (progress: InspectionProgress) => void
  /**
   * Further checks of the content, which run only if the storage can be recovered. An error that
   * the function throws or reports becomes a finding. It must not write to the storage.
   */
  readonly inspectContent?: (
    storage: NodeStorage,
    report: (error: unknown) => void,
  ) => Promise<void>
}

export interface StorageInspection {
  /** The first 100 errors, usually STORAGE_DAMAGED. */
  readonly findings: readonly QuorumliteError[]
  /** The number of all errors, including those that `findings` does not list. */
  readonly findingsTotal: number
  readonly tables: number
  readonly rows: number
}

const FINDINGS_MAX = 100
const SCRATCH_PREFIX = '.verify-'
const ROWS_PER_REPORT = 4_096

/**
 * Verifies every file and every row, then recovers the storage as a start does. Lists all corrupt
 * tables and rows, but only the first error of the recovery. Needs disk space for a copy of
 * LevelDB's logs, a few MiB. A storage of release 0.1 or 0.2 is converted in that copy, which needs
 * space for its pages too.
 *
 * Throws QuorumliteError: STORAGE_LOCKED if a process has opened the directory, INVALID_ARGUMENT if
 * it contains no storage or cannot be read, DISK_FULL.
 */
export async function inspectStorage(
  location: string,
  options: InspectionOptions = {},
): Promise<StorageInspection> {
  const names = await readdir(location).catch((error: unknown) => {
    throw notThere(location, error)
  })
  if (!names.some((name) => /^CURRENT$|\.(ldb|sst|log)$/.test(name))) throw notThere(location)
  using _lock = await lockDirectory(location)
  const findings = new Findings()
  const report = findings.add
  const { onProgress } = options
  const files = await inspectLevelFiles(location, report, (done, total) =>
    onProgress?.({ phase: 'files', done, total }),
  )
  const scratch = await mkdtemp(join(location, SCRATCH_PREFIX)).catch((error: unknown) => {
    throw openFailed(location, error)
  })
  try {
    const level = await openCopy(location, names, files.tables, scratch, findings.isEmpty).catch(
      (error: unknown) => {
        throw openFailed(scratch, error)
      },
    )
    try {
      if ((await fingerprint(location, SCRATCH_PREFIX)) !== files.fingerprint) {
        throw locked(location, new Error('files in the data directory changed during verification'))
      }
      const rows = level ? await inspectRows(level, options, report) : 0
      let tables = files.tables.length
      const copy = blockDirectory(blocksLocation(scratch))
      const open = async (isInUse: boolean): Promise<StorageLevel> => {
        if (isInUse) tables += await copyBlocks(location, scratch, options, report)
        return copy.open(isInUse)
      }
      if (level && findings.isEmpty) {
        await inspectContent(level, { ...copy, open }, location, options, report)
      }
      return {
        findings: findings.listed,
        findingsTotal: findings.total,
        tables,
        rows,
      }
    } finally {
      await level?.close()
    }
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/**
 * Opens a copy of the LevelDB in `scratch`. If the files are corrupt (`isSound` is false), LevelDB
 * opens an empty directory only to check the lock, and the result is undefined.
 */
async function openCopy(
  location: string,
  names: readonly string[],
  tables: readonly string[],
  scratch: string,
  isSound: boolean,
): Promise<StorageLevel | undefined> {
  if (isSound) await copyLevelFiles(location, scratch, tables)
  if (names.includes('LOCK')) await linkOrCopy(location, scratch, 'LOCK')
  const level = openLevelDirectory(scratch)
  try {
    await level.open()
  } catch (error) {
    throw openFailed(location, error)
  }
  if (isSound) return level
  await level.close()
  return undefined
}

/**
 * Verifies the LevelDB files of the blocks and copies them to `scratch`. Returns the number of
 * their tables.
 */
async function copyBlocks(
  location: string,
  scratch: string,
  { onProgress }: InspectionOptions,
  report: (error: unknown) => void,
): Promise<number> {
  const [from, to] = [blocksLocation(location), blocksLocation(scratch)]
  await assertBlocksExist(from)
  const errors: unknown[] = []
  const { tables } = await inspectLevelFiles(
    from,
    (error) => errors.push(error),
    (done, total) => onProgress?.({ phase: 'files', done, total }),
  )
  for (const error of errors.slice(0, -1)) report(error)
  // The inspection ends here after an error, because LevelDB may end the process when it reads a
  // corrupt table.
  if (errors.length > 0) throw errors.at(-1)
  await mkdir(to)
  await copyLevelFiles(from, to, tables)
  return tables.length
}

async function copyLevelFiles(from: string, to: string, tables: readonly string[]): Promise<void> {
  const small = (await readdir(from)).filter((name) =>
    /^(CURRENT|MANIFEST-\d+|\d+\.log)$/.test(name),
  )
  for (const name of small) await copyFile(join(from, name), join(to, name))
  for (const name of tables) await linkOrCopy(from, to, name)
}

async function linkOrCopy(from: string, to: string, name: string): Promise<void> {
  // Some file systems do not support links. Then only the comparison of the files detects a running
  // node.
  await link(join(from, name), join(to, name)).catch(() =>
    copyFile(join(from, name), join(to, name)),
  )
}

async function inspectRows(
  level: StorageLevel,
  { onProgress }: InspectionOptions,
  report: (error: unknown) => void,
): Promise<number> {
  let rows = 0
  const everything = { gte: new Uint8Array(0), lt: new Uint8Array(32).fill(0xff) }
  try {
    for await (const [key, bytes] of readRange(level, everything)) {
      rows += 1
      if (rows % ROWS_PER_REPORT === 0) onProgress?.({ phase: 'rows', done: rows, total: 0 })
      try {
        inspectRow(key, bytes)
      } catch (error) {
        report(error)
        // The directory row has the format of the whole storage, so the other rows are unknown too.
        if (parseKey(key)?.kind === 'directory' && hasCode(error, 'FORMAT_VERSION')) break
      }
    }
  } catch (error) {
    report(error)
  }
  onProgress?.({ phase: 'rows', done: rows, total: rows })
  return rows
}

/** Verifies the checksum and the fields of a row. */
function inspectRow(key: Uint8Array, bytes: Uint8Array): void {
  if (isPageRow(key)) return void verifyRow(key, bytes, 0)
  const name = parseKey(key)
  switch (name?.kind) {
    case 'directory':
      return hasPageRowFormat(bytes) ? undefined : void decodeDirectory(bytes)
    case 'write':
      return void decodeWriteRow(key, bytes)
    case 'superblock':
      return void decodeSuperblock(bytes)
    case 'checkpoint':
      return void decodeCheckpoint(bytes)
    case 'staging':
      return void decodeStaging(bytes)
    case undefined:
      throw unexpectedKey(key)
  }
}

/** Recovers the storage as a start does, then calls the caller's checks. */
async function inspectContent(
  level: StorageLevel,
  blocks: BlockLocation,
  location: string,
  { inspectContent: inspect }: InspectionOptions,
  report: (error: unknown) => void,
): Promise<void> {
  try {
    const files = journalDirectory(journalLocation(location), { readOnly: true })
    const options = {
      logCacheBytes: 0,
      segmentBytes: SEGMENT_BYTES,
      fanOut: FAN_OUT,
      random: NO_RANDOM,
    }
    await using storage = await LevelNodeStorage.recover({ level, blocks, files }, options)
    await inspect?.(storage, report)
  } catch (error) {
    // A lack of space for the conversion of an old format says nothing about the data.
    if (hasCode(error, 'DISK_FULL')) throw error
    report(error)
  }
}

function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof QuorumliteError && error.code === code
}

/**
 * Only a new storage needs randomness, for its id. So a call means that the inspected database is
 * empty.
 */
const NO_RANDOM = {
  bytes: (): Uint8Array => {
    throw corrupted('the database', 'it is empty')
  },
}

class Findings {
  readonly listed: QuorumliteError[] = []
  total = 0

  get isEmpty(): boolean {
    return this.total === 0
  }

  readonly add = (error: unknown): void => {
    this.total += 1
    if (this.listed.length >= FINDINGS_MAX) return
    this.listed.push(
      error instanceof QuorumliteError
        ? error
        : corrupted('the storage', error instanceof Error ? error.message : String(error), error),
    )
  }
}

function notThere(location: string, cause?: unknown): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `${location} does not contain any node data`, {
    cause,
    hint: "Specify the node's data directory, as set by --data or 'dataDir'.",
  })
}
