import type { Clock } from '@quorumlite/runtime'
import type { MemoryFigures, SqlClient } from '@quorumlite/sql'
import type { MemoryStatus } from '@quorumlite/wire'

/** Memory of the node's process. */
export type ProcessMemory = Pick<MemoryStatus, 'residentBytes' | 'heapBytes'>

/**
 * How long `refresh` waits for the SQL worker, which may be busy with a long statement. After that,
 * the last figures are used.
 */
const REFRESH_TIMEOUT_MS = 200

/** Reports how much memory this node uses. */
export class MemoryMonitor {
  readonly #sql: Pick<SqlClient, 'ask'>
  readonly #clock: Clock
  readonly #readProcess: () => ProcessMemory
  #figures: MemoryFigures = NO_FIGURES
  #isRefreshing = false
  readonly #waiting = new Set<() => void>()

  constructor(
    sql: Pick<SqlClient, 'ask'>,
    clock: Clock,
    readProcess: () => ProcessMemory = () => UNKNOWN,
  ) {
    this.#sql = sql
    this.#clock = clock
    this.#readProcess = readProcess
  }

  get status(): MemoryStatus {
    return { ...this.#figures, ...this.#readProcess() }
  }

  /** Calls `onRefreshed` when the SQL worker has sent its figures, or after a timeout. */
  refresh(onRefreshed: () => void): void {
    const finish = (): void => {
      this.#waiting.delete(finish)
      timer.cancel()
      onRefreshed()
    }
    const timer = this.#clock.setTimer(REFRESH_TIMEOUT_MS, finish)
    this.#waiting.add(finish)
    if (this.#isRefreshing) return
    this.#isRefreshing = true
    this.#sql.ask({ kind: 'measureMemory' }, (report) => {
      this.#isRefreshing = false
      if (report.kind === 'memory') {
        const { kind: _kind, requestId: _requestId, ...figures } = report
        this.#figures = figures
      }
      for (const each of Array.from(this.#waiting)) each()
    })
  }
}

const UNKNOWN: ProcessMemory = { residentBytes: undefined, heapBytes: undefined }

const NO_FIGURES: MemoryFigures = {
  wasmBytes: 0,
  wasmLimitBytes: 0,
  pageBytes: 0,
  freePageBytes: 0,
  pinnedBytes: 0,
  otherBytes: 0,
  growthBytes: 0,
  pageLimitBytes: 0,
  dirtyBytes: 0,
  misses: 0,
  evictions: 0,
}
