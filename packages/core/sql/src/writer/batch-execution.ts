// Runs one write request (a batch, a script or a migration) as one transaction. The SQL worker and
// the write threads both use this code.

import type { Connection, Footprint } from '@quorumlite/sqlite'
import {
  errorToFailure,
  firstWord,
  firstWords,
  QuorumliteError,
  type StatementBatch,
  type Failure,
  type StatementResult,
  type TableList,
} from '@quorumlite/wire'
import { findLooseRowids, runCaptureRequest } from '../capture/capture-state.ts'
import { ChangeCapture } from '../capture/change-capture.ts'
import {
  EMPTY_RESULT,
  encodeFailed,
  encodeOk,
  type ResultBudget,
} from '../execution/result-encoding.ts'
import {
  endedTransaction,
  cancelled,
  toStatementFailure,
  type CapacityErrors,
  type FailureSource,
} from '../execution/errors.ts'
import { changesRows, prepareOrdinary, runWithoutRows } from '../execution/prepare-and-run.ts'
import type { RequestTimer } from '../execution/request-timer.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import { needsRunner, StatementRunner } from '../execution/statement-runner.ts'
import type { SeenTables } from '../execution/table-guard/rebuild-guard.ts'
import type { CompleteDraft } from '../protocol/request-messages.ts'
import { checkMigration, type ReadBefore } from './migration-foreign-keys.ts'

const SQLITE_NOMEM = 7
const ROW_VERBS: ReadonlySet<string> = new Set(['insert', 'replace', 'update', 'delete', 'with'])
/**
 * The error codes for which a write is refused instead of recorded as failed. It may succeed later,
 * or on another node that has the page which is damaged here.
 */
const REFUSALS: ReadonlySet<string> = new Set([
  'TOO_MANY_REQUESTS',
  'UNAVAILABLE',
  'STORAGE_DAMAGED',
])

export interface WriteOutcome {
  /** An encoded RecordedResult. */
  readonly result: Uint8Array
  /** Replaces `result` if pages have changed. */
  readonly resultIfChanged?: Uint8Array
  /** True if the request has failed, and so has changed nothing. */
  readonly failed: boolean
  /** True if the write failed because memory is low, and may succeed later. */
  readonly lackedMemory?: boolean
  /** True if the write should start again in a write thread: see the function `needsThread`. */
  readonly needsThread?: boolean
  readonly hasCrashed?: boolean
  /** Replaces the writer's `seenTables`, unless the write has failed. */
  readonly seenTables?: SeenTables | undefined
  /** Set if the write has failed because the version on which it ran was closed. */
  readonly lostSnapshot?: Failure | undefined
  /** Set if the pages of the write are in a draft. */
  readonly draft?: CompleteDraft
  /**
   * The written tables, if the write ran in a write thread. The writer's own connection does not
   * know them then. The footprint is recorded only while keys are reserved.
   */
  readonly written?: { readonly tables: TableList; readonly footprint?: Footprint | undefined }
  /**
   * Set if the request is refused instead of answered, so that the log does not record the failure.
   * For a cancelled request, the replica knows whether it may be sent again.
   */
  readonly refusal?: Failure | undefined
}

export function failedOutcome(failure: Failure): WriteOutcome {
  const lackedMemory = failure.code === 'MEMORY_LOW'
  const wasCancelled = failure.code === 'CANCELLED'
  const mayRunLater = REFUSALS.has(failure.code)
  return {
    result: encodeFailed(failure),
    failed: true,
    lackedMemory,
    needsThread: needsThread(failure),
    lostSnapshot: failure.code === 'SNAPSHOT_TOO_OLD' ? failure : undefined,
    hasCrashed: failure.code === 'ENGINE_FAILED',
    refusal: wasCancelled ? errorToFailure(cancelled()) : mayRunLater ? failure : undefined,
  }
}

/** Whether the request has exceeded the time or the memory that it gets in the SQL worker. */
export function needsThread({ code, sqliteCode }: Failure): boolean {
  return code === 'INTERRUPTED' || code === 'TRANSACTION_TOO_LARGE' || sqliteCode === SQLITE_NOMEM
}

/** Whether the request is expected to read a whole table or database. */
export function isMaintenance({ migration, statements }: StatementBatch): boolean {
  if (migration) return true
  const sql = statements.length === 1 ? statements[0]!.sql : ''
  const verb = firstWord(sql)
  if (verb === 'create') return /^create (unique )?index\b/.test(firstWords(sql, 3))
  return verb === 'vacuum' || verb === 'reindex' || verb === 'analyze'
}

/**
 * Whether the request is a VACUUM. Only the first statement is examined, because a batch with
 * further statements fails anyway: VACUUM cannot run in a transaction.
 */
export function isVacuum({ statements }: StatementBatch): boolean {
  return firstWord(statements[0]?.sql ?? '') === 'vacuum'
}

/**
 * Whether the request may undo some of its changes and still succeed. Otherwise a write thread needs
 * no journal, which would be as large as the changed pages, because it discards a failed write.
 */
export function needsJournal(batch: StatementBatch): boolean {
  if (isVacuum(batch)) return false
  const [only, second] = batch.statements
  if (!only || second || !ROW_VERBS.has(firstWord(only.sql))) return true
  // The text may be a script.
  return /rollback/i.test(only.sql)
}

export interface WriteRules {
  readonly budget: ResultBudget
  readonly temporaryBytesMax: number
  readonly timer: RequestTimer
  readonly readBefore: ReadBefore
  readonly running: RunningRequest
  readonly capacity: CapacityErrors
  readonly seenTables: SeenTables | undefined
  /**
   * True in a write thread. The connection then writes to an overlay, whose transactions together
   * become one commit.
   */
  readonly isInThread?: boolean
  /** These report the progress: before each statement, and before a migration is checked. */
  readonly onStatement?: (index: number) => void
  readonly onCheck?: () => void
}

/**
 * Runs one request as one transaction, with at most one commit. The caller resets the writer before
 * and after it. Throws errors that no statement can cause.
 */
export function executeBatch(
  writer: Connection,
  batch: StatementBatch,
  rules: WriteRules,
): WriteOutcome {
  const progress: Progress = { statementIndex: 0 }
  try {
    if (batch.capture) {
      const changes = Number(runCaptureRequest(writer, batch.capture))
      return { result: encodeOk([{ ...EMPTY_RESULT, changes }], rules.budget), failed: false }
    }
    const capture = ChangeCapture.of(writer)
    const runner = new StatementRunner(writer, 'batch', {
      isRemembered: batch.remembersSettings,
      seenTables: rules.seenTables,
      observer: capture,
    })
    if (batch.foreignKeysOff) runner.set({ setting: 'foreign_keys', on: false })
    const result = batch.migration
      ? runMigration(writer, runner, batch, rules, progress)
      : runAll(writer, runner, batch, rules, progress)
    return { result, failed: false, seenTables: progress.seenTables }
  } catch (error) {
    rules.running.protect()
    const { statementIndex } = progress
    const sql = batch.statements[statementIndex ?? -1]?.sql
    const source: FailureSource = { sql, capacity: rules.capacity }
    const failure = toStatementFailure(
      error,
      statementIndex === undefined ? source : { ...source, statementIndex },
    )
    writer.rollback()
    if (sql !== undefined) rules.running.statements.fail(sql, failure)
    return failedOutcome(failure)
  }
}

interface Progress {
  /** The index of the running statement; undefined during the commit. */
  statementIndex: number | undefined
  seenTables?: SeenTables | undefined
}

type Statements = StatementBatch['statements']

function runAll(
  writer: Connection,
  runner: StatementRunner,
  { statements, settingsOn }: StatementBatch,
  rules: WriteRules,
  progress: Progress,
): Uint8Array {
  const only = statements.length === 1 ? statements[0] : undefined
  const prepared = only && prepareOrdinary(writer, only)
  const capture = ChangeCapture.of(writer)
  const hasNoRows = prepared && prepared.columns.length === 0 && !changesRows(prepared)
  if (hasNoRows && !needsRunner(prepared.sql)) {
    // A single statement that changes no rows runs without BEGIN, because VACUUM cannot run in a
    // transaction. A statement that changes rows needs one: with the conflict clause FAIL, it would
    // otherwise commit the rows changed before the error.
    const run = (): Uint8Array => {
      if (settingsOn) runner.turnOn(settingsOn)
      return encodeOk([runWithoutRows(writer, prepared, only)], rules.budget)
    }
    if (!capture.isEnabled()) return run()
    if (firstWord(prepared.sql) === 'vacuum') return vacuumWithFeed(writer, rules, run)
  }
  writer.begin()
  capture.begin()
  // The settings are applied after BEGIN, because SQLite turns `defer_foreign_keys` off at the end
  // of each transaction.
  if (settingsOn) runner.turnOn(settingsOn)
  const results = runEach(writer, runner, statements, rules, progress)
  progress.statementIndex = undefined
  progress.seenTables = runner.beforeCommit()
  const encoded = encodeOk(results, rules.budget)
  capture.commit()
  return encoded
}

/**
 * Runs VACUUM on a database with a change feed. VACUUM renumbers rows without calling a hook, so
 * the affected tables need a `reload` record. That takes a second transaction, and only a write
 * thread can join both into one commit.
 */
function vacuumWithFeed(writer: Connection, rules: WriteRules, run: () => Uint8Array): Uint8Array {
  const renumbered = findLooseRowids(writer)
  if (renumbered.length === 0) return run()
  // The code INTERRUPTED makes the SQL worker start the write again in a write thread.
  if (!rules.isInThread) throw new QuorumliteError('INTERRUPTED', 'VACUUM requires a write thread')
  const result = run()
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  capture.reload(renumbered)
  capture.commit()
  return result
}

function runMigration(
  writer: Connection,
  runner: StatementRunner,
  { statements }: StatementBatch,
  rules: WriteRules,
  progress: Progress,
): Uint8Array {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  const writes = runner.beginMigration()
  // If the migration turns foreign keys on, their actions run, but only the check below decides:
  // SQLite would count an old violation that is copied to a rebuilt table as a new one.
  writer.set('defer_foreign_keys', true)
  const results = runEach(writer, runner, statements, rules, progress)
  progress.statementIndex = undefined
  rules.onCheck?.()
  checkMigration(writer, writes, rules.readBefore, rules.timer)
  progress.seenTables = runner.beforeCommit()
  // Turning the setting off makes SQLite forget the violations that it has counted.
  writer.set('defer_foreign_keys', false)
  const encoded = encodeOk(results, rules.budget)
  capture.commit()
  return encoded
}

function runEach(
  writer: Connection,
  runner: StatementRunner,
  statements: Statements,
  rules: WriteRules,
  progress: Progress,
): StatementResult[] {
  const results: StatementResult[] = []
  const { timer } = rules
  writer.allowTemporaryObjects(rules.temporaryBytesMax)
  const runNext = (): boolean => {
    progress.statementIndex = results.length
    rules.onStatement?.(results.length)
    results.push(runner.run(statements[results.length]!, rules.budget, timer))
    if (writer.autocommit) throw endedTransaction()
    timer.check()
    return results.length < statements.length
  }
  // `repeat` is only for single statements, and a text without parameters may be a script.
  const isSeries = statements.length > 1 && statements.every((it) => it.parameters.cells.length > 0)
  if (isSeries) writer.repeat(statements, runNext)
  else while (results.length < statements.length) runNext()
  runner.endBatch()
  return results
}
