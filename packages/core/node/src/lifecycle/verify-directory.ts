import { join as joinPath } from 'node:path'
import { BlockSet } from '@quorumlite/pages'
import { createEngine } from '@quorumlite/sqlite'
import {
  inspectStorage,
  type ReplicaStorage,
  type InspectionProgress,
  type StorageInspection,
} from '@quorumlite/storage'
import { QuorumliteError, decodeEntryPayload, readCommitHeader } from '@quorumlite/wire'
import { decodeConfChange, EntryType } from '@quorumlite/raft'
import { loadOldFormats } from '../replica/old-formats/load-old-formats.ts'
import { StateMachine } from '../replica/state-machine/state-machine.ts'
import { STORAGE_DIRECTORY } from '../api/options.ts'
import { checksumMismatch, verifyPages } from './verify-pages.ts'

export interface VerifyOptions {
  readonly onProgress?: (progress: InspectionProgress) => void
}

/** The result of verifying a node's data directory: what was checked, and any corruption found. */
export interface DirectoryVerification extends StorageInspection {
  readonly databases: readonly VerifiedDatabase[]
  readonly pages: number
  /** The number of log entries that were checked. */
  readonly entries: number
  readonly sound: boolean
}

export interface VerifiedDatabase {
  readonly name: string
  readonly pages: number
  /** The checksum that the checkpoint records for this database. */
  readonly checksum: string
  /** Whether the pages match the checksum. */
  readonly content: 'matches' | 'differs'
}

/**
 * Verifies a stopped node's data directory without modifying it. This checks all files and rows,
 * each page against its hash, the entire log, and each database against its checksum. Pages shared
 * between clones are read only once. Requires enough disk space for a copy of LevelDB's log. A
 * directory of release 0.1 or 0.2 is converted in a temporary copy, which needs space for its pages.
 *
 * @throws QuorumliteError STORAGE_LOCKED if the directory is in use, INVALID_ARGUMENT if it is not
 * a node's data directory
 * @example
 * const { sound, findings } = await verifyDirectory('data/node-1')
 * for (const { message, hint } of findings) console.error(message, hint)
 */
export async function verifyDirectory(
  dataDir: string,
  options: VerifyOptions = {},
): Promise<DirectoryVerification> {
  const { onProgress } = options
  const content = { databases: [] as VerifiedDatabase[], pages: 0, entries: 0 }
  const inspection = await inspectStorage(joinPath(dataDir, STORAGE_DIRECTORY), {
    ...(onProgress && { onProgress }),
    inspectContent: async (storage, report) => {
      await loadOldFormats(storage)
      const stored = storage.replica
      content.entries = readEntries(stored, report)
      await verifyDatabases(stored, content, report, onProgress)
    },
  })
  return { ...inspection, ...content, sound: inspection.findingsTotal === 0 }
}

const ENTRIES_BYTES = 8 << 20

function readEntries(stored: ReplicaStorage, report: (error: unknown) => void): number {
  const end = stored.lastIndex() + 1
  let entries = 0
  for (let next = stored.firstIndex(); next < end;) {
    const read = stored.entries(next, end, ENTRIES_BYTES)
    for (const { index, type, data } of read) {
      entries += 1
      if (data.length === 0) continue
      try {
        readEntry(type, data)
      } catch (cause) {
        report(damagedEntry(index, cause))
      }
    }
    next += read.length
  }
  return entries
}

/** Throws if the entry cannot be decoded. */
function readEntry(type: EntryType, data: Uint8Array): void {
  if (type === EntryType.confChange) {
    const change = decodeConfChange(data)
    if (!change)
      throw new QuorumliteError('FORMAT_VERSION', 'could not decode the membership change')
    return
  }
  const { body } = decodeEntryPayload(data)
  if (body.kind === 'commit') readCommitHeader(body.value.pages)
  if (body.kind === 'groupCommit') readCommitHeader(body.value.commit.pages)
}

async function verifyDatabases(
  stored: ReplicaStorage,
  content: { databases: VerifiedDatabase[]; pages: number },
  report: (error: unknown) => void,
  onProgress?: (progress: InspectionProgress) => void,
): Promise<void> {
  const { checkpoint } = stored
  if (!checkpoint) return
  // This includes drafts, the unnamed databases of large commits: a later log entry may adopt one,
  // so its pages have to be intact.
  const all = StateMachine.decode(checkpoint.state).databases.stored()
  const total = all.reduce((pages, { pageCount }) => pages + pageCount, 0)
  using engine = await createEngine()
  using pinned = stored.pinCheckpoint()!
  const intact = new BlockSet()
  let done = 0
  for (const database of all) {
    const { id, name, pageCount, checksum } = database
    const map = pinned.mapOf(id)
    const mismatch = checksumMismatch(map, database)
    if (mismatch) report(mismatch)
    let isSound = !mismatch
    for await (const found of verifyPages(map, name || `#${id}`, engine, intact)) {
      if (typeof found === 'number') {
        onProgress?.({ phase: 'databases', done: done + Math.min(found, pageCount), total })
      } else {
        isSound = false
        report(found)
      }
    }
    done += pageCount
    onProgress?.({ phase: 'databases', done, total })
    const pages = map.root?.pages ?? 0
    content.pages += pages
    if (name === '') continue
    content.databases.push({ name, pages, checksum, content: isSound ? 'matches' : 'differs' })
  }
}

function damagedEntry(index: number, cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError && cause.code === 'FORMAT_VERSION') {
    return new QuorumliteError(cause.code, `log entry ${index}: ${cause.message}`, { cause })
  }
  const why = cause instanceof Error ? cause.message : String(cause)
  return new QuorumliteError('STORAGE_DAMAGED', `log entry ${index} is corrupt: ${why}`, {
    cause,
  })
}
