import type { Operation } from './operations.ts'
import type { WriteTarget } from './small-writes.ts'

export interface DataSet {
  readonly rows: number
  /** Holds the generated files, which later runs use again. */
  readonly directory: string
}

/** Three servers that have loaded the data set. */
export interface System {
  readonly target: WriteTarget
  /** Calls `onStart` after its preparations. Resolves when the operation has committed. */
  run(operation: Operation, onStart: () => void): Promise<void>
  /**
   * Resolves when the background work for all earlier commits is done. Returns figures about that
   * work, since the previous call.
   */
  settle(): Promise<Record<string, number>>
}

/** The time limit of loading the data, and of each operation. */
export const TIMEOUT_MS: number = 3_600_000
