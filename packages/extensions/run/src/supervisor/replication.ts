import { sleep, systemClock, Wakeup } from '@quorumlite/runtime'
import { type Path, toText } from '../directory/records.ts'
import { readRootAttributes } from '../directory/root-attributes.ts'
import { scrub } from '../directory/scrub.ts'
import type { Snapshotter } from '../directory/snapshotter.ts'
import type { SnapshotWriter } from '../store/snapshot-writer.ts'
import type { Context } from './context.ts'

/** A change that no output waits for is committed within 200 ms: this pause, and its snapshot. */
const IDLE_SNAPSHOT_MS = 100
/** Unmounting a volume, for example, causes no event, so a snapshot is taken at least this often. */
const QUIET_SNAPSHOT_MS = 2_000
/** After this long without a snapshot, garbage collection also removes small remainders. */
const THOROUGH_COLLECTION_MS = 10_000
const SCRUB_PAUSE_MS = { first: 5_000, later: 60_000 }
/** The scrubber reads this much, and then rests, which makes 5 MiB/s. */
const SCRUB_STEP_BYTES = 512 * 1_024
const SCRUB_REST_MS = 100

/** Commits the snapshots of a primary, one after the other. */
export class Replication {
  readonly #context: Context
  readonly #snapshotter: Snapshotter
  readonly #writer: SnapshotWriter
  /** The newest snapshot. Once one has failed, all later ones fail with its error. */
  #last: Promise<void> = Promise.resolve()
  /** The snapshot that has not begun yet, if there is one. */
  #next: Promise<void> | undefined
  readonly #published = new Wakeup(systemClock)

  constructor(context: Context, snapshotter: Snapshotter, writer: SnapshotWriter) {
    this.#context = context
    this.#snapshotter = snapshotter
    this.#writer = writer
  }

  /**
   * Resolves when a snapshot that began after this call is committed, and this machine was still the
   * primary. All callers that arrive during one snapshot share the next one.
   */
  confirm(): Promise<void> {
    this.#next ??= this.#last = this.#last.then(async () => {
      this.#next = undefined
      await this.#snapshotter.take(this.#writer)
      const { directory, exclusions } = this.#snapshotter.tree
      if (!(await this.#writer.publish(exclusions.patterns, readRootAttributes(directory)))) return
      this.#context.monitor.counts.snapshots++
      this.#published.wake()
    })
    return this.#next
  }

  /** Starts the work that no output waits for. Each task runs until the signal aborts, or fails. */
  startTasks(signal: AbortSignal): Promise<void>[] {
    return [this.#keepCommitting(signal), this.#keepCollecting(signal), this.#keepScrubbing(signal)]
  }

  async #keepCommitting(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.confirm()
      await this.#snapshotter.whenChanged(QUIET_SNAPSHOT_MS, signal)
      await sleep(systemClock, IDLE_SNAPSHOT_MS, signal)
    }
  }

  async #keepCollecting(signal: AbortSignal): Promise<void> {
    for (let isThorough = false; !signal.aborted;) {
      const hadWork = await this.#writer.collectGarbage(isThorough)
      if (!hadWork) isThorough = !(await this.#published.wait(THOROUGH_COLLECTION_MS, signal))
    }
  }

  async #keepScrubbing(signal: AbortSignal): Promise<void> {
    const { log, monitor } = this.#context
    const rest = async (durationMs: number): Promise<void> => {
      await sleep(systemClock, durationMs, signal)
      signal.throwIfAborted()
    }
    let stepBytes = 0
    const pace = async (bytes: number): Promise<void> => {
      stepBytes += bytes
      if (stepBytes < SCRUB_STEP_BYTES) return
      stepBytes = 0
      await rest(SCRUB_REST_MS)
    }
    // The rest lets a write that is in progress end, and queue its event.
    const settle = (): Promise<void> => rest(SCRUB_REST_MS).then(() => this.confirm())
    const onMissed = (path: Path): void => {
      monitor.counts.missedChanges++
      log(
        'warn',
        `${toText(path)} changed without a file system notification, for example through mmap or a hard link. The file is being replicated now, but changes made this way can be lost`,
      )
    }
    for (let pauseMs = SCRUB_PAUSE_MS.first; ; pauseMs = SCRUB_PAUSE_MS.later) {
      await rest(pauseMs)
      await scrub(this.#snapshotter, { settle, pace, onMissed })
    }
  }
}
