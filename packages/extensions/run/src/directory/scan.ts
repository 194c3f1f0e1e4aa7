import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readlinkSync,
} from 'node:fs'
import { dirname } from 'node:path/posix'
import { systemClock } from '@quorumlite/runtime'
import type { ChangeWatcher } from './change-watcher.ts'
import {
  assertLocalFileSystem,
  hasVanished,
  inodeOf,
  isInaccessible,
  mtimeMsOf,
  READ_FLAGS,
  readBlocks,
  stampOf,
  TimeSlices,
} from './file-system.ts'
import { InaccessibleFilesError } from './inaccessible-files.ts'
import {
  BLOCK_BYTES,
  blockCountOf,
  type ChangeSink,
  DiscardingSink,
  kindOf,
  type Path,
  PERMISSION_BITS,
  ROOT,
} from './records.ts'
import { createTree, type Entry, type Tree, TreeFile, type TreeRules } from './tree.ts'
import { WalCursor } from './wal-cursor.ts'
import { walIndexOf } from './wal-index.ts'

export interface ScanOptions {
  readonly signal: AbortSignal
  readonly watcher?: ChangeWatcher
  /** Called for each part of a file that was compared. */
  readonly onCompared?:
    | ((path: Path, comparedBytes: number, changedBytes: number) => void)
    | undefined
}

/**
 * The coarsest clock of a file system. A change that comes this long after the previous one
 * certainly gives the file another stamp: https://git-scm.com/docs/racy-git
 */
const STAMP_TICK_MS = 2_000

/** Reads all files of a directory that nothing writes to. @throws InaccessibleFilesError */
export async function readTree(
  directory: string,
  rules: TreeRules,
  signal: AbortSignal,
): Promise<Tree> {
  const tree = await createTree(directory, rules)
  await new Scan(tree, new DiscardingSink(), { signal }).run(new Set([ROOT]))
  return tree
}

/**
 * Makes a tree match the disk at some paths, and reports the differences to a sink. It takes no
 * lock, and never opens a file with SQLite, so the program does not notice it.
 */
export class Scan {
  readonly #tree: Tree
  readonly #sink: ChangeSink
  readonly #options: ScanOptions
  readonly #slices: TimeSlices
  readonly #pending = new Set<Path>()

  constructor(tree: Tree, sink: ChangeSink, options: ScanOptions) {
    this.#tree = tree
    this.#sink = sink
    this.#options = options
    this.#slices = new TimeSlices(options.signal)
  }

  /**
   * Always compares the listed files. Files under a listed directory are compared only if their
   * stamp has changed or is unreliable.
   *
   * @throws InaccessibleFilesError after all other files have been compared
   */
  async run(named: ReadonlySet<Path>): Promise<void> {
    // A directory precedes its files, so that they are not read through a link that has replaced it.
    for (const path of [...named].toSorted()) {
      this.#pending.add(path)
      // Whether a `-shm` file is left out depends on its neighbours, so it can change without an event.
      this.#pending.add(walIndexOf(this.#tree.directory, path) ?? path)
    }
    const inaccessible: Path[] = []
    for (const path of this.#pending) {
      this.#pending.delete(path)
      try {
        if (path === ROOT) this.#list(ROOT)
        else if (this.#tree.isDirectory(dirname(path))) await this.#visit(path, named.has(path))
      } catch (error) {
        if (isInaccessible(error)) inaccessible.push(path)
        else if (hasVanished(error)) {
          this.#tree.assertVolumes()
          this.#remove(path)
        } else throw error
        this.#options.watcher?.mark(path)
      }
      await this.#makeRoom()
    }
    if (inaccessible.length > 0) throw new InaccessibleFilesError(this.#tree, inaccessible)
  }

  async #visit(path: Path, isNamed: boolean): Promise<void> {
    const tree = this.#tree
    const stats = tree.statIfKept(path)
    if (!stats) return this.#remove(path)
    const known = tree.entries.get(path)
    if (known && kindOf(known.mode) !== kindOf(modeOf(stats))) this.#remove(path)
    if (stats.isFile()) return this.#visitFile(path, stats, isNamed)
    const target = stats.isSymbolicLink() ? readlinkSync(tree.locate(path), 'latin1') : ''
    this.#set(path, { mode: modeOf(stats), size: 0, mtimeMs: 0, target, file: undefined })
    if (!stats.isDirectory()) return
    if (tree.noteDirectory(path, stats)) assertLocalFileSystem(tree.locate(path))
    this.#list(path)
  }

  #list(path: Path): void {
    // The watcher comes first, so that a new file is either listed or reported.
    this.#options.watcher?.watch(path, 'directory')
    for (const child of this.#tree.childrenOf(path)) this.#pending.add(child)
    for (const child of this.#tree.list(path)) this.#pending.add(child)
  }

  async #visitFile(path: Path, listed: BigIntStats, isNamed: boolean): Promise<void> {
    const { watcher } = this.#options
    const known = this.#tree.fileOfInode(inodeOf(listed))
    if (isEmptyAndUnreadable(listed)) return this.#setEmpty(path, known, listed)
    const isUnchanged = !isNamed && known?.isStampReliable && known.stamp === stampOf(listed)
    const hasNewName = !known?.paths.has(path)
    // An inode number may have been reused for a new file with the same name.
    const mayBeReplaced = isNamed ? watcher?.hasAppeared(path) : !isUnchanged
    // A write through a name outside the directory is only reported to a watcher of the file itself.
    if (listed.nlink > 1n) watcher?.watch(path, 'file')
    else if (hasNewName || mayBeReplaced) await watcher?.watchNewFile(path, inodeOf(listed))
    // A write just before the watch has caused no event.
    if (isUnchanged && (!hasNewName || this.#hasStamp(path, known)))
      return this.#setFile(path, known, listed)

    const fd = openSync(this.#tree.locate(path), READ_FLAGS)
    try {
      const nowMs = systemClock.wallMs()
      const stats = fstatSync(fd, { bigint: true })
      if (!stats.isFile() || inodeOf(stats) !== inodeOf(listed)) return watcher?.mark(path)
      // If the inode was reused for another file, the comparison finds all blocks that differ.
      const file = known ?? new TreeFile(this.#sink.newFileId())
      this.#tree.index(file, inodeOf(stats))
      const formerSize = file.paths.has(path) ? this.#tree.entries.get(path)?.size : undefined
      this.#setFile(path, file, stats)
      await this.#compare(path, file, fd, Number(stats.size), formerSize)
      file.stamp = stampOf(stats)
      file.isStampReliable = nowMs - Number(stats.ctimeMs) > STAMP_TICK_MS
      // A long truncation shows its effect well before its event is queued.
      if (stampOf(fstatSync(fd, { bigint: true })) !== file.stamp) {
        watcher?.mark(path)
        file.wal?.rewind()
      }
    } finally {
      closeSync(fd)
    }
  }

  #hasStamp(path: Path, file: TreeFile): boolean {
    return stampOf(lstatSync(this.#tree.locate(path), { bigint: true })) === file.stamp
  }

  /** Lock files often have no permissions at all, but there is also nothing to read. */
  #setEmpty(path: Path, known: TreeFile | undefined, stats: BigIntStats): void {
    const file = known ?? new TreeFile(this.#sink.newFileId())
    this.#tree.index(file, inodeOf(stats))
    this.#setFile(path, file, stats)
    if (file.hashes.splice(0).length > 0) this.#sink.truncate(file.id, 0)
    file.stamp = stampOf(stats)
    file.wal = undefined
  }

  /** @param formerSize undefined if the path has named another file before, or none */
  async #compare(
    path: Path,
    file: TreeFile,
    fd: number,
    size: number,
    formerSize: number | undefined,
  ): Promise<void> {
    const { hashes } = file
    if (hashes.length > blockCountOf(size)) {
      hashes.length = blockCountOf(size)
      this.#sink.truncate(file.id, hashes.length)
    }
    if (formerSize === undefined) file.wal = undefined
    if (path.endsWith('-wal')) file.wal ??= new WalCursor()
    const [from, to] = (await file.wal?.advance(fd, size, this.#slices)) ?? [0, size]
    const end = blockCountOf(size === formerSize ? to : size)
    for (let number = Math.floor(from / BLOCK_BYTES); number < end;) {
      const blocks = readBlocks(fd, size, number, end)
      let changedCount = 0
      for (const block of blocks) {
        const hash = this.#tree.hash(block)
        if (hash !== hashes[number]) {
          hashes[number] = hash
          this.#sink.setBlock(file.id, number, hash, block)
          changedCount++
        }
        number++
      }
      this.#options.onCompared?.(path, blocks.length * BLOCK_BYTES, changedCount * BLOCK_BYTES)
      await this.#makeRoom()
    }
  }

  #setFile(path: Path, file: TreeFile, stats: BigIntStats): void {
    const attributes = { mode: modeOf(stats), size: Number(stats.size), mtimeMs: mtimeMsOf(stats) }
    if (!this.#set(path, { ...attributes, target: '', file })) return
    // The file's other names have changed with it, or are gone.
    for (const other of file.paths) {
      if (other !== path) this.#options.watcher?.mark(other)
    }
  }

  /** Returns whether the entry has changed. */
  #set(path: Path, entry: Entry): boolean {
    const known = this.#tree.entries.get(path)
    const { mode, size, mtimeMs, target, file } = entry
    // An equal entry is replaced as well, which tells the scrubber that a scan has seen the path.
    this.#tree.set(path, entry)
    const isSame =
      known?.mode === mode &&
      known.size === size &&
      known.mtimeMs === mtimeMs &&
      known.target === target &&
      known.file === file
    if (!isSame) this.#sink.setEntry(path, { mode, size, mtimeMs, target, fileId: file?.id ?? 0 })
    return !isSame
  }

  #remove(path: Path): void {
    for (const removed of this.#tree.remove(path)) {
      this.#options.watcher?.unwatch(removed)
      this.#sink.setEntry(removed, undefined)
    }
  }

  async #makeRoom(): Promise<void> {
    await this.#sink.makeRoom()
    await this.#slices.yieldIfOver()
  }
}

function isEmptyAndUnreadable({ size, mode }: BigIntStats): boolean {
  return size === 0n && (mode & 0o400n) === 0n && process.geteuid?.() !== 0
}

function modeOf(stats: BigIntStats): number {
  return Number(stats.mode) & (constants.S_IFMT | PERMISSION_BITS)
}
