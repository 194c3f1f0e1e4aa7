import type { Clock } from '@quorumlite/runtime'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { DiskSpace } from '../../monitoring/disk-space-monitor.ts'

type ScheduleLimits = Pick<NodeLimits, 'checkpointLogBytes' | 'checkpointIntervalMs'>

/** Multiples of this number, modulo 1, are spread evenly for any number of nodes. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2

/** The bytes of an entry beyond this size count less toward `checkpointLogBytes`. */
const SMALL_ENTRY_BYTES = 32 * 1024
/**
 * Checkpoints bound the recovery time, and large entries replay many times faster per byte than
 * small ones. They may therefore fill this multiple of `checkpointLogBytes`. A value that is
 * overwritten in the meantime never reaches LevelDB.
 */
export const LARGE_ENTRY_LOG_FACTOR = 8

/**
 * Decides when the next checkpoint starts: after a certain amount of log, or when the oldest entry
 * since the last checkpoint has a certain age. All nodes apply the same log, and writes would be
 * slow if they all wrote their checkpoints at the same time. So in a series of checkpoints that the
 * amount of log triggers, each node starts the first one early, by a share that depends on its id.
 * The following checkpoints keep that offset.
 */
export class CheckpointSchedule {
  readonly #clock: Clock
  readonly #limits: ScheduleLimits
  /** The first checkpoint of a series is due after this many bytes of log. */
  readonly #firstLogBytes: number
  #dueLogBytes: number
  #logBytes = 0
  #weightedLogBytes = 0
  /** When the first entry since the last checkpoint was applied; undefined if there is none. */
  #firstAppliedMs: number | undefined

  constructor(clock: Clock, limits: ScheduleLimits, nodeId: number) {
    this.#clock = clock
    this.#limits = limits
    this.#firstLogBytes = limits.checkpointLogBytes * ((nodeId * GOLDEN_RATIO) % 1)
    this.#dueLogBytes = this.#firstLogBytes
  }

  /** Log bytes that were applied since the last checkpoint started. */
  get logBytes(): number {
    return this.#logBytes
  }

  /** The disk reserve has room only for an ordinary checkpoint, so a nearly full disk gets those. */
  isDueByLog({ freeBytes = Infinity, reserveBytes = 0 }: Partial<DiskSpace> = {}): boolean {
    const hasRoom = freeBytes >= reserveBytes + this.#logBytes
    return (hasRoom ? this.#weightedLogBytes : this.#logBytes) >= this.#dueLogBytes
  }

  get isDueByTime(): boolean {
    if (this.#firstAppliedMs === undefined) return false
    return this.#clock.nowMs() - this.#firstAppliedMs >= this.#limits.checkpointIntervalMs
  }

  /**
   * A part of a draft counts in full, because the time for adopting or dropping a draft grows with
   * the number of its pages that are not on disk.
   */
  onApplied(logBytes: number, isDraftPart: boolean = false): void {
    const smallBytes = isDraftPart ? logBytes : Math.min(logBytes, SMALL_ENTRY_BYTES)
    this.#logBytes += logBytes
    this.#weightedLogBytes += smallBytes + (logBytes - smallBytes) / LARGE_ENTRY_LOG_FACTOR
    this.#firstAppliedMs ??= this.#clock.nowMs()
  }

  /** Called when a checkpoint starts. */
  start(): void {
    this.#dueLogBytes = this.isDueByLog() ? this.#limits.checkpointLogBytes : this.#firstLogBytes
    this.reset()
  }

  /** Resets the counters. Called when a checkpoint covers everything that is applied. */
  reset(): void {
    this.#logBytes = 0
    this.#weightedLogBytes = 0
    this.#firstAppliedMs = undefined
  }
}
