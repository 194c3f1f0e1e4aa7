import { closeSync, openSync } from 'node:fs'
import { retry, systemClock } from '@quorumlite/runtime'
import { ChangeWatcher, type ListUnlinked } from './change-watcher.ts'
import { InaccessibleFilesError } from './inaccessible-files.ts'
import { MappedWrites } from './mapped-writes.ts'
import { type ChangeSink, type Path, ROOT } from './records.ts'
import { Scan, type ScanOptions } from './scan.ts'
import type { Tree } from './tree.ts'

/** The processes that write to the directory. */
export interface Writers {
  /** Stops them. It is called again, with the paths, for as long as files keep changing. */
  pause(changing: ReadonlySet<Path>): void
  resume(): void
  readonly listUnlinked?: ListUnlinked
  readonly listWritable?: () => WritableFiles
}

/** The files that can be written through mmap, which inotify does not report. */
export interface WritableFiles {
  readonly mapped: readonly Path[]
  /** The inodes that are open for writing. */
  readonly open: readonly string[]
}

/** The writers are paused if files still change after this many scans, or after this time. */
const UNPAUSED_SCANS_MAX = 2
const UNPAUSED_MS_MAX = 20
/** A program may set a file's permissions only after writing it, so a snapshot waits this long. */
const INACCESSIBLE_MS_MAX = 3_000
const INACCESSIBLE_RETRY_MS = 20

/** Takes snapshots of a directory that a program writes to. The first one lists all of it. */
export class Snapshotter implements Disposable {
  readonly tree: Tree
  readonly #writers: Writers
  readonly #watcher: ChangeWatcher
  readonly #mappedWrites: MappedWrites
  readonly #options: ScanOptions
  /** While the directory is open, a new one in its place cannot get the same inode. */
  readonly #rootFd: number
  /** The files that were mapped during the last snapshot, and may have changed since. */
  #mapped: readonly Path[] = []

  constructor(tree: Tree, writers: Writers, options: Omit<ScanOptions, 'watcher'>) {
    this.tree = tree
    this.#writers = writers
    this.#watcher = new ChangeWatcher(tree, () => writers.listUnlinked?.())
    this.#mappedWrites = new MappedWrites(tree, this.#watcher.closes)
    this.#options = { ...options, watcher: this.#watcher }
    this.#rootFd = openSync(tree.directory, 'r')
    this.#watcher.mark(ROOT)
  }

  /**
   * Reports the changes up to a single instant during the call, so the result is crash-consistent.
   * It rereads changed paths until a pass finds no new changes. Pausing the writers makes that
   * loop terminate, and keeps mapped files from changing unnoticed while they are read. Calls must
   * not overlap or follow a failed call.
   *
   * @throws InaccessibleFilesError
   */
  async take(sink: ChangeSink): Promise<void> {
    let endMs: number | undefined
    await retry(() => this.#scanUntilQuiet(sink), {
      clock: systemClock,
      backoff: INACCESSIBLE_RETRY_MS,
      retryIf: (error) => {
        endMs ??= systemClock.nowMs() + INACCESSIBLE_MS_MAX
        return error instanceof InaccessibleFilesError && systemClock.nowMs() <= endMs
      },
    })
  }

  /** Resolves when the next snapshot may have changes, or after the timeout. */
  whenChanged(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return this.#watcher.whenChanged(timeoutMs, signal)
  }

  /** Should be called from time to time, because a watch on a file doubles its events. */
  releaseWatches(): Promise<void> {
    return this.#watcher.releaseNewFiles()
  }

  async #scanUntilQuiet(sink: ChangeSink): Promise<void> {
    const startMs = systemClock.nowMs()
    const startWallMs = systemClock.wallMs()
    const { mapped = [], open = [] } = this.#writers.listWritable?.() ?? {}
    this.#mappedWrites.begin(startWallMs, open)
    for (const path of [...this.#mapped, ...mapped]) this.suspect(path)
    this.#mapped = mapped
    let isPaused = mapped.length > 0
    try {
      for (let scans = 0; ; scans++) {
        const changed = await this.#watcher.takeChanged()
        this.tree.assertVolumes()
        for (const path of this.#mappedWrites.takeSuspects()) changed.add(path)
        if (changed.size === 0) break
        const isSlow = scans > 0 && systemClock.nowMs() - startMs > UNPAUSED_MS_MAX
        isPaused ||= isSlow || scans >= UNPAUSED_SCANS_MAX
        if (isPaused) this.#writers.pause(changed)
        await new Scan(this.tree, sink, this.#options).run(changed)
      }
    } finally {
      if (isPaused) this.#writers.resume()
    }
    for (const file of this.tree.dropNameless()) sink.truncate(file.id, 0)
  }

  /** Lets the next snapshot compare a whole file, or list a directory, without an event. */
  suspect(path: Path): void {
    const file = this.tree.entries.get(path)?.file
    if (file) file.wal = undefined
    this.#watcher.mark(path)
  }

  [Symbol.dispose](): void {
    this.#watcher[Symbol.dispose]()
    closeSync(this.#rootFd)
  }
}
