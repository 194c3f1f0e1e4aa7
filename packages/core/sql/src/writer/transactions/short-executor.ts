import type { Connection } from '@quorumlite/sqlite'
import {
  conflictMessage,
  type Failure,
  isOfData,
  type LocalOutcome,
  type LoggedStatement,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import { failure as toFailure, isCacheSpill, wasStopped } from '../../execution/errors.ts'
import { type FirstRun, RecordedInputs } from '../../execution/recorded-inputs.ts'
import { isRepeatableScript } from '../../execution/repeatable-statements.ts'
import { RequestTimer } from '../../execution/request-timer.ts'
import { EMPTY_RESULT } from '../../execution/result-encoding.ts'
import { failedOutcome, needsThread, type WriteOutcome } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'
import {
  type Replayed,
  replayLog,
  replayLogs,
  type ReplayTarget,
  withInputsOf,
} from './replay-logs.ts'
import { TransactionStatements } from './transaction-statements.ts'
import type { TransactionHost, TransactionExecutor, TransactionOwner } from './write-transaction.ts'

const LONG_HINT =
  'To run the statement in a write thread, begin the transaction with `long: true`, or send the statement outside a transaction. Over HTTP, send the whole transaction in one request. In the shell, use BEGIN without CONCURRENT.'

/**
 * The holder of a token must not choose the time, with which it could backdate a trigger. A page cache
 * requires the role `admin`, which could replace the whole database anyway.
 */
export function mayChooseInputs({ principal, cache }: TransactionOwner): boolean {
  return !principal || cache !== undefined
}

/**
 * A conflict needs no log entry: the transaction is not open any more, so no copy of the request can
 * run.
 */
export function conflictOutcome(conflict: Failure): WriteOutcome {
  return { ...failedOutcome(conflict), refusal: conflict }
}

/** A transaction that is open on a connection of the SQL worker. */
export class ShortExecutor implements TransactionExecutor {
  readonly #target: ReplayTarget
  readonly #host: TransactionHost
  readonly #owner: TransactionOwner
  readonly #replayed: Replayed = { logs: 0, statements: 0, conflicts: [] }

  /** Begins the transaction. */
  constructor(host: TransactionHost, owner: TransactionOwner, writer: Connection) {
    const { running, limits } = host.services
    const rules = {
      temporaryBytesMax: limits.temporaryBytesMax,
      capacity: host.growth,
      seenTables: host.seenTables,
    }
    const statements = new TransactionStatements(writer, running, rules)
    this.#target = { services: host.services, writer, statements, keyOrder: host.keyOrder }
    this.#host = host
    this.#owner = owner
  }

  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void {
    const target = this.#target
    const budget = target.services.unsentResults.budgetFor(this.#owner, statement)
    const isAllowed = !statement.inputs || mayChooseInputs(this.#owner)
    const around = withInputsOf(isAllowed ? statement : { ...statement, inputs: undefined }, target)
    done(this.#run(requestId, (timer) => target.statements.step(statement, budget, timer, around)))
  }

  /**
   * Runs a statement on a private connection, and returns its outcome for the log, or the failure that
   * ends the transaction. Returns undefined if it has to run with the write lock.
   */
  runUnlocked(
    requestId: number,
    statement: Statement,
    takeKey: FirstRun['takeKey'],
  ): LocalOutcome | Extract<StepOutcome, { failure: Failure }> | undefined {
    const { services, writer, statements } = this.#target
    const budget = services.unsentResults.budgetFor(this.#owner, statement)
    let inputs: RecordedInputs | undefined
    let result: StatementResult = EMPTY_RESULT
    const outcome = this.#run(requestId, (timer) =>
      statements.step(statement, budget, timer, (run) => {
        if (!isRepeatableScript(writer, statement)) return result
        inputs = new RecordedInputs(statement, { takeKey })
        return (result = inputs.apply(services.engine, writer, run))
      }),
    )
    if ('result' in outcome)
      return inputs && { statement: inputs.statement, result, encoded: outcome.result }
    const { failure, endsTransaction } = outcome
    if (isCacheSpill(failure)) return undefined
    if (wasStopped(failure) || (endsTransaction && isOfData(failure)))
      return { failure, endsTransaction: true }
    return inputs && isOfData(failure) ? { statement: inputs.statement, failure } : undefined
  }

  /** Replays the log of a concurrent transaction. Returns a failure if that cannot go on. */
  replay(requestId: number, log: readonly LoggedStatement[]): Failure | undefined {
    const toConflict = (index: number): Failure =>
      toFailure('TRANSACTION_CONFLICT', conflictMessage(index))
    return this.#replay(requestId, (timer) => replayLog(log, this.#target, timer, toConflict))
  }

  runLogs(requestId: number, logs: Uint8Array): Failure | undefined {
    return this.#replay(requestId, (timer) => replayLogs(logs, this.#target, timer, this.#replayed))
  }

  takeConflicts(): number[] {
    return this.#replayed.conflicts.splice(0)
  }

  #replay(
    requestId: number,
    work: (timer: RequestTimer) => Failure | undefined,
  ): Failure | undefined {
    return this.#run(requestId, (timer) => {
      const failure = work(timer)
      return failure && { failure, endsTransaction: true }
    })?.failure
  }

  /**
   * Runs statements on behalf of a request: within its time limit, cancellable, and charged to its
   * owner.
   */
  #run<T extends StepOutcome | undefined>(requestId: number, work: (timer: RequestTimer) => T): T {
    const { services, database, growth } = this.#host
    const { scheduler, running, limits, deficits } = services
    const startedMs = scheduler.clock.nowMs()
    growth.refresh()
    running.begin(requestId, database, this.#owner)
    const timeLimit = { ms: limits.batchTimeLimitMs, name: 'batchTimeLimitMs' } as const
    const outcome = work(new RequestTimer(scheduler.clock, running, timeLimit))
    running.end()
    const failure = outcome && 'failure' in outcome ? outcome.failure : undefined
    deficits.chargeWrite(this.#owner, startedMs, failure?.code === 'ENGINE_FAILED')
    const isLong = failure && (needsThread(failure) || failure.code === 'MEMORY_LOW')
    if (!isLong) return outcome
    // The message names the option, too, because most ORMs show no hint.
    const message = `${failure.message}; this statement requires a transaction with \`long: true\``
    return { ...outcome, failure: { ...failure, message, hint: LONG_HINT } }
  }

  commit(requestId: number, done: (outcome: WriteOutcome) => void): void {
    const { services, database, keyOrder } = this.#host
    const conflict = keyOrder.endTransaction()
    if (conflict) {
      this.rollback()
      return done(conflictOutcome(conflict))
    }
    services.running.begin(requestId, database, this.#owner)
    services.running.protect()
    done(this.#target.statements.commit())
    services.running.end()
  }

  rollback(): void {
    this.#target.writer.rollback()
  }
}
