// Writes stored changes to a directory in which no program runs. Nothing is synced: after a crash,
// all files are compared with the cluster before they are used.

import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname } from 'node:path/posix'
import { QuorumliteError } from '@quorumlite/wire'
import { inodeOf, mtimeMsOf, stampOf, statOf, TimeSlices } from './file-system.ts'
import {
  BLOCK_BYTES,
  blockCountOf,
  type EntryRecord,
  kindOf,
  type Path,
  PERMISSION_BITS,
  ROOT,
  type StoredBlock,
  type StoredChanges,
  toPath,
  toText,
} from './records.ts'
import { type Tree, TreeFile } from './tree.ts'
import { isWalIndex, walIndexOf } from './wal-index.ts'

export interface RestoreOptions {
  readonly signal: AbortSignal
  readonly onProgress?: ((bytes: number, bytesTotal: number) => void) | undefined
  /** Called before each batch of blocks. It throws if the disk must not get any fuller. */
  readonly assertRoom?: () => void
  /** Moves excluded files out of the directory if they are in the way. They are never deleted. */
  readonly moveExcluded?: (tree: Tree, paths: readonly Path[]) => Promise<void>
}

interface MissingBlock extends StoredBlock {
  readonly path: Path
  readonly size: number
  readonly file: TreeFile
  readonly number: number
}

const BLOCKS_PER_QUERY = 128
const WRITE_FLAGS = fs.constants.O_WRONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK
/**
 * On Windows, a backslash separates names, a colon selects a stream of another file, and a dot or
 * space at the end of a name is dropped.
 */
const MISREAD_BY_WINDOWS = /[\\:]|[. ](\/|$)/

/** Returns the files and links of a tree that a restore of this whole snapshot would change or remove. */
export function findDiffering(tree: Tree, snapshot: StoredChanges): Path[] {
  const differing = [...tree.entries].filter(([path, { mode, size, target, file }]) => {
    if (kindOf(mode) === 'directory') return false
    const stored = snapshot.entries.get(path)
    if (!stored || kindOf(stored.mode) !== kindOf(mode)) return true
    if (stored.size !== size || stored.target !== target) return true
    const blocks = snapshot.blocks.get(stored.fileId)
    return file?.hashes.some((hash, number) => hash !== blocks?.get(number)?.hash)
  })
  return differing.map(([path]) => path)
}

/** Makes a directory that was just read equal to a whole snapshot. Blocks that are right stay. */
export async function restoreSnapshot(
  tree: Tree,
  snapshot: StoredChanges,
  options: RestoreOptions,
): Promise<void> {
  const entries = new Map(snapshot.entries)
  for (const [path, { file }] of tree.entries) {
    const stored = entries.get(path)
    if (!stored) entries.set(path, undefined)
    if (file?.id !== 0 || !stored?.fileId || tree.fileOfId(stored.fileId)) continue
    // A file that also has a name outside the directory is replaced, and not written to.
    if (statOf(tree.locate(path))?.nlink !== BigInt(file.paths.size)) continue
    file.id = stored.fileId
    tree.index(file, file.inode)
  }
  await restoreChanges(tree, { ...snapshot, entries }, options)
}

/**
 * Applies the changes since the snapshot that a tree has. If it throws, the tree is void.
 *
 * @throws QuorumliteError STORAGE_DAMAGED for a path that leaves the directory, or a wrong block
 */
export function restoreChanges(
  tree: Tree,
  changes: StoredChanges,
  options: RestoreOptions,
): Promise<void> {
  return new Restore(tree, changes, options).run()
}

class Restore {
  readonly #tree: Tree
  readonly #changes: StoredChanges
  readonly #options: RestoreOptions
  readonly #slices: TimeSlices
  /** If this process is root, all files get the owner of the directory. */
  readonly #owner: fs.Stats | undefined
  /** The files that get new blocks or names, or lose a name. */
  readonly #touched = new Set<TreeFile>()
  /** The temporary names of files that are being renamed. */
  readonly #parked = new Map<TreeFile, Buffer>()
  /**
   * Directories that are known not to be symlinks, and stay writable until the restore finishes.
   */
  readonly #entered = new Set<Path>()

  constructor(tree: Tree, changes: StoredChanges, options: RestoreOptions) {
    tree.assertVolumes()
    this.#tree = tree
    this.#changes = changes
    this.#options = options
    this.#slices = new TimeSlices(options.signal)
    this.#owner = process.geteuid?.() === 0 ? fs.statSync(tree.directory) : undefined
  }

  async run(): Promise<void> {
    const tree = this.#tree
    const { entries, blocks } = this.#changes
    // In this order, a directory precedes what is in it.
    const paths = [...entries.keys()].toSorted()
    const keptIds = new Set([...entries.values()].map((record) => record?.fileId))
    await this.#each(paths, assertSafePath)
    const obstacles: Path[] = []
    await this.#each(paths, (path) => this.#findExcluded(path, entries.get(path), obstacles))
    if (obstacles.length > 0) await this.#options.moveExcluded?.(tree, obstacles)
    await this.#each([...keptIds, ...blocks.keys()], (id) => this.#touch(tree.fileOfId(id ?? 0)))
    await this.#each(paths.toReversed(), (path) => this.#clear(path, entries.get(path), keptIds))
    await this.#each(paths, (path) => this.#create(path, entries.get(path)))
    for (const file of tree.dropNameless()) this.#touched.delete(file)
    const missing: MissingBlock[] = []
    await this.#each(this.#touched, (file) => this.#resize(file, missing))
    await this.#writeBlocks(missing)
    await this.#each(this.#touched, (file) => this.#finish(file))
    await this.#each([...this.#entered].toSorted().toReversed(), (path) => this.#setMode(path))
  }

  async #each<Item>(items: Iterable<Item>, step: (item: Item) => void): Promise<void> {
    for (const item of items) {
      step(item)
      await this.#slices.yieldIfOver()
    }
  }

  /** Verifies that a file is as the tree knows it, since the restore is about to change its stamp. */
  #touch(file: TreeFile | undefined): void {
    if (!file || this.#touched.has(file)) return
    for (const path of file.paths) {
      this.#enter(dirname(path))
      const stats = statOf(this.#tree.locate(path))
      if (!stats || stampOf(stats) !== file.stamp) throw changedLocally(path)
    }
    file.stamp = ''
    this.#touched.add(file)
  }

  #enter(path: Path): void {
    if (path === ROOT || this.#entered.has(path)) return
    if (!this.#tree.isDirectory(path)) throw damaged(`${toText(path)} is not a directory`)
    this.#enter(dirname(path))
    const location = this.#tree.locate(path)
    const stats = statOf(location)
    if (!stats?.isDirectory()) throw changedLocally(path)
    fs.chmodSync(location, Number(stats.mode) | 0o700)
    this.#entered.add(path)
  }

  /** Finds the excluded files in a directory that is being removed, or at a path that is needed. */
  #findExcluded(path: Path, record: EntryRecord | undefined, found: Path[]): void {
    const tree = this.#tree
    if (tree.exclusions.patterns.length === 0) return
    if (tree.isDirectory(path) && kindOf(record?.mode ?? 0) !== 'directory') {
      this.#enter(path)
      for (const child of tree.list(path)) if (this.#isExcluded(child)) found.push(child)
    } else if (record && !tree.entries.has(path) && tree.isDirectory(dirname(path))) {
      this.#enter(dirname(path))
      if (this.#isExcluded(path)) found.push(path)
    }
  }

  #isExcluded(path: Path): boolean {
    const stats = statOf(this.#tree.locate(path))
    if (!stats || kindOf(Number(stats.mode)) === 'other') return false
    return this.#tree.exclusions.has(path, stats.isDirectory())
  }

  /** Removes what has no data of its own, such as a socket or the index of a WAL. */
  #removeLeftover(path: Path): void {
    if (this.#tree.statIfKept(path) || this.#isExcluded(path)) throw changedLocally(path)
    const location = this.#tree.locate(path)
    if (statOf(location)) fs.unlinkSync(location)
  }

  /** Removes what is at a path, unless the record describes the same file, link or directory. */
  #clear(path: Path, record: EntryRecord | undefined, keptIds: Set<number | undefined>): void {
    const tree = this.#tree
    const entry = tree.entries.get(path)
    if (!entry) return
    const { file, mode, target } = entry
    const isSameKind = record !== undefined && kindOf(record.mode) === kindOf(mode)
    if (isSameKind && record.target === target && (!file || record.fileId === file.id)) return
    this.#enter(tree.isDirectory(path) ? path : dirname(path))
    this.#touch(file)
    if (file) this.#removeWalIndex(path)
    if (file?.id && file.paths.size === 1 && keptIds.has(file.id)) {
      // The name is random, so that no stored record can put a link in its place.
      const parked = tree.locate(`.quorumlite-renaming-${randomUUID()}`)
      move(tree.locate(path), parked)
      this.#parked.set(file, parked)
    } else if (kindOf(mode) === 'directory') this.#removeDirectory(path, keptIds)
    else fs.unlinkSync(tree.locate(path))
    for (const removed of tree.remove(path)) this.#entered.delete(removed)
  }

  /** The index of a WAL is in no snapshot, and would be left over from an earlier run of the program. */
  #removeWalIndex(path: Path): void {
    const tree = this.#tree
    const index = walIndexOf(tree.directory, path)
    if (index === undefined || tree.entries.has(index)) return
    const stats = statOf(tree.locate(index))
    if (stats && isWalIndex(toPath(`${tree.directory}/`) + index, stats))
      fs.unlinkSync(tree.locate(index))
  }

  #removeDirectory(path: Path, keptIds: Set<number | undefined>): void {
    for (const child of this.#tree.childrenOf(path)) this.#clear(child, undefined, keptIds)
    for (const child of this.#tree.list(path)) this.#removeLeftover(child)
    fs.rmdirSync(this.#tree.locate(path))
  }

  /** Each of these calls fails if the path exists, so none follows a link. */
  #create(path: Path, record: EntryRecord | undefined): void {
    if (!record) return
    const tree = this.#tree
    const { fileId, ...attributes } = record
    const kind = kindOf(record.mode)
    if (kind === 'other' || (kind === 'file') !== fileId > 0)
      throw damaged(`${toText(path)} has an invalid type`)
    this.#enter(dirname(path))
    const location = tree.locate(path)
    const file = kind === 'file' ? (tree.fileOfId(fileId) ?? new TreeFile(fileId)) : undefined
    if (!tree.entries.has(path)) {
      this.#removeLeftover(path)
      if (file) this.#name(file, location)
      else if (kind === 'directory') fs.mkdirSync(location, 0o700)
      else fs.symlinkSync(Buffer.from(record.target, 'latin1'), location)
    }
    tree.set(path, { ...attributes, file })
    if (this.#owner) fs.lchownSync(location, this.#owner.uid, this.#owner.gid)
    if (kind === 'directory') this.#enter(path)
  }

  #name(file: TreeFile, location: Buffer): void {
    const [otherName] = file.paths
    const parked = this.#parked.get(file)
    if (otherName !== undefined) fs.linkSync(this.#tree.locate(otherName), location)
    else if (parked) move(parked, location)
    else fs.closeSync(fs.openSync(location, 'wx', 0o600))
    this.#tree.index(file, inodeOf(fs.lstatSync(location, { bigint: true })))
    this.#touched.add(file)
  }

  /** Gives a file its new size, and adds the blocks that it lacks to `missing`. */
  #resize(file: TreeFile, missing: MissingBlock[]): void {
    const { path, size, mode } = this.#firstEntryOf(file)
    const location = this.#tree.locate(path)
    // An additional hard link may be a backup. A full restore replaces the file instead of writing
    // to it.
    if (fs.lstatSync(location).nlink !== file.paths.size) throw changedLocally(path)
    fs.chmodSync(location, (mode & PERMISSION_BITS) | 0o600)
    const blockCount = blockCountOf(size)
    const blocks = this.#changes.blocks.get(file.id)
    for (let number = file.hashes.length; number < blockCount; number++) {
      if (!blocks?.has(number)) throw damaged(`block ${number} of ${toText(path)} is missing`)
    }
    fs.truncateSync(location, size)
    file.hashes.length = blockCount
    for (const [number, block] of blocks ?? []) {
      if (number < blockCount && block.hash !== file.hashes[number])
        missing.push({ id: block.id, hash: block.hash, path, size, file, number })
    }
  }

  async #writeBlocks(missing: readonly MissingBlock[]): Promise<void> {
    const padded = Buffer.alloc(BLOCK_BYTES)
    for (let done = 0; done < missing.length; done += BLOCKS_PER_QUERY) {
      const batch = missing.slice(done, done + BLOCKS_PER_QUERY)
      const stored = await this.#changes.readBlocks(batch.map(({ id }) => id))
      this.#options.assertRoom?.()
      const descriptors = new Map<Path, number>()
      try {
        for (const { id, hash, path, size, file, number } of batch) {
          padded.fill(0).set(stored.get(id)?.subarray(0, BLOCK_BYTES) ?? [])
          if (this.#tree.hash(padded) !== hash)
            throw damaged(`block ${number} of ${toText(path)} does not match its hash`)
          const fd = descriptors.get(path) ?? fs.openSync(this.#tree.locate(path), WRITE_FLAGS)
          descriptors.set(path, fd)
          const offset = number * BLOCK_BYTES
          const length = Math.min(BLOCK_BYTES, size - offset)
          for (let at = 0; at < length;)
            at += fs.writeSync(fd, padded, at, length - at, offset + at)
          file.hashes[number] = hash
        }
      } finally {
        for (const fd of descriptors.values()) fs.closeSync(fd)
      }
      this.#options.onProgress?.((done + batch.length) * BLOCK_BYTES, missing.length * BLOCK_BYTES)
      await this.#slices.yieldIfOver()
    }
  }

  #finish(file: TreeFile): void {
    const { path, ...entry } = this.#firstEntryOf(file)
    const location = this.#tree.locate(path)
    const mtime = new Date(entry.mtimeMs)
    fs.lutimesSync(location, mtime, mtime)
    this.#setMode(path)
    const stats = fs.lstatSync(location, { bigint: true })
    file.stamp = stampOf(stats)
    // No program runs here, so no other write can fall into the same tick.
    file.isStampReliable = true
    file.wal = undefined
    // The file system may have rounded the time.
    for (const name of Array.from(file.paths))
      this.#tree.set(name, { ...entry, mtimeMs: mtimeMsOf(stats) })
  }

  #setMode(path: Path): void {
    const entry = this.#tree.entries.get(path)
    assert(entry, 'a restored path has an entry')
    fs.chmodSync(this.#tree.locate(path), entry.mode & PERMISSION_BITS)
  }

  #firstEntryOf(file: TreeFile) {
    const [path = ROOT] = file.paths
    const entry = this.#tree.entries.get(path)
    assert(entry, 'a restored file has a name')
    return { path, ...entry }
  }
}

/** Every client that may write the database can store any path there. */
function assertSafePath(path: Path): void {
  const isSafe = (name: string): boolean => !['', '.', '..'].includes(name) && !name.includes('\0')
  if (!path.split('/').every(isSafe)) throw damaged(`the path '${toText(path)}' is invalid`)
  if (process.platform === 'win32' && MISREAD_BY_WINDOWS.test(path)) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `the path '${toText(path)}' is not valid on Windows`,
      { hint: 'Export the directory on Linux.' },
    )
  }
}

/** Renames a file, or copies it if it has to change to another volume. */
function move(from: Buffer, to: Buffer): void {
  try {
    fs.renameSync(from, to)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    fs.copyFileSync(from, to, fs.constants.COPYFILE_EXCL)
    fs.unlinkSync(from)
  }
}

function changedLocally(path: Path): Error {
  return new Error(
    `${toText(path)} was modified on this machine while the program was not running here. Use 'quorumlite program exec' to modify the program's files`,
  )
}

function damaged(problem: string): QuorumliteError {
  return new QuorumliteError(
    'STORAGE_DAMAGED',
    `the cluster's copy of the directory is corrupt: ${problem}`,
    {
      hint: "Make sure that only 'quorumlite run' writes to the quorumlite-run database. Restore an earlier state with 'quorumlite program restore'.",
    },
  )
}
