// Runs a concurrent transaction for a client without pages. It is the same `UnlockedTransaction` as in
// the thread of an application, but the leader keeps the log, so the client supplies no inputs.

import assert from 'node:assert'
import type { Timer } from '@quorumlite/runtime'
import type { Connection } from '@quorumlite/sqlite'
import {
  CONCURRENT_LOG_BYTES_MAX,
  type Failure,
  type LocalOutcome,
  outcomeOf,
  type Statement,
  StatementLog,
} from '@quorumlite/wire'
import { connectOrRefuse, failure, toStatementFailure, wasStopped } from '../../execution/errors.ts'
import type { SpareKeys } from '../../execution/spare-keys.ts'
import { type PrivateWriter, UnlockedTransaction } from '../../execution/unlocked-transaction.ts'
import type { BeginCommand } from '../../protocol/request-messages.ts'
import { failedOutcome, type WriteOutcome } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'
import type { TurnTask, WriterTask } from '../writer-queue.ts'
import { resetForNextRequest, WRITER_STATEMENTS } from '../writer-connection.ts'
import { conflictOutcome, mayChooseInputs, ShortExecutor } from './short-executor.ts'
import {
  type TransactionExecutor,
  type TransactionHost,
  WriteTransaction,
} from './write-transaction.ts'

export interface UnlockedExecutorHost extends TransactionHost {
  readonly spareKeys: SpareKeys
  enqueue(task: WriterTask): void
  withdraw(matches: (task: WriterTask) => boolean, why: Failure): boolean
  /** Tells the host that the transaction holds the write lock from now on. */
  onLocked(transaction: WriteTransaction): void
}

/**
 * A transaction whose statements have run for this long takes the write lock, because its commit has
 * to replay all of them within the time limit of one request.
 */
const RUN_MS_MAX = 500
const ENDED = failure('TRANSACTION_LOST', 'the transaction is no longer open')

type Ending = Extract<StepOutcome, { failure: Failure }>

export class UnlockedExecutor implements TransactionExecutor {
  readonly transaction: WriteTransaction
  readonly #host: UnlockedExecutorHost
  readonly #begin: BeginCommand
  readonly #endsAtMs: number
  readonly #log = new StatementLog(CONCURRENT_LOG_BYTES_MAX)
  readonly #unlocked: UnlockedTransaction
  /** Set once the transaction holds the write lock. */
  #locked: ShortExecutor | undefined
  /** The request that has no answer yet, and what it waits for. */
  #pending: { readonly requestId: number; turn?: TurnTask; timer?: Timer } | undefined
  /** Set by a statement that has ended the transaction. */
  #ending: Ending | undefined
  #runMs = 0
  #isEnded = false

  constructor(host: UnlockedExecutorHost, begin: BeginCommand) {
    const { scheduler, limits, privateConnections: connections } = host.services
    this.#host = host
    this.#begin = begin
    this.#endsAtMs = scheduler.clock.nowMs() + (begin.time?.durationMs ?? limits.transactionTotalMs)
    this.#unlocked = new UnlockedTransaction({
      owner: host,
      connections,
      spareKeys: host.spareKeys,
      statements: host.services.running.statements,
      begin: (slot) => this.#beginPrivate(slot),
    })
    this.transaction = new WriteTransaction(host, begin, this)
  }

  get isUnlocked(): boolean {
    return !this.#locked
  }

  step(requestId: number, given: Statement, done: (outcome: StepOutcome) => void): void {
    if (this.#locked) return this.#locked.step(requestId, given, done)
    if (!this.#admit(requestId)) return
    const statement = mayChooseInputs(this.#begin) ? given : { ...given, inputs: undefined }
    const answer = (outcome: StepOutcome): void => {
      this.#pending = undefined
      done(outcome)
    }
    if (this.#runMs <= RUN_MS_MAX && this.#log.hasRoomFor(statement)) this.#run(statement, answer)
    else this.#runLocked(statement, answer)
  }

  /** Nothing reaches the client before the commit is replicated, so it can follow speculative ones. */
  commit(requestId: number, report: (outcome: WriteOutcome) => void): void {
    const done = (outcome: WriteOutcome): void => {
      report(outcome)
      this.#unlocked.releaseKeys()
    }
    if (this.#locked) return this.#locked.commit(requestId, done)
    if (!this.#admit(requestId)) return
    this.#lock(true, (executor, why) => {
      this.#pending = undefined
      if (!why) return executor.commit(requestId, done)
      executor.rollback()
      done(why.code === 'TRANSACTION_CONFLICT' ? conflictOutcome(why) : failedOutcome(why))
    })
  }

  rollback(): void {
    this.#isEnded = true
    this.#unlocked.release()
    this.#unlocked.releaseKeys()
    this.#locked?.rollback()
    const pending = this.#pending
    pending?.timer?.cancel()
    if (pending?.turn) this.#host.withdraw((task) => task === pending.turn, ENDED)
    else if (pending) this.#refuse(pending.requestId, ENDED)
  }

  #admit(requestId: number): boolean {
    if (this.#pending) {
      const message = 'a concurrent transaction can only run one request at a time'
      this.#refuse(requestId, failure('INVALID_ARGUMENT', message))
      return false
    }
    this.#pending = { requestId }
    return true
  }

  /** No queue precedes these statements, so the time slices and deficits are observed here. */
  #run(statement: Statement, answer: (outcome: StepOutcome) => void): void {
    const { scheduler, deficits } = this.#host.services
    const pending = this.#pending
    assert(pending, 'a statement runs on behalf of a request')
    const runLater = (): void => {
      if (this.#pending === pending) this.#run(statement, answer)
    }
    const waitMs = deficits.leftMsOf(this.#begin)
    if (waitMs > 0) return void (pending.timer = scheduler.setTimer(Math.ceil(waitMs), runLater))
    if (scheduler.isSliceOver) return scheduler.defer(runLater)
    // A replay is not interrupted, because another transaction could then take the connection.
    const replayedAtMs = scheduler.clock.nowMs()
    let startedMs: number
    let attempt: ReturnType<UnlockedTransaction['attempt']>
    do {
      startedMs = scheduler.clock.nowMs()
      attempt = this.#unlocked.attempt(statement, this.#log.statements!)
    } while (attempt === 'again' && startedMs - replayedAtMs <= RUN_MS_MAX)
    if (this.#ending) return answer(this.#ending)
    const runMs = scheduler.clock.nowMs() - startedMs
    this.#runMs += runMs
    deficits.chargeWrite(this.#begin, replayedAtMs + runMs)
    if (attempt === 'needs_keys' && this.#begin.mayReserve) return this.#reserve(statement, answer)
    if (typeof attempt === 'string' || !this.#record(attempt))
      return this.#runLocked(statement, answer)
    answer(
      'failure' in attempt
        ? { failure: attempt.failure, endsTransaction: false }
        : { result: attempt.encoded },
    )
  }

  #record(outcome: LocalOutcome): boolean {
    const { statement } = outcome
    if (!this.#log.hasRoomFor(statement, 'encoded' in outcome ? outcome.encoded.length : 0))
      return false
    // The parameters are copied, because they are a view of a request of any size.
    const parameters = {
      ...statement.parameters,
      cells: new Uint8Array(statement.parameters.cells),
    }
    this.#log.add({ ...statement, parameters }, outcomeOf(outcome))
    return true
  }

  #reserve(statement: Statement, answer: (outcome: StepOutcome) => void): void {
    this.#awaitTurn(false, (writer) => {
      const { keyOrder } = this.#host
      const wanted = this.#unlocked.keysToReserve()
      let hasKeys: boolean
      try {
        const { number, reserved } = keyOrder.reserve(writer, wanted, this.#endsAtMs)
        hasKeys = this.#unlocked.addKeys(reserved, () => keyOrder.release(number))
      } catch (error) {
        return answer({ failure: toStatementFailure(error, {}), endsTransaction: true })
      }
      if (hasKeys) this.#run(statement, answer)
      else this.#runLocked(statement, answer)
    })
  }

  /** Runs a statement that cannot be logged. Its client sees the outcome, so it must not speculate. */
  #runLocked(statement: Statement, answer: (outcome: StepOutcome) => void): void {
    this.#lock(false, (executor, why, requestId) => {
      if (why) answer({ failure: why, endsTransaction: true })
      else executor.step(requestId, statement, answer)
    })
  }

  /** Takes the write lock, and replays the log. `why` is set if the transaction cannot go on. */
  #lock(
    speculates: boolean,
    then: (executor: ShortExecutor, why: Failure | undefined, requestId: number) => void,
  ): void {
    this.#unlocked.release()
    this.#awaitTurn(speculates, (writer, requestId) => {
      this.#host.onLocked(this.transaction)
      const executor = (this.#locked = new ShortExecutor(this.#host, this.#begin, writer))
      then(executor, executor.replay(requestId, this.#log.statements!), requestId)
    })
  }

  #awaitTurn(speculates: boolean, run: (writer: Connection, requestId: number) => void): void {
    const pending = this.#pending
    assert(pending, 'a transaction waits on behalf of a request')
    const { requestId } = pending
    const { stream, principal } = this.#begin
    const turn: TurnTask = {
      kind: 'turn',
      requestId,
      stream,
      principal,
      speculates,
      run: (writer) => {
        delete pending.turn
        run(writer, requestId)
      },
      refuse: (why) => this.#refuse(requestId, why),
    }
    pending.turn = turn
    this.#host.enqueue(turn)
  }

  /**
   * Refuses a request, and ends the transaction, because its client cannot know which of its
   * requests have run.
   */
  #refuse(requestId: number, why: Failure): void {
    const { transactions, scheduler, report } = this.#host.services
    if (this.#pending?.requestId === requestId) this.#pending = undefined
    if (!this.#isEnded) transactions.end(this.transaction, failure('TRANSACTION_LOST', why.message))
    // The refusal is reported after the end of the transaction, so that the node already knows why
    // it ended.
    scheduler.atSliceEnd(() => report({ kind: 'refused', requestId, failure: why }))
  }

  #beginPrivate(slot: { connection: Connection | undefined }): PrivateWriter | 'error' {
    const { store, services } = this.#host
    const { snapshots, scheduler } = services
    let executor: ShortExecutor
    try {
      if (slot.connection?.closed !== false)
        slot.connection = connectOrRefuse(() =>
          store.connect({
            view: 'committed',
            writable: true,
            profile: 'writer',
            cachedStatements: WRITER_STATEMENTS,
          }),
        )
      executor = new ShortExecutor(this.#host, this.#begin, slot.connection)
    } catch (error) {
      slot.connection?.[Symbol.dispose]()
      const why = toStatementFailure(error, {})
      if (wasStopped(why)) this.#ending = { failure: why, endsTransaction: true }
      return 'error'
    }
    const { connection } = slot
    const snapshot = {
      openedAtMs: scheduler.clock.nowMs(),
      ageLimit: 'snapshotAgeMaxMs',
      stores: [store],
      evict: () => this.#unlocked.release(),
    } as const
    snapshots.add(snapshot)
    return {
      run: (statement, takeKey) => {
        const outcome = executor.runUnlocked(this.#pending!.requestId, statement, takeKey)
        if (outcome && 'statement' in outcome) return outcome
        this.#ending = outcome
        return 'error'
      },
      reset: () => {
        snapshots.remove(snapshot)
        resetForNextRequest(connection)
      },
    }
  }
}
