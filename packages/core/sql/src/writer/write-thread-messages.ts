import type { OverlayChanges, StoreAddress } from '@quorumlite/sqlite'
import type { Failure, Statement, StatementBatch, KeyRange } from '@quorumlite/wire'
import type { TimeLimit } from '../execution/request-timer.ts'
import type { SeenTables } from '../execution/table-guard/rebuild-guard.ts'
import type { RequestOwner, SqlTimeReport, UploadedFile } from '../protocol/request-messages.ts'
import type { WriteOutcome } from './batch-execution.ts'
import type { StepOutcome } from './step-outcome.ts'
import type { StatementCountsReport } from '../protocol/statistics-messages.ts'

/** What a write thread needs to know of a write. */
export interface LongWriteSetup {
  readonly store: StoreAddress
  /** The name of the database. */
  readonly name: string
  readonly owner: RequestOwner
  /** The number of pages to which the database may grow. */
  readonly pagesMax: number
  /**
   * The present size of the database in pages. It may exceed `pagesMax` if the limit was lowered.
   */
  readonly pageCount: number
  /** The lowest key that may be generated, for each table that has reserved keys. */
  readonly freeKeys: readonly KeyRange[]
  readonly timeLimit: TimeLimit
  readonly seenTables: SeenTables | undefined
}

interface Request {
  readonly requestId: number
  /**
   * If set, the error for a result that is too large to be kept now: see
   * `UnsentResults.refusalFor`.
   */
  readonly refusal?: Failure | undefined
}

/**
 * Commands of the SQL worker to a write thread. A command with a `setup` starts a write, and `end`
 * finishes it.
 */
export type WriteThreadCommand =
  | (Request & { kind: 'execute'; setup: LongWriteSetup; batch: StatementBatch })
  | (Request & { kind: 'check'; setup: LongWriteSetup; file: UploadedFile })
  | (Request & { kind: 'import'; setup: LongWriteSetup; file: UploadedFile })
  | (Request & { kind: 'begin'; setup: LongWriteSetup })
  | (Request & { kind: 'step'; statement: Statement })
  | (Request & { kind: 'commit' })
  | (Request & { kind: 'encode'; onBlank: boolean })
  | { kind: 'end' }

/**
 * The outcome of a write in a write thread. The written pages stay in the thread until `encode`;
 * `changes` is undefined if there are none.
 */
export interface Concluded {
  readonly outcome: WriteOutcome
  readonly changes?: OverlayChanges | undefined
}

/** The answer to each kind of command. Answers come in the order of their commands. */
export interface WriteThreadAnswers {
  readonly execute: Concluded
  readonly check: { readonly failure?: Failure }
  /** The outcome of loading a file that has passed its check. */
  readonly import: Concluded
  readonly begin: { readonly failure?: Failure }
  readonly step: StepOutcome
  readonly commit: Concluded
  /** The next written pages as an encoded commit: see `Overlay.encodeNext`. */
  readonly encode: { readonly pages?: Uint8Array | undefined; readonly failure?: Failure }
  /**
   * `isReusable` is false after a trap, or if the thread has much memory. The thread then has to be
   * ended.
   */
  readonly end: { readonly isReusable: boolean }
}

export type WriteThreadAnswer = WriteThreadAnswers[keyof WriteThreadAnswers]

export type WriteThreadReport =
  | { readonly kind: 'answer'; readonly answer: WriteThreadAnswer }
  | StatementCountsReport
  | SqlTimeReport
