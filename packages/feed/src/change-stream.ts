import type { ReadFrom } from '@quorumlite/client'
import type { ChangeBatch, Cursor } from './change.ts'

export interface ChangesOptions {
  /**
   * Where to begin:
   * - the cursor of a batch: with the next batch;
   * - `now` (default): with the commits after the first batch was requested. That batch is empty, and
   *   has the cursor;
   * - `snapshot`: with the schema and all rows.
   */
  readonly after?: Cursor | undefined
  /** False: ends with the first consistent batch that has all commits from before the start. Default: true, it waits for more. */
  readonly follow?: boolean | undefined
  /**
   * Say true if `after` is stored in one transaction with the changes, so that nothing after it was
   * applied. A table that was being copied then continues with its next row. Default: false, it
   * starts again with a `reload`.
   */
  readonly exactlyOnce?: boolean | undefined
  /** False: a `reload` is not followed by the rows of its table. For consumers without a copy. Default: true. */
  readonly reloadRows?: boolean | undefined
  /**
   * `mixed`: integers above 2^53-1 are bigints. `bigint`: all are, so that each number is a REAL.
   * Default: `bigint` if the client has that setting, otherwise `mixed`.
   */
  readonly integers?: 'mixed' | 'bigint' | undefined
  /** The node that is read from. Default: as for queries. */
  readonly readFrom?: ReadFrom | undefined
  /**
   * How long the cluster may be unavailable, in milliseconds. Default: `Infinity`; with
   * `follow: false` the client's time limit.
   */
  readonly timeoutMs?: number | undefined
  /** Ends the stream with ABORTED. */
  readonly signal?: AbortSignal | undefined
}

/** Batches in the order of their commits. It can be read once; leaving the loop ends it. */
export interface ChangeStream extends AsyncIterable<ChangeBatch, undefined>, AsyncDisposable {
  /** A loop that waits for a batch ends without an error. Idempotent. */
  close(): Promise<void>
}
