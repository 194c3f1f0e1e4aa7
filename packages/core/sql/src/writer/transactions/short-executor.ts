import type { Connection } from '@quorumlite/sqlite'
import type { Failure, Statement } from '@quorumlite/wire'
import { inputsOf } from '../../execution/repeatable-statements.ts'
import { RequestTimer } from '../../execution/request-timer.ts'
import { needsThread, type WriteOutcome } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'
import { runLogs } from './run-logs.ts'
import { type AroundStatement, TransactionStatements } from './transaction-statements.ts'
import type { TransactionHost, TransactionExecutor, TransactionOwner } from './write-transaction.ts'

const LONG_HINT =
  'To run the statement in a write thread, begin the transaction with `long: true`, or send the statement outside a transaction. Over HTTP, send the whole transaction in one request. In the shell, use BEGIN without CONCURRENT.'

/** A transaction that is open on the writer connection of the SQL worker. */
export class ShortExecutor implements TransactionExecutor {
  readonly statements: TransactionStatements
  readonly #host: TransactionHost
  readonly #owner: TransactionOwner
  readonly #writer: Connection

  /** Begins the transaction. */
  constructor(host: TransactionHost, owner: TransactionOwner, writer: Connection) {
    const { running, limits } = host.services
    const rules = {
      temporaryBytesMax: limits.temporaryBytesMax,
      capacity: host.growth,
    }
    this.statements = new TransactionStatements(writer, running, rules)
    this.#host = host
    this.#owner = owner
    this.#writer = writer
  }

  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void {
    const { unsentResults, engine } = this.#host.services
    const budget = unsentResults.budgetFor(this.#owner, statement)
    // The holder of a token must not choose the time, with which it could backdate a trigger.
    // A page cache requires the role `admin`, which could replace the whole database anyway.
    const around: AroundStatement | undefined =
      statement.inputs && (!this.#owner.principal || this.#owner.cache)
        ? (run) => engine.withInputs(inputsOf(statement), run)
        : undefined
    done(this.run(requestId, (timer) => this.statements.step(statement, budget, timer, around)))
  }

  runLogs(requestId: number, logs: Uint8Array): Failure | undefined {
    return this.run(requestId, (timer) => {
      const failure = runLogs(logs, this.#host.services, this.#writer, this.statements, timer)
      return failure && { failure, endsTransaction: true }
    })?.failure
  }

  /**
   * Runs statements on behalf of a request: within its time limit, cancellable, and charged to its
   * owner.
   */
  run<T extends StepOutcome | undefined>(requestId: number, work: (timer: RequestTimer) => T): T {
    const { services, database, growth } = this.#host
    const { scheduler, running, limits, deficits } = services
    const startedMs = scheduler.clock.nowMs()
    growth.refresh()
    running.begin(requestId, database, this.#owner.principal)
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
    const { services, database } = this.#host
    services.running.begin(requestId, database, this.#owner.principal)
    services.running.protect()
    done(this.statements.commit())
    services.running.end()
  }

  rollback(): void {
    this.#writer.rollback()
  }
}
