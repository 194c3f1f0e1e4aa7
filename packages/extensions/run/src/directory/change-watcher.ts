import { existsSync, type FSWatcher, readFileSync, watch } from 'node:fs'
import { join } from 'node:path/posix'
import { nextTurn, systemClock, Wakeup } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { CloseWatcher } from './close-watcher.ts'
import { type Path, ROOT } from './records.ts'
import type { Tree } from './tree.ts'

const QUEUE_LENGTH_FILE = '/proc/sys/fs/inotify/max_queued_events'
/** Each user has a limited number of watches, so no more new files than this stay watched. */
const NEW_FILES_MAX = 1_024

/**
 * Returns the inodes that are open for writing under a name that no longer exists, or undefined if
 * that is unknown.
 */
export type ListUnlinked = () => ReadonlySet<string> | undefined

/** Collects the paths that inotify(7) names. */
export class ChangeWatcher implements Disposable {
  /** Watches the same directories and hard links. */
  readonly closes: CloseWatcher = new CloseWatcher()
  readonly #tree: Tree
  readonly #queueLength = Number(readFileSync(QUEUE_LENGTH_FILE, 'utf8'))
  readonly #watchers = new Map<Path, FSWatcher>()
  /** Watchers that are no longer needed. They still count the events that are queued for them. */
  readonly #retired: FSWatcher[] = []
  #changed = new Set<Path>()
  #eventCount = 0
  /** The paths that were created or renamed since the last `takeChanged`, and before it. */
  #appeared = { pending: new Set<Path>(), taken: new Set<Path>() }
  /** The inodes of the files that `watchNewFile` is watching, the oldest first. */
  readonly #newFiles = new Map<Path, string>()
  /** The paths whose last event was a write. If such a name is gone, the write came after that. */
  readonly #lastWritten = new Set<Path>()
  #knownUnlinked: ReadonlySet<string> = new Set()
  readonly #listUnlinked: ListUnlinked
  readonly #wakeup = new Wakeup(systemClock)

  constructor(tree: Tree, listUnlinked: ListUnlinked) {
    this.#tree = tree
    this.#listUnlinked = listUnlinked
  }

  /** Watches the children of a directory, or a file under all its names. */
  watch(path: Path, kind: 'directory' | 'file'): void {
    this.#watchChanges(path, kind)
    this.closes.watch(path, this.#tree.locate(path))
  }

  #watchChanges(path: Path, kind: 'directory' | 'file'): void {
    const onEvent = (type: string, name: string | null): void => {
      this.#eventCount++
      if (this.#watchers.get(path) !== watcher) return
      const changed = kind === 'directory' && name ? join(path, name) : path
      const { exclusions } = this.#tree
      if (exclusions.has(changed) && exclusions.has(changed, true)) return
      if (type === 'rename') this.#appeared.pending.add(changed)
      if (type === 'rename') this.#lastWritten.delete(changed)
      else if (kind === 'directory') this.#lastWritten.add(changed)
      this.mark(changed)
    }
    const watcher = startWatcher(this.#tree.locate(path), onEvent)
    watcher.on('error', () => this.mark(path))
    this.#retire(path)
    this.#watchers.set(path, watcher)
  }

  /**
   * A write is reported under the name by which the file was opened. After link(2) and unlink(2), or
   * with O_TMPFILE, that is not the file's present name. So a new file is watched itself, until it
   * is known that no such descriptor exists.
   */
  async watchNewFile(path: Path, inode: string): Promise<void> {
    this.#watchChanges(path, 'file')
    this.#newFiles.set(path, inode)
    if (this.#newFiles.size % NEW_FILES_MAX === 0) await this.releaseNewFiles()
  }

  /** Ends the watches of `watchNewFile` that are not needed. If that is unknown, the newest stay. */
  async releaseNewFiles(): Promise<void> {
    if (this.#newFiles.size === 0) return
    const unlinked = this.#listUnlinked()
    this.#knownUnlinked = unlinked ?? this.#knownUnlinked
    const others = [...this.#newFiles].filter(([, inode]) => !this.#knownUnlinked.has(inode))
    const unneeded = unlinked ? others : others.slice(0, -NEW_FILES_MAX / 2)
    const watchers = new Map(unneeded.map(([path]) => [path, this.#watchers.get(path)]))
    // A descriptor may have been closed after a write whose event is still queued.
    await drainEvents()
    for (const [path, watcher] of watchers) {
      if (this.#watchers.get(path) !== watcher) continue
      watcher?.close()
      this.#eventCount++
      this.#watchers.delete(path)
      this.#newFiles.delete(path)
    }
  }

  /** Whether a path from the last `takeChanged` was created or renamed, and not just written to. */
  hasAppeared(path: Path): boolean {
    return this.#appeared.taken.has(path)
  }

  async whenChanged(timeoutMs: number, signal: AbortSignal): Promise<void> {
    if (this.#changed.size === 0) await this.#wakeup.wait(timeoutMs, signal)
  }

  unwatch(path: Path): void {
    this.#retire(path)
    this.closes.unwatch(path)
  }

  #retire(path: Path): void {
    this.#newFiles.delete(path)
    const watcher = this.#watchers.get(path)
    if (watcher) this.#retired.push(watcher)
    this.#watchers.delete(path)
  }

  /** Treats a path as changed. A directory is listed again, with all that is below it. */
  mark(path: Path): void {
    this.#changed.add(path)
    this.#wakeup.wake()
  }

  /** Returns the paths that have changed since the last call, including all changes before this one. */
  async takeChanged(): Promise<Set<Path>> {
    await drainEvents()
    this.#markUnlinkedWrites()
    // libuv drops the event that reports an overflow of the queue.
    if (this.#eventCount >= this.#queueLength / 2) this.mark(ROOT)
    this.#eventCount = 0
    const changed = this.#changed
    this.#changed = new Set()
    this.#appeared = { pending: new Set(), taken: this.#appeared.pending }
    this.#closeRetired(this.#queueLength / 8)
    return changed
  }

  [Symbol.dispose](): void {
    for (const path of this.#watchers.keys()) this.#retire(path)
    this.closes[Symbol.dispose]()
    this.#closeRetired(Infinity)
  }

  /** A program can link an existing file, open the link, unlink it, and then write. */
  #markUnlinkedWrites(): void {
    const tree = this.#tree
    const isGone = (path: Path): boolean =>
      !tree.entries.has(path) && !existsSync(tree.locate(path))
    if ([...this.#lastWritten].some(isGone)) {
      for (const inode of this.#listUnlinked() ?? [])
        for (const path of tree.fileOfInode(inode)?.paths ?? []) this.mark(path)
    }
    this.#lastWritten.clear()
  }

  /** Each closed watcher queues an event that no listener sees, so only some are closed at a time. */
  #closeRetired(countMax: number): void {
    for (const watcher of this.#retired.splice(0, countMax)) watcher.close()
  }
}

/**
 * Linux queues an event before the system call returns, and two turns of the event loop enclose a
 * poll, in which libuv empties the queue.
 */
async function drainEvents(): Promise<void> {
  await nextTurn(systemClock)
  await nextTurn(systemClock)
}

function startWatcher(
  location: Buffer,
  onEvent: (type: string, name: string | null) => void,
): FSWatcher {
  try {
    return watch(location, { encoding: 'latin1' }, onEvent)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code !== 'ENOSPC' && code !== 'EMFILE') throw cause
    const setting = code === 'ENOSPC' ? 'max_user_watches' : 'max_user_instances'
    throw new QuorumliteError(
      'LIMIT_REACHED',
      `could not watch ${location.toString()} for changes`,
      {
        cause,
        hint: `Increase fs.inotify.${setting} with sysctl, or skip some directories with --exclude.`,
      },
    )
  }
}
