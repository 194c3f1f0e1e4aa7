import { createHash } from 'node:crypto'
import { type BigIntStats, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import loadXxhash from 'xxhash-wasm'
import { Exclusions } from './exclusions.ts'
import { inodeOf, listMountPoints, statOf, syncLocation } from './file-system.ts'
import { type Attributes, kindOf, type Path, ROOT, toPath } from './records.ts'
import type { WalCursor } from './wal-cursor.ts'
import { isWalIndex } from './wal-index.ts'

/** The content of a regular file, which all its hard links share. */
export class TreeFile {
  /** The id of its blocks in the cluster, or 0 if that is not known. */
  id: number
  inode = ''
  readonly paths: Set<Path> = new Set()
  readonly hashes: bigint[] = []
  /** The file's stamp when `hashes` were last made to match it. Empty while it is being restored. */
  stamp = ''
  /** Whether an unchanged stamp proves unchanged content. */
  isStampReliable = false
  wal: WalCursor | undefined

  constructor(id: number) {
    this.id = id
  }
}

export interface Entry extends Attributes {
  readonly file: TreeFile | undefined
}

/** How the files of a directory are selected and hashed. All machines use those of the cluster. */
export interface TreeRules {
  /** The random seed of the hashes, in hexadecimal. */
  readonly seed: string
  readonly excludes: readonly string[]
}

export interface TreeSize {
  readonly files: number
  readonly bytes: number
}

/** Returns a tree without entries for an existing directory. */
export async function createTree(directory: string, rules: TreeRules): Promise<Tree> {
  const xxhash = await loadXxhash()
  const seed = BigInt(`0x${rules.seed}`)
  return new Tree(directory, rules, (block) => BigInt.asIntN(64, xxhash.h64Raw(block, seed)))
}

/**
 * What this machine knows of its directory: all entries, and the hash of each block. The scanner
 * keeps it current on the primary, and the restore on a secondary, so a failover reads no file.
 */
export class Tree {
  readonly directory: string
  readonly seed: string
  readonly hash: (block: Buffer) => bigint
  exclusions: Exclusions
  readonly #prefix: Path
  readonly #entries = new Map<Path, Entry>()
  readonly #children = new Map<Path, Set<Path>>()
  readonly #filesByInode = new Map<string, TreeFile>()
  readonly #filesById = new Map<number, TreeFile>()
  readonly #nameless = new Set<TreeFile>()
  /** The inodes of the directory itself, and of the other file systems that are mounted in it. */
  readonly #volumes = new Map<Path, string>()
  readonly #devices = new Set<bigint>()
  /** A bind mount can have the device of its parent. */
  readonly #mountPoints = listMountPoints()

  constructor(directory: string, { seed, excludes }: TreeRules, hash: Tree['hash']) {
    this.directory = directory
    this.seed = seed
    this.hash = hash
    this.exclusions = new Exclusions(excludes)
    this.#prefix = `${toPath(directory)}/`
    const stats = statOf(directory)
    if (!stats?.isDirectory()) throw new Error(`${directory} is missing`)
    this.noteDirectory(ROOT, stats)
  }

  get entries(): ReadonlyMap<Path, Entry> {
    return this.#entries
  }

  get rules(): TreeRules {
    return { seed: this.seed, excludes: this.exclusions.patterns }
  }

  locate(path: Path): Buffer {
    return path === ROOT ? Buffer.from(this.directory) : Buffer.from(this.#prefix + path, 'latin1')
  }

  /** Lists a directory on the disk. */
  list(path: Path): Path[] {
    return readdirSync(this.locate(path), 'latin1').map((name) => join(path, name))
  }

  /** Returns what is on the disk at a path, unless that is left out of snapshots. */
  statIfKept(path: Path): BigIntStats | undefined {
    // An excluded file may be inaccessible, so the patterns come first where they can.
    if (this.exclusions.has(path) && this.exclusions.has(path, true)) return undefined
    const stats = statOf(this.locate(path))
    if (!stats || kindOf(Number(stats.mode)) === 'other') return undefined
    if (this.exclusions.has(path, stats.isDirectory())) return undefined
    return isWalIndex(this.#prefix + path, stats) ? undefined : stats
  }

  isDirectory(path: Path): boolean {
    return path === ROOT || kindOf(this.#entries.get(path)?.mode ?? 0) === 'directory'
  }

  childrenOf(path: Path): Path[] {
    return [...(this.#children.get(path) ?? [])]
  }

  set(path: Path, entry: Entry): void {
    this.#unlink(path)
    this.#entries.set(path, entry)
    const parent = dirname(path)
    this.#children.set(parent, (this.#children.get(parent) ?? new Set<Path>()).add(path))
    if (!entry.file) return
    entry.file.paths.add(path)
    this.#nameless.delete(entry.file)
  }

  /** Removes an entry with all that is below it, and returns their paths. */
  remove(path: Path): Path[] {
    if (!this.#entries.has(path)) return []
    const below = this.childrenOf(path).flatMap((child) => this.remove(child))
    this.#unlink(path)
    this.#entries.delete(path)
    this.#children.delete(path)
    this.#children.get(dirname(path))?.delete(path)
    return [...below, path]
  }

  fileOfInode(inode: string): TreeFile | undefined {
    return this.#filesByInode.get(inode)
  }

  fileOfId(id: number): TreeFile | undefined {
    return this.#filesById.get(id)
  }

  /** Lets a file be found by its id, and by this inode. */
  index(file: TreeFile, inode: string): void {
    if (this.#filesByInode.get(file.inode) === file) this.#filesByInode.delete(file.inode)
    file.inode = inode
    this.#filesByInode.set(inode, file)
    if (file.id !== 0) this.#filesById.set(file.id, file)
  }

  /** Forgets the files that have lost their last name. Until then, a rename can still find them. */
  dropNameless(): TreeFile[] {
    const files = [...this.#nameless]
    this.#nameless.clear()
    for (const file of files) {
      if (this.#filesByInode.get(file.inode) === file) this.#filesByInode.delete(file.inode)
      this.#filesById.delete(file.id)
    }
    return files
  }

  /** Remembers a directory if it is the root of a volume, and returns whether that is new. */
  noteDirectory(path: Path, stats: BigIntStats): boolean {
    const isVolume = !this.#devices.has(stats.dev) || this.#mountPoints.has(this.#prefix + path)
    if (!isVolume || this.#volumes.has(path)) return false
    this.#devices.add(stats.dev)
    this.#volumes.set(path, inodeOf(stats))
    return true
  }

  /** Throws if a volume has gone, which must not be taken for the removal of its files. */
  assertVolumes(): void {
    for (const [path, inode] of this.#volumes) {
      const stats = statOf(this.locate(path))
      if (stats && inodeOf(stats) === inode) continue
      const location = join(this.locate(path).toString())
      throw new Error(
        `${location} was removed, replaced or unmounted. If the program does this itself, set --dir to the parent directory`,
      )
    }
  }

  /** A hash of the names and contents of all files and links. It is empty if there are none. */
  digest(): string {
    const entries = [...this.#entries].filter(([path]) => !this.isDirectory(path))
    if (entries.length === 0) return ''
    const digest = createHash('sha256')
    for (const [path, { size, target, file }] of entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
      digest.update(`${path}\0${size}\0${target}\0`).update(BigInt64Array.from(file?.hashes ?? []))
    return digest.digest('hex')
  }

  size(): TreeSize {
    const files = [...this.#entries.values()].filter(({ file }) => file)
    return { files: files.length, bytes: files.reduce((sum, { size }) => sum + size, 0) }
  }

  /** Makes all files and directories durable. */
  async makeDurable(): Promise<void> {
    await syncLocation(this.locate(ROOT))
    for (const [path, { mode, size }] of this.#entries) {
      // An empty file can be stored without being readable.
      const isUnreadable = size === 0 && (mode & 0o400) === 0
      if (kindOf(mode) !== 'link' && !isUnreadable) await syncLocation(this.locate(path))
    }
  }

  #unlink(path: Path): void {
    const file = this.#entries.get(path)?.file
    file?.paths.delete(path)
    if (file?.paths.size === 0) this.#nameless.add(file)
  }
}
