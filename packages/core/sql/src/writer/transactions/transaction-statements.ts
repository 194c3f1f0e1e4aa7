import type { Connection } from '@quorumlite/sqlite'
import type { Statement, StatementResult } from '@quorumlite/wire'
import { ChangeCapture } from '../../capture/change-capture.ts'
import {
  type CapacityErrors,
  endedTransaction,
  failure,
  toStatementFailure,
  wasStopped,
} from '../../execution/errors.ts'
import type { RequestTimer } from '../../execution/request-timer.ts'
import {
  encodeDone,
  encodeFailed,
  encodeStepped,
  type ResultBudget,
} from '../../execution/result-encoding.ts'
import type { RunningRequest } from '../../execution/running-request.ts'
import { prepareOrNot } from '../../execution/prepare-and-run.ts'
import { StatementRunner } from '../../execution/statement-runner.ts'
import type { SeenTables } from '../../execution/table-guard/rebuild-guard.ts'
import type { WriteOutcome, WriteRules } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'

/**
 * A wrapper around the run of a statement. It calls `run` once, and its own errors count as those
 * of the statement.
 */
export type AroundStatement = (run: () => StatementResult) => StatementResult

/** The codes of the errors that `ResultBudget` throws. */
const RESULT_REFUSALS: ReadonlySet<string> = new Set(['RESULT_TOO_LARGE', 'TOO_MANY_REQUESTS'])
const DISK_FAULTS: ReadonlySet<string> = new Set(['DISK_LOW', 'STORAGE_DAMAGED'])

/**
 * Runs the statements of an interactive transaction on a connection, in the SQL worker or in a
 * write thread.
 */
export class TransactionStatements {
  readonly #writer: Connection
  readonly #running: RunningRequest
  readonly #capacity: CapacityErrors
  #runner: StatementRunner
  readonly #capture: ChangeCapture
  /**
   * Whether change capture has begun. That happens with the first statement, so that there is a
   * request to report a failure to.
   */
  #isCapturing = false

  /** Begins the transaction. */
  constructor(
    writer: Connection,
    running: RunningRequest,
    rules: Pick<WriteRules, 'temporaryBytesMax' | 'capacity' | 'seenTables'>,
  ) {
    const { temporaryBytesMax, capacity } = rules
    this.#writer = writer
    this.#running = running
    this.#capacity = capacity
    this.#capture = ChangeCapture.of(writer)
    this.#runner = this.#createRunner(rules.seenTables)
    writer.begin()
    writer.allowTemporaryObjects(temporaryBytesMax)
  }

  /**
   * Prepares for the next of several transactions of a client that share this one. Throws errors
   * that `toStatementFailure` converts.
   */
  beginNext(): void {
    this.#beginCapture()
    this.#runner = this.#createRunner(this.#runner.beforeCommit())
  }

  /**
   * Runs one request of the transaction. As in SQLite, a failed statement leaves the transaction
   * open, unless the error has ended it.
   */
  step(
    statement: Statement,
    budget: ResultBudget,
    timer: RequestTimer,
    around?: AroundStatement,
  ): StepOutcome {
    const writer = this.#writer
    this.#running.statements.isReplay = statement.isCounted === true
    try {
      this.#beginCapture()
      const run = (): StatementResult => this.#runner.step(statement, budget, timer)
      const result = encodeStepped(around ? around(run) : run(), budget)
      if (writer.autocommit) throw endedTransaction()
      return { result }
    } catch (error) {
      this.#running.protect()
      const failure = toStatementFailure(error, { sql: statement.sql, capacity: this.#capacity })
      this.#running.statements.fail(statement.sql, failure)
      const isIncomplete = RESULT_REFUSALS.has(failure.code) && !this.#readsOnly(statement.sql)
      const isBroken = wasStopped(failure) || DISK_FAULTS.has(failure.code) || writer.closed
      return { failure, endsTransaction: isIncomplete || isBroken || writer.autocommit }
    }
  }

  commit(): WriteOutcome {
    try {
      const seenTables = this.#runner.beforeCommit()
      if (this.#isCapturing) this.#capture.commit()
      else this.#writer.commit()
      return { result: encodeDone(), resultIfChanged: encodeDone(true), failed: false, seenTables }
    } catch (error) {
      // A commit can fail, for example if a deferred constraint is violated.
      this.#writer.rollback()
      const why = toStatementFailure(error, { capacity: this.#capacity })
      const isLost = why.code === 'STORAGE_DAMAGED'
      return {
        result: encodeFailed(isLost ? failure('TRANSACTION_LOST', why.message) : why),
        failed: true,
      }
    }
  }

  #beginCapture(): void {
    if (!this.#isCapturing) this.#capture.begin()
    this.#isCapturing = true
  }

  #createRunner(seenTables: SeenTables | undefined): StatementRunner {
    return new StatementRunner(this.#writer, 'interactive', { observer: this.#capture, seenTables })
  }

  /**
   * Whether the statement only reads. If a writing statement returns too many rows, SQLite keeps
   * its changes until a rollback, so the transaction has to end.
   */
  #readsOnly(sql: string): boolean {
    return prepareOrNot(this.#writer, sql)?.readonly ?? false
  }
}
