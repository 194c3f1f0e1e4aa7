import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import * as fs from 'node:fs/promises'
import { dirname, join } from 'node:path/posix'
import { createDirectory, syncDirectory, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { LOCATION_BYTES_MAX, NODE_RESERVE_BYTES, statOf, syncLocation } from './file-system.ts'
import { BLOCK_BYTES, describePaths, type Path, toPath } from './records.ts'
import type { Tree } from './tree.ts'

/** All directories together stay within these limits. The oldest ones make room for a new one. */
const BYTES_MAX = 1_024 * 1_024 * 1_024
const DIRECTORIES_MAX = 20
/** A directory's name has its number, its time and its size, as in `000007_2027-01-31T12.00.00_81920`. */
const DIRECTORY_NAME = /^(\d+)_[^_]+_(\d+)$/

export interface QuarantinePlan {
  readonly bytes: number
  readonly copied: readonly Path[]
  /** The files that are beyond the limit, or would take more than half of the free space. */
  readonly skipped: readonly Path[]
}

/** Decides which of the files that a restore is about to change or remove fit into `parent`. */
export async function planQuarantine(
  tree: Tree,
  differing: readonly Path[],
  parent: string,
): Promise<QuarantinePlan> {
  await createDirectory(parent)
  const bytesMax = Math.min(BYTES_MAX, await spareBytes(parent))
  const sizeOf = (path: Path): number => Math.max(BLOCK_BYTES, tree.entries.get(path)?.size ?? 0)
  const copied: Path[] = []
  const skipped: Path[] = []
  let bytes = 0
  for (const path of withRelatedFiles(tree, differing).toSorted((a, b) => sizeOf(a) - sizeOf(b))) {
    if (bytes + sizeOf(path) > bytesMax) skipped.push(path)
    else {
      copied.push(path)
      bytes += sizeOf(path)
    }
  }
  return { bytes, copied, skipped }
}

/** Copies the files to a new directory in `parent`, and returns that directory. */
export async function quarantine(
  tree: Tree,
  { bytes, copied }: QuarantinePlan,
  parent: string,
): Promise<string> {
  const number = String((await makeRoom(parent, bytes)) + 1).padStart(6, '0')
  const destination = new Destination(join(parent, `${number}_${timestamp()}_${bytes}`))
  for (const path of copied) await copy(tree.locate(path), await destination.prepare(path))
  await destination.makeDurable()
  return destination.directory
}

/**
 * Moves excluded files and directories to a new directory in `parent`, and returns that directory.
 * These may be the only copies, so nothing in `parent` is ever deleted.
 *
 * @throws QuorumliteError DISK_LOW
 */
export async function preserve(
  tree: Tree,
  paths: readonly Path[],
  parent: string,
): Promise<string> {
  await createDirectory(parent)
  const destination = new Destination(
    join(parent, `${timestamp()}_${crypto.randomUUID().slice(0, 8)}`),
  )
  // The budget is shared, so that many small files cannot fill the disk either.
  let bytesLeft = (await spareBytes(parent)) - NODE_RESERVE_BYTES
  const move = async (path: Path): Promise<void> => {
    const from = tree.locate(path)
    const stats = await fs.lstat(from)
    const isDirectory = stats.isDirectory()
    if (isDirectory) await fs.chmod(from, stats.mode | 0o700)
    const to = await destination.prepare(path)
    if (await renameWithinVolume(from, to)) return
    if (isDirectory) {
      for (const child of tree.list(path)) await move(child)
      return fs.rmdir(from)
    }
    bytesLeft -= Math.max(BLOCK_BYTES, stats.size)
    if (bytesLeft < 0) throw noRoomFor(path, parent)
    await copy(from, to).catch((error: unknown) =>
      fs.rm(to, { force: true }).then(() => Promise.reject(error)),
    )
    await destination.makeDurable()
    await fs.unlink(from)
  }
  try {
    for (const path of paths) await move(path)
  } catch (error) {
    // The caller keeps retrying, and each attempt would leave another tree of empty directories.
    await removeIfEmpty(Buffer.from(destination.directory))
    throw error
  }
  await destination.makeDurable()
  return destination.directory
}

/** A private directory that receives files under their relative paths. */
class Destination {
  readonly directory: string
  readonly #unsynced = new Set<Path>()

  constructor(directory: string) {
    this.directory = directory
  }

  /** Returns the location for a file. If its path is too long here, it is noted in a `.path` file. */
  async prepare(original: Path): Promise<Buffer> {
    const fits = this.#locate(original).length <= LOCATION_BYTES_MAX
    const path = fits ? original : `long-path-${createHash('sha1').update(original).digest('hex')}`
    // The files may have been protected only by the modes of their directories.
    await fs.mkdir(this.#locate(dirname(path)), { recursive: true, mode: 0o700 })
    for (let it = dirname(path); !this.#unsynced.has(it); it = dirname(it)) this.#unsynced.add(it)
    if (!fits) await fs.writeFile(this.#locate(`${path}.path`), original, 'latin1')
    return this.#locate(path)
  }

  async makeDurable(): Promise<void> {
    for (const path of this.#unsynced) await syncLocation(this.#locate(path))
    this.#unsynced.clear()
    await syncDirectory(dirname(this.directory))
  }

  #locate(path: Path): Buffer {
    return Buffer.from(join(toPath(this.directory), path), 'latin1')
  }
}

async function copy(from: Buffer, to: Buffer): Promise<void> {
  const stats = await fs.lstat(from)
  if (stats.isSymbolicLink()) return fs.symlink(await fs.readlink(from, 'buffer'), to)
  if (!stats.isFile()) return
  // An empty file may be unreadable.
  if (stats.size === 0) await fs.writeFile(to, '')
  else await fs.copyFile(from, to, constants.COPYFILE_FICLONE)
  await syncLocation(to)
}

/** Removes the directories in a tree that contain no files. */
async function removeIfEmpty(directory: Buffer): Promise<void> {
  if (!statOf(directory)?.isDirectory()) return
  for (const name of await fs.readdir(directory, 'buffer').catch(() => []))
    await removeIfEmpty(Buffer.concat([directory, Buffer.from('/'), name]))
  await fs.rmdir(directory).catch(() => undefined)
}

function renameWithinVolume(from: Buffer, to: Buffer): Promise<boolean> {
  return fs.rename(from, to).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === 'EXDEV' ? false : Promise.reject(error)),
  )
}

/** The node needs the same disk, so half of its free space is left to it. */
async function spareBytes(directory: string): Promise<number> {
  const { bavail, bsize } = await fs.statfs(directory)
  return (bavail * bsize) / 2
}

function noRoomFor(path: Path, parent: string): QuorumliteError {
  const message = `the excluded file ${describePaths([path])} is in a directory that has been removed from the cluster's copy, and there is no room to preserve it in ${parent}`
  return new QuorumliteError('DISK_LOW', message, {
    hint: 'Move the file out of --dir, or delete it.',
    retryable: false,
  })
}

function timestamp(): string {
  return new Date(systemClock.wallMs()).toISOString().slice(0, 19).replaceAll(':', '.')
}

/** Adds the database of each journal, and the reverse, because either is useless alone. */
function withRelatedFiles(tree: Tree, paths: readonly Path[]): Path[] {
  const related = paths
    .map((path) => path.replace(/-(wal|journal)$/, ''))
    .flatMap((database) => [database, `${database}-wal`, `${database}-journal`])
  return [...new Set([...paths, ...related.filter((path) => tree.entries.get(path)?.file)])]
}

/** Removes the oldest directories that exceed a limit, and returns the highest number so far. */
async function makeRoom(parent: string, newBytes: number): Promise<number> {
  const directories = (await fs.readdir(parent))
    .toSorted()
    .toReversed()
    .map((name) => DIRECTORY_NAME.exec(name))
    .filter((match) => match !== null)
  let totalBytes = newBytes
  for (const [i, [name, , bytes]] of directories.entries()) {
    totalBytes += Number(bytes)
    if (totalBytes > BYTES_MAX || i + 1 >= DIRECTORIES_MAX)
      await fs.rm(join(parent, name), { recursive: true })
  }
  return Number(directories[0]?.[1] ?? 0)
}
