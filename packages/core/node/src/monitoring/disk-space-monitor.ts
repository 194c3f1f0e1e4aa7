import type { Clock, Timer } from '@quorumlite/runtime'
import type { NodeLimits } from '../api/resolve-limits.ts'

/** Free bytes on the disk of the data directory; undefined if they cannot be determined. */
export type ReadFreeBytes = () => Promise<number | undefined>

export type DiskSpace = Pick<DiskSpaceMonitor, 'isLow' | 'freeBytes' | 'reserveBytes'>

export interface DiskSpaceMonitorOptions {
  readonly clock: Clock
  readonly readFreeBytes: ReadFreeBytes | undefined
  readonly limits: Pick<NodeLimits, 'diskReserveBytes' | 'diskCheckMs'>
  /** Called when `isLow` has changed. */
  readonly onChange: () => void
}

/**
 * Once the disk is low, it counts as low until this many times the reserve is free. This hysteresis
 * keeps the state from flapping.
 */
const RECOVERED_RATIO = 1.1

/**
 * Monitors the free space of the node's disk. A write for which there is no space ends the node. So
 * the leader refuses writes while there is still space for entries in flight, a checkpoint and
 * compaction.
 */
export class DiskSpaceMonitor {
  readonly #options: DiskSpaceMonitorOptions
  #freeBytes: number | undefined
  #isLow = false
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: DiskSpaceMonitorOptions) {
    this.#options = options
  }

  get freeBytes(): number | undefined {
    return this.#freeBytes
  }

  get reserveBytes(): number {
    return this.#options.limits.diskReserveBytes
  }

  /** Whether the free space is below the reserve. */
  get isLow(): boolean {
    return this.#isLow
  }

  /** Resolves after the first check. */
  async start(): Promise<void> {
    const { readFreeBytes } = this.#options
    if (readFreeBytes && this.reserveBytes > 0) await this.#check(readFreeBytes)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  async #check(readFreeBytes: ReadFreeBytes): Promise<void> {
    // If the file system does not answer, writes are accepted. The next one shows whether the disk
    // works.
    const freeBytes = await readFreeBytes().catch(() => undefined)
    if (this.#isStopped) return
    const { clock, limits, onChange } = this.#options
    this.#freeBytes = freeBytes
    this.#timer = clock.setTimer(limits.diskCheckMs, () => void this.#check(readFreeBytes))
    const limit = this.reserveBytes * (this.#isLow ? RECOVERED_RATIO : 1)
    const isLow = freeBytes !== undefined && freeBytes < limit
    if (isLow === this.#isLow) return
    this.#isLow = isLow
    onChange()
  }
}
