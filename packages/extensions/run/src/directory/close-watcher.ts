// Asks inotify(7) for IN_CLOSE_WRITE, which `fs.watch` does not subscribe to. Linux reports it when
// the last descriptor or mapping of a file that was opened for writing is gone.

import { closeSync, constants, readSync } from 'node:fs'
import { endianness } from 'node:os'
import { join } from 'node:path/posix'
import type { Path } from './records.ts'

const IN_CLOSE_WRITE = 0x8
const IN_Q_OVERFLOW = 0x4000
const IN_CLOEXEC = 0o2000000
/** An event has four words of 32 bits: watch, mask, cookie and the length of the name that follows. */
const EVENT_BYTES = 16
const NUL = Buffer.of(0)

const FUNCTIONS = {
  inotify_init1: { arguments: ['i32'], return: 'i32' },
  inotify_add_watch: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
  inotify_rm_watch: { arguments: ['i32', 'i32'], return: 'i32' },
} as const

/** Collects the paths of the files that were open for writing, and no longer are. */
export class CloseWatcher implements Disposable {
  readonly #libc = loadLibc()
  /** Negative if inotify cannot be used. */
  readonly #fd = this.#libc?.inotify_init1(constants.O_NONBLOCK | IN_CLOEXEC) ?? -1
  readonly #watchOf = new Map<Path, number>()
  /** All names of an inode share one watch. The paths under a negative watch are not watched. */
  readonly #pathsOf = new Map<number, Set<Path>>()
  readonly #buffer = Buffer.alloc(64 * 1_024)

  /** Watches the children of a directory, or a file under all its names. */
  watch(path: Path, location: Buffer): void {
    if (this.#fd < 0) return
    const name = Buffer.concat([location, NUL])
    const watch = this.#libc!.inotify_add_watch(this.#fd, name, IN_CLOSE_WRITE)
    if (watch === this.#watchOf.get(path)) return
    this.unwatch(path)
    this.#watchOf.set(path, watch)
    this.#pathsOf.set(watch, (this.#pathsOf.get(watch) ?? new Set<Path>()).add(path))
  }

  unwatch(path: Path): void {
    const watch = this.#watchOf.get(path)
    if (watch === undefined) return
    const paths = this.#pathsOf.get(watch)!
    this.#watchOf.delete(path)
    paths.delete(path)
    if (paths.size > 0) return
    this.#pathsOf.delete(watch)
    if (watch >= 0) this.#libc!.inotify_rm_watch(this.#fd, watch)
  }

  /** Returns the paths since the last call, and whether any other file may be missing from them. */
  take(): { paths: Set<Path>; isComplete: boolean } {
    const paths = new Set<Path>()
    let isComplete = this.#fd >= 0 && !this.#pathsOf.has(-1)
    for (let events = this.#read(); events.length > 0; events = this.#read()) {
      const wordAt = (at: number): number => events[`readInt32${endianness()}`](at)
      for (let at = 0; at < events.length;) {
        const end = at + EVENT_BYTES + wordAt(at + 12)
        const [name = ''] = events.toString('latin1', at + EVENT_BYTES, end).split('\0', 1)
        if (wordAt(at + 4) & IN_Q_OVERFLOW) isComplete = false
        else for (const path of this.#pathsOf.get(wordAt(at)) ?? []) paths.add(join(path, name))
        at = end
      }
    }
    return { paths, isComplete }
  }

  [Symbol.dispose](): void {
    if (this.#fd >= 0) closeSync(this.#fd)
  }

  #read(): Buffer {
    try {
      return this.#buffer.subarray(0, this.#fd < 0 ? 0 : readSync(this.#fd, this.#buffer))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
      return this.#buffer.subarray(0, 0)
    }
  }
}

interface Libc {
  inotify_init1(flags: number): number
  inotify_add_watch(fd: number, name: Buffer, mask: number): number
  inotify_rm_watch(fd: number, watch: number): number
}

let libc: Libc | undefined

/** Returns undefined if this build of Node.js has no `node:ffi`, or does not allow it. */
function loadLibc(): Libc | undefined {
  // The module warns that it is experimental, which would end up in the middle of a JSON log.
  // oxlint-disable-next-line typescript/unbound-method -- it is only put back
  const { emitWarning } = process
  process.emitWarning = () => undefined
  try {
    return (libc ??= process.getBuiltinModule('node:ffi').dlopen(null, FUNCTIONS).functions)
  } catch {
    return undefined
  } finally {
    process.emitWarning = emitWarning
  }
}
