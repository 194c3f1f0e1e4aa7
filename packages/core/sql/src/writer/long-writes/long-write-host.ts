import type { WriteOutcome } from '../batch-execution.ts'
import type { TransactionExecutor, TransactionHost } from '../transactions/write-transaction.ts'
import type { BeginTask, WriterTask, WriteTask } from '../writer-queue.ts'
import type { TransactionTables } from './transaction-tables.ts'

/** The database writer in which a long write runs. */
export interface LongWriteHost extends TransactionHost {
  readonly name: string
  readonly transactionTables: TransactionTables
  /** What has gone wrong since a long write has last come to its end. */
  setbacks: Setbacks
  /** Called when an interactive transaction has begun in its write thread. */
  onBegun(task: BeginTask, executor: TransactionExecutor): void
  /**
   * Reports the outcome of a write. Its pages, if any, are by now a speculative commit of the
   * store, or a draft.
   */
  conclude(task: WriterTask, outcome: WriteOutcome): void
  /** Has the replica begin a draft after the commits that were reported so far. Returns its number. */
  beginDraft(isBlank: boolean): number
  /** Called when the long write needs the lock, has released it, or has changed who waits for it. */
  onLongWriteChange(): void
  /** @param again is started in its place */
  onLongWriteEnd(again?: WriteTask): void
}

/** Each attempt that fails to catch up makes the next one lock more, so that a write always ends. */
export interface Setbacks {
  readonly gaps: number
  /** Whether a transaction has changed something that the write had locked. */
  readonly wasOvertaken: boolean
  /** The time that earlier attempts of the same batch have had. */
  readonly usedMs: number
}

export const NO_SETBACKS: Setbacks = { gaps: 0, wasOvertaken: false, usedMs: 0 }
