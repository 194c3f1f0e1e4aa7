import type { Connection } from '@quorumlite/sqlite'
import {
  errorToFailure,
  firstWord,
  firstWords,
  QuorumliteError,
  type StatementBatch,
  type Failure,
  type StatementResult,
} from '@quorumlite/wire'
import { encodeFailed, encodeOk, type ResultBudget } from '../execution/result-encoding.ts'
import {
  cancelled,
  toStatementFailure,
  wasStopped,
  type FailureSource,
} from '../execution/errors.ts'
import { changesRows, prepareOrdinary, runWithoutRows } from '../execution/statement-execution.ts'
import { RequestTimer } from '../execution/request-timer.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import { StatementRunner } from '../execution/statement-runner.ts'
import type { GrowthLimits } from './growth-limits.ts'
import { checkMigration } from './migration-check.ts'

export interface WriteOutcome {
  /** An encoded RecordedResult. */
  readonly result: Uint8Array
  /** The request has changed nothing. */
  readonly failed: boolean
  /** It failed because memory is low, and may succeed later. */
  readonly lackedMemory?: boolean
  /** It has used up its time, or has crashed SQLite. */
  readonly wasStopped?: boolean
  /**
   * Set if it is refused instead of answered, so that the log does not record the failure. If it was
   * cancelled, the replica knows whether it may be sent again.
   */
  readonly refusal?: Failure | undefined
}

export function failedOutcome(failure: Failure): WriteOutcome {
  const lackedMemory = failure.code === 'MEMORY_LOW'
  const wasCancelled = failure.code === 'CANCELLED'
  // Another node may have the page that is damaged here.
  const mayRunLater = failure.code === 'TOO_MANY_REQUESTS' || failure.code === 'STORAGE_DAMAGED'
  return {
    result: encodeFailed(failure),
    failed: true,
    lackedMemory,
    wasStopped: !wasCancelled && wasStopped(failure),
    refusal: wasCancelled ? errorToFailure(cancelled()) : mayRunLater ? failure : undefined,
  }
}

export interface WriteRules {
  readonly budget: ResultBudget
  readonly temporaryBytesMax: number
  readonly batchTimeLimitMs: number
  readonly maintenanceTimeLimitMs: number
  /** Runs a statement that reads the whole database, with a longer time limit. */
  readonly maintain: <T>(run: () => T) => T
  /** Opens a connection that sees the state before the running request. */
  readonly connectReader: () => Connection
  readonly nowMs: () => number
  readonly running: RunningRequest
  readonly growth: GrowthLimits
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
    const runner = new StatementRunner(writer, 'batch', batch.remembersSettings)
    if (batch.foreignKeysOff) runner.set({ setting: 'foreign_keys', on: false })
    const result = batch.migration
      ? rules.maintain(() => runMigration(writer, runner, batch, rules, progress))
      : runAll(writer, runner, batch, rules, progress)
    return { result, failed: false }
  } catch (error) {
    rules.running.protect()
    const { statementIndex } = progress
    const sql = batch.statements[statementIndex ?? -1]?.sql
    const source: FailureSource = { sql, capacity: rules.growth }
    const failure = toStatementFailure(
      error,
      statementIndex === undefined ? source : { ...source, statementIndex },
    )
    writer.rollback()
    return failedOutcome(failure)
  }
}

/** The index of the running statement; undefined during the commit. */
interface Progress {
  statementIndex: number | undefined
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
  if (only && prepared && prepared.columns.length === 0 && !changesRows(prepared)) {
    // VACUUM cannot run in a transaction. A statement that changes rows must: with the conflict
    // clause FAIL it would otherwise commit the rows changed before the error.
    if (settingsOn) runner.turnOn(settingsOn)
    const run = (): StatementResult => runWithoutRows(writer, prepared, only)
    const verb = firstWord(prepared.sql)
    if (verb === 'vacuum') rules.growth.checkVacuum(pagesInUse(writer))
    const result = isMaintenance(verb, prepared.sql) ? rules.maintain(run) : run()
    return encodeOk([result], rules.budget)
  }
  writer.begin()
  // Not earlier, because SQLite turns `defer_foreign_keys` off at the end of each transaction.
  if (settingsOn) runner.turnOn(settingsOn)
  const results = runEach(writer, runner, statements, rules, 'batchTimeLimitMs', progress)
  progress.statementIndex = undefined
  const encoded = encodeOk(results, rules.budget)
  writer.commit()
  return encoded
}

function runMigration(
  writer: Connection,
  runner: StatementRunner,
  { statements }: StatementBatch,
  rules: WriteRules,
  progress: Progress,
): Uint8Array {
  runner.set({ setting: 'foreign_keys', on: false })
  writer.begin()
  // If the migration turns foreign keys on, their actions run, but only the check below decides:
  // SQLite would count an old violation that is copied to a rebuilt table as a new one.
  writer.set('defer_foreign_keys', true)
  const results = runEach(writer, runner, statements, rules, 'maintenanceTimeLimitMs', progress)
  progress.statementIndex = undefined
  // SQLite forgets the violations that it has counted.
  writer.set('defer_foreign_keys', false)
  const timer = new RequestTimer(
    rules,
    rules.running,
    'maintenanceTimeLimitMs',
    rules.maintenanceTimeLimitMs,
  )
  checkMigration(writer, rules.connectReader, timer)
  const encoded = encodeOk(results, rules.budget)
  writer.commit()
  return encoded
}

function pagesInUse(writer: Connection): number {
  const count = (pragma: string): number => Number(writer.cached(`PRAGMA ${pragma}`).get()?.[0])
  return count('page_count') - count('freelist_count')
}

function runEach(
  writer: Connection,
  runner: StatementRunner,
  statements: Statements,
  rules: WriteRules,
  limit: 'batchTimeLimitMs' | 'maintenanceTimeLimitMs',
  progress: Progress,
): StatementResult[] {
  const results: StatementResult[] = []
  const timer = new RequestTimer(rules, rules.running, limit, rules[limit])
  writer.allowTemporaryObjects(rules.temporaryBytesMax)
  const runNext = (): boolean => {
    progress.statementIndex = results.length
    results.push(runner.run(statements[results.length]!, rules.budget, timer))
    if (writer.autocommit) throw endedTransaction()
    timer.check()
    return results.length < statements.length
  }
  // A text without parameters may be a script.
  const isSeries = statements.length > 1 && statements.every((it) => it.parameters.cells.length > 0)
  if (isSeries) writer.repeat(statements, runNext)
  else while (results.length < statements.length) runNext()
  runner.endBatch()
  return results
}

function endedTransaction(): QuorumliteError {
  const message = 'the statement ended the transaction that it was part of'
  return new QuorumliteError('STATEMENT_REFUSED', message)
}

/** True for statements that read a whole table or database, and cannot be split. */
function isMaintenance(verb: string, sql: string): boolean {
  if (verb === 'create') return /^create (unique )?index\b/.test(firstWords(sql, 3))
  return verb === 'vacuum' || verb === 'reindex' || verb === 'analyze'
}
