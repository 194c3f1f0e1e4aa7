import type { OverlayChanges, SharedVersion, StoreAddress } from '@quorumlite/sqlite'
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

/** How a write beside which others may continue is planned. */
export interface Attempt {
  /** If false, the write locks all tables that it uses. */
  readonly mayReplay: boolean
  readonly isRetry: boolean
}

/** What other writes must not change while a long write runs. */
export interface TableLocks {
  /** The root pages of the locked tables. See `ChangeListener` for two special ones. */
  readonly roots: readonly number[]
  readonly names: readonly string[]
  /** Whether any of these tables has many rows. */
  readonly isLarge: boolean
  /** Set if no transaction may run, because the write could not start again if one overtook it. */
  readonly holdsTransactions?: boolean
  /** By the root page of each table, the number of columns in its key. It is 0 for a rowid. */
  readonly keyLengths: ReadonlyMap<number, number>
}

/** A rowid, or the cells of a primary key with one character for each byte. */
export type ChangedKey = bigint | string
/** The rows that may have changed, by the root page of their table. */
export type ChangedKeys = Map<number, Set<ChangedKey> | 'all'>

export function mergeKeys(into: ChangedKeys, keys: ChangedKeys): void {
  for (const [root, added] of keys) {
    const known = into.get(root)
    if (!known || added === 'all') into.set(root, added)
    else if (known !== 'all') for (const key of added) known.add(key)
  }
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
 * Commands of the SQL worker to a write thread. `execute`, `plan`, `check`, `import` and `begin`
 * start a write, and `end` finishes it. See docs/internals/long-writes.md for the order of the others.
 */
export type WriteThreadCommand =
  | (Request & { kind: 'execute'; setup: LongWriteSetup; batch: StatementBatch })
  | (Request & { kind: 'check'; setup: LongWriteSetup; file: UploadedFile })
  | (Request & { kind: 'import'; setup: LongWriteSetup; file: UploadedFile })
  | (Request & { kind: 'plan'; setup: LongWriteSetup; batch: StatementBatch; online: Attempt })
  | (Request & { kind: 'open'; setup: LongWriteSetup })
  | (Request & { kind: 'build' })
  | (Request & { kind: 'begin'; setup: LongWriteSetup; online: Attempt | undefined })
  | (Request & { kind: 'step'; statement: Statement })
  | (Request & { kind: 'resume' })
  | { kind: 'note'; keys: ChangedKeys }
  /** With a `draft`, the changes are replayed on that. Otherwise, in the open transaction. */
  | (Request & { kind: 'catchUp'; version: SharedVersion; draft: DraftRound | undefined })
  | (Request & { kind: 'finish' })
  | (Request & { kind: 'commit' })
  | (Request & { kind: 'encode'; onBlank: boolean })
  | { kind: 'end' }

export interface DraftRound {
  readonly store: StoreAddress
  readonly isLast: boolean
}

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
  /** `locks` is undefined if all other writes have to wait. `execute` then runs the batch. */
  readonly plan: { readonly locks: TableLocks | undefined }
  /** Fixes the version on which `build` runs the planned batch. */
  readonly open: { readonly gap?: Failure | undefined }
  readonly build: Concluded
  /** If the statement needs other locks, it runs only with `resume`. */
  readonly step: StepOutcome | { readonly locks: TableLocks | undefined }
  readonly resume: StepOutcome
  readonly note: Record<string, never>
  readonly catchUp: Concluded | { readonly gap: Failure }
  /** Completes a write beside which no other has committed. */
  readonly finish: Concluded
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
