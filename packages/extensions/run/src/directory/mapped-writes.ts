// Finds writes through mappings that are gone again, which cause no event of their own.
//
// A file can only be mapped for writing while it is open for writing. So such a file is either still
// open, or Linux has reported that it was closed. The first write through a new mapping also changes
// the file's stamp, so most of these files need not be read.

import { type BigIntStats, statfsSync } from 'node:fs'
import { isDatabaseFile } from '../program/inspection.ts'
import type { CloseWatcher } from './close-watcher.ts'
import { hasVanished, isInaccessible, stampOf, statOf } from './file-system.ts'
import type { Path } from './records.ts'
import type { Tree, TreeFile } from './tree.ts'

/**
 * The file systems that stamp a write through a mapping when it happens, by their numbers in
 * statfs(2): ext4, XFS, Btrfs and F2FS. tmpfs, for example, does not if the page was read first.
 */
const STAMPING_FILE_SYSTEMS: ReadonlySet<bigint> = new Set([
  0xef53n,
  0x58465342n,
  0x9123683en,
  0xf2f52010n,
])
/** Two ticks of the slowest kernel clock, or of a file system that stores whole seconds. */
const TICKS_MS = { fine: 20, coarse: 2_000 }

export class MappedWrites {
  readonly #tree: Tree
  readonly #closes: CloseWatcher
  /** The stamps that a file's next write through a new mapping is certain to change. */
  readonly #settled = new WeakMap<TreeFile, string>()
  readonly #isStampingDevice = new Map<bigint, boolean>()
  #open: readonly Path[] = []
  #wereOpen: readonly Path[] = []
  #startMs = 0
  #isFirstPass = true

  constructor(tree: Tree, closes: CloseWatcher) {
    this.#tree = tree
    this.#closes = closes
  }

  /**
   * Begins a snapshot.
   *
   * @param startMs a wall-clock time from before the existing mappings were listed
   * @param inodes the files that are open for writing
   */
  begin(startMs: number, inodes: Iterable<string>): void {
    this.#startMs = startMs
    this.#isFirstPass = true
    // A file that was opened under a name that is gone is also closed under that name.
    this.#wereOpen = this.#open
    this.#open = [...inodes].flatMap((inode) => [...(this.#tree.fileOfInode(inode)?.paths ?? [])])
  }

  /** Returns the files that the next pass of the snapshot has to compare. */
  takeSuspects(): Path[] {
    const { paths: written, isComplete } = this.#closes.take()
    const isFirstPass = this.#isFirstPass
    this.#isFirstPass = false
    if (isFirstPass) for (const path of [...this.#wereOpen, ...this.#open]) written.add(path)
    // Without all events, any file may have been open.
    const others = isComplete ? this.#open : this.#tree.entries.keys()
    return [...new Set([...written, ...others])].filter((path) => {
      const file = this.#tree.entries.get(path)?.file
      if (!file) return false
      try {
        const stats = statOf(this.#tree.locate(path))
        if (!stats || stampOf(stats) !== file.stamp) return true
        if (written.has(path)) return !this.#trustsStamp(path, file, stats)
        return isFirstPass && !file.isStampReliable
      } catch (error) {
        // The scan deals with these errors.
        if (isInaccessible(error) || hasVanished(error)) return true
        throw error
      }
    })
  }

  /** Whether the unchanged stamp of a file proves that it is unchanged. If not, it must be compared. */
  #trustsStamp(path: Path, file: TreeFile, stats: BigIntStats): boolean {
    if (this.#settled.get(file) === file.stamp) return true
    const location = this.#tree.locate(path)
    // SQLite maps a database only to read it.
    const isDatabase = isDatabaseFile(location)
    // A mapping that has caused an older stamp was either listed, or is gone before the comparison.
    const ticksMs = stats.ctimeNs % 1_000_000_000n === 0n ? TICKS_MS.coarse : TICKS_MS.fine
    const isOld = Number(stats.ctimeMs) + ticksMs < this.#startMs
    if (isDatabase || (isOld && this.#isStamping(location, stats.dev)))
      this.#settled.set(file, file.stamp)
    return isDatabase
  }

  #isStamping(location: Buffer, device: bigint): boolean {
    let isStamping = this.#isStampingDevice.get(device)
    if (isStamping !== undefined) return isStamping
    const { type } = statfsSync(location, { bigint: true })
    isStamping = STAMPING_FILE_SYSTEMS.has(BigInt.asUintN(32, type))
    this.#isStampingDevice.set(device, isStamping)
    return isStamping
  }
}
