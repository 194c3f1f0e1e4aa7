// Opens a node's storage: in a directory, or on a given abstract-level database.

import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rm, stat, statfs, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

import { FAN_OUT, openBlockLevel } from '@quorumlite/pages'
import { createDirectory, syncDirectory } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { ClassicLevel } from 'classic-level'

import { type DriveCache, openDriveCache } from './drive-cache.ts'
import { corrupted, openFailed } from './errors.ts'
import { journalDirectory } from './journal/directory-files.ts'
import { SEGMENT_BYTES } from './journal/journal.ts'
import { prepareWriteThread } from './journal/write-thread.ts'
import { openKeepingLogs } from './leveldb/keep-logs.ts'
import { verifyLevelDirectory } from './leveldb/leveldb-directory.ts'
import { lockDirectory } from './directory-lock.ts'
import {
  type BlockLocation,
  LevelNodeStorage,
  type StorageDirectories,
  type StorageParts,
} from './node-storage.ts'
import type {
  DirectoryOptions,
  DiskSpace,
  LevelOptions,
  NodeStorage,
  StorageLevel,
  StorageOptions,
} from './storage-types.ts'

const LOG_CACHE_BYTES = 6 * 1024 * 1024
const SYSTEM_RANDOM = { bytes: (count: number): Uint8Array => randomBytes(count) }

/**
 * Opens the durable state of one node, or creates it if the directory is new. Verifies the log and
 * all rows. Blocks are verified when they are read. After a crash they are also verified here,
 * which takes about 1.5 s for each GB. A storage of release 0.1 or 0.2 is converted first.
 *
 * Throws QuorumliteError: STORAGE_LOCKED if another process has opened the directory,
 * STORAGE_DAMAGED if acknowledged data is missing or altered, DISK_FULL, INVALID_ARGUMENT if this
 * user cannot use the directory, FORMAT_VERSION if it has the format of a newer release.
 *
 * @example
 * await using storage = await openStorage({ location: '/var/lib/app/quorumlite' })
 * const { replica } = storage
 * await replica.append({ entries: [{ index: replica.lastIndex() + 1, term: 1, type: 0, data: bytes }] })
 */
export async function openStorage(options: StorageOptions): Promise<NodeStorage> {
  const location = 'level' in options ? 'the supplied database' : options.location
  const parts = 'level' in options ? toParts(options) : await openDirectory(options)
  const { level } = parts
  try {
    assertByteEncodings(level)
    await level.open()
    return await LevelNodeStorage.recover(parts, {
      fanOut: options.fanOut ?? FAN_OUT,
      logCacheBytes: options.logCacheBytes ?? LOG_CACHE_BYTES,
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      random: options.random ?? SYSTEM_RANDOM,
      salvage: options.salvage,
    })
  } catch (error) {
    // An error of close() would hide the cause.
    await level.close().catch(() => {})
    parts.lock?.[Symbol.dispose]()
    if ('level' in options) await options.blocks.close().catch(() => {})
    throw openFailed(location, error)
  }
}

/** The directory of the journal. It is inside LevelDB's directory, and LevelDB ignores it. */
export function journalLocation(location: string): string {
  return join(location, 'journal')
}

/**
 * The directory of the blocks. It is inside the directory of the main LevelDB, which ignores it.
 */
export function blocksLocation(location: string): string {
  return join(location, 'blocks')
}

/** Throws STORAGE_DAMAGED instead of letting LevelDB create an empty database. */
export async function assertBlocksExist(location: string): Promise<void> {
  const names = await readdir(location).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT') return []
    throw error
  })
  if (!names.includes('CURRENT')) throw corrupted(`file CURRENT in ${location}`, 'it is missing')
}

/**
 * This file exists while the block store is open, so finding it on startup means that the node
 * crashed. In that case all tables are verified, because some kinds of corruption make LevelDB
 * abort the process, which would otherwise happen on every startup with no error message.
 */
const OPEN_MARKER = 'OPEN'

export function blockDirectory(
  location: string,
  beforeOpen?: DirectoryOptions['beforeBlocksOpen'],
): BlockLocation {
  const marker = join(location, OPEN_MARKER)
  const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true })
  return {
    onClosed: () => remove(marker),
    measureSpace: () => measureSpace(dirname(location)),
    open: async (isInUse) => {
      if (isInUse) {
        await assertBlocksExist(location)
        const readsTables = (await readdir(location)).includes(OPEN_MARKER)
        await verifyLevelDirectory(location, { readsTables })
      } else {
        await remove(location)
        await mkdir(location, { mode: 0o700 })
      }
      await writeFile(marker, '')
      const level = await openKeepingLogs(location, async () => {
        await beforeOpen?.(location)
        return openBlockLevel(location)
      })
      if (!isInUse) for (const each of [location, dirname(location)]) await syncDirectory(each)
      return level
    },
  }
}

async function measureSpace(location: string): Promise<DiskSpace> {
  let rowBytes = 0
  for (const name of (await readdir(location)).filter((it) => /\.(ldb|sst|log)$/.test(it))) {
    // A compaction may have deleted the file.
    rowBytes += (await stat(join(location, name)).catch(() => undefined))?.size ?? 0
  }
  const { bavail, bsize } = await statfs(location)
  return { rowBytes, freeBytes: bavail * bsize }
}

/**
 * Builds the parts of a storage from the caller's own databases. Unused blocks are not deleted
 * here, but left to the garbage collection.
 */
function toParts({ level, blocks, files }: LevelOptions): StorageParts {
  const open = async (): Promise<StorageLevel> => {
    assertByteEncodings(blocks)
    await blocks.open()
    return blocks
  }
  return { level, files, blocks: { open, onClosed: () => Promise.resolve() } }
}

async function openDirectory({
  location,
  beforeBlocksOpen,
  flushesDriveCache = process.platform === 'darwin',
}: DirectoryOptions): Promise<StorageParts> {
  const journal = journalLocation(location)
  let lock: Disposable | undefined
  let driveCache: DriveCache | undefined
  let level: StorageLevel
  try {
    await createDirectory(journal)
    lock = await lockDirectory(location)
    // The thread starts while LevelDB is checked and opened, because recovering the journal needs it.
    prepareWriteThread()
    await verifyLevelDirectory(location)
    if (flushesDriveCache) driveCache = await openDriveCache(location)
    level = await openKeepingLogs(location, async () => {
      const rows = openLevelDirectory(location)
      await rows.open()
      return rows
    })
  } catch (error) {
    await driveCache?.close()
    lock?.[Symbol.dispose]()
    throw openFailed(location, error)
  }
  // This database is closed last, and closes its resources.
  if (driveCache) level.attachResource(driveCache)
  const blocks = blockDirectory(blocksLocation(location), beforeBlocksOpen)
  const locations = { rows: location, blocks: blocksLocation(location), journal }
  const directories: StorageDirectories = {
    paths: { ...locations, marker: join(locations.blocks, OPEN_MARKER) },
    list: (part) => readdir(locations[part]),
    syncAll: async () => {
      for (const each of Object.values(locations)) await syncDirectory(each)
    },
  }
  return { level, blocks, files: journalDirectory(journal), directories, driveCache, lock }
}

/**
 * The lowest limit of open files that LevelDB accepts, which allows 64 tables of 2 MiB. LevelDB
 * maps open tables into memory, so its default of 1,000 would add a second copy of the databases to
 * the resident size of the process.
 */
const OPEN_FILES_MAX = 74

export function openLevelDirectory(location: string): StorageLevel {
  return new ClassicLevel<Uint8Array, Uint8Array>(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    maxOpenFiles: OPEN_FILES_MAX,
  })
}

function assertByteEncodings(level: StorageLevel): void {
  const encodings = [level.keyEncoding().commonName, level.valueEncoding().commonName]
  if (encodings.every((name) => name === 'view' || name === 'buffer')) return
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    `the supplied database uses unsupported key and value encodings: ${encodings.join(' and ')}`,
    { hint: "Create it with { keyEncoding: 'view', valueEncoding: 'view' }." },
  )
}
