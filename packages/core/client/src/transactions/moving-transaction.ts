// Runs the statements and the end of a transaction in its present place, and moves it when they cannot
// run there.

import {
  decodeStatementResult,
  encodeStatement,
  failureToError,
  isSlowPath,
  type LocalOutcome,
  type NowOrSoon,
  QuorumliteError,
  type SlowPath,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { ConnectionLostError, type NodeConnection } from '../connections/node-connection.ts'
import { encodeStatement as toStatement } from '../encoding/encode-statement.ts'
import { Deadline } from '../timing/deadline.ts'
import { endedWrite } from '../writes/outcome-resolver.ts'
import { openSnapshot } from './lock-yielding.ts'
import { moveTransaction } from './move-transaction.ts'
import { sendCommit, sendRollback, sendStatement, sendStep } from './node-requests.ts'
import { END_CODES, isLoss, lost, toQuorumliteError } from './transaction-errors.ts'
import { type NodeTransaction, release } from './transaction-sites.ts'
import {
  ACQUIRING,
  type Beginning,
  type MovingContext,
  type StateOwner,
  TransactionState,
} from './transaction-state.ts'

/** No result of a statement in the calling thread is larger. */
const LOCAL_RESULT_BYTES_MAX = 512 * 1024
/** Shows whether a node still has a transaction. */
const PROBE = encodeStatement(toStatement('select 1'))
const ENDED = new QuorumliteError('TRANSACTION_LOST', 'the transaction was rolled back')

/** A transaction that has begun, wherever its statements run. Its calls must not overlap. */
export class MovingTransaction implements StateOwner {
  readonly #tx: TransactionState
  /** Resolves when the present request or move has ended. */
  #busy: Promise<void> | undefined

  constructor(context: MovingContext, beginning: Beginning) {
    this.#tx = new TransactionState(context, this, beginning)
  }

  get state(): Readonly<Pick<TransactionState, 'start' | 'slowPath' | 'ticket' | 'isReadOnly'>> {
    return this.#tx
  }

  get failure(): QuorumliteError | undefined {
    return this.#tx.failure
  }

  mayHaveLostWriteLock(leader?: NodeConnection): boolean {
    const { current, grant, origin } = this.#tx
    if (current.name === 'ended') return false
    if (current.name === 'acquiring' && current.isLost) return true
    if (grant?.failure && origin === grant.node) return true
    const { connection } = origin!
    return leader !== undefined && (connection.nodeId !== leader.nodeId || !connection.isOpen)
  }

  recover(): Promise<void> {
    return this.#exclusively(async (deadline) => {
      const probe = (node: NodeTransaction): Promise<unknown> => sendStep(node, PROBE, deadline)
      await this.#onNode(probe, deadline).catch((cause: unknown) => {
        const error = toQuorumliteError(cause)
        if (END_CODES.has(error.code)) this.#tx.fail(error)
        else if (isLoss(error)) this.#tx.fail(lost(error))
      })
    })
  }

  awaitEarlier(sql: string | undefined): Promise<unknown> | undefined {
    return this.#tx.grant?.awaitEarlier(sql)
  }

  moveInPause(): Promise<void> {
    return this.#exclusively(async (deadline) => {
      if (this.#tx.current.name !== 'local') return
      this.#tx.slowPath ??= 'open_too_long'
      await moveTransaction(this.#tx, 'node', deadline)
    })
  }

  /**
   * Returns undefined unless the statement has run on the machine of the caller.
   *
   * @throws the error of a constraint, after which the transaction goes on
   */
  runLocally(statement: Statement): NowOrSoon<StatementResult | undefined> {
    const { current, log, isReadOnly } = this.#tx
    if (current.name !== 'local') return undefined
    // The leader has to run all that the transaction has run here.
    if (!isReadOnly && !log.hasRoomFor(statement, LOCAL_RESULT_BYTES_MAX))
      return this.#record('large_request')
    const attempt = current.site.run(statement, log.statements ?? [])
    if (!(attempt instanceof Promise)) return this.#record(attempt)
    // No move may begin before the log has the statement.
    return this.#inTurn(() => attempt.then((outcome) => this.#record(outcome)))
  }

  /** Runs a statement on a node. `encoded` is its encoded form. */
  send(statement: Statement, encoded: Uint8Array, deadline: Deadline): Promise<StatementResult> {
    const tx = this.#tx
    const step = (node: NodeTransaction): Promise<Uint8Array> =>
      sendStatement(node, encoded, tx.isReadOnly, deadline)
    return this.#inTurn(async () => {
      try {
        // The leader would replay the log twice: without the write lock, and then with it.
        if (tx.current.name === 'local' && tx.isWithoutLock && !tx.log.hasRoomFor(statement))
          await moveTransaction(tx, 'lock', deadline)
        const result = await this.#onNode(step, deadline)
        tx.log.add(statement, result)
        return decodeStatementResult(result)
      } catch (cause) {
        const error = toQuorumliteError(cause)
        if (deadline.reason || END_CODES.has(error.code) || isLoss(error)) tx.log.discard()
        else tx.log.add(statement, error)
        throw error
      }
    })
  }

  /**
   * Commits, or rolls back and has the leader confirm all that the transaction has seen.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  end(how: 'commit' | 'rollback'): Promise<void> {
    const tx = this.#tx
    return this.#exclusively(async (deadline) => {
      try {
        if (tx.current.name === 'local' && tx.isWithoutLock) {
          // Such a transaction has read one committed and current version, as a read-only one does.
          if (how === 'rollback') return
          await moveTransaction(tx, 'lock', deadline)
        }
        if (how === 'commit' && !tx.failure) deadline.endWith(tx.origin!.majority.calls)
        // The next transaction resumes in a later microtask, when this one has left the grant.
        tx.ticket?.become('ending')
        await this.#verify(how, deadline)
        if (!tx.failure) tx.become({ name: 'ended', reason: ENDED })
      } finally {
        this.abandon()
      }
    })
  }

  /**
   * Trades the write lock for a snapshot of the same state, on which `controls` run again. The
   * transaction keeps the lock if no snapshot can be opened. This never rejects.
   */
  async yieldWriteLock(controls: readonly Statement[]): Promise<void> {
    const tx = this.#tx
    if (tx.failure || tx.isReadOnly) return
    const { ownSequence } = tx.origin!
    using opening = this.#deadline()
    const snapshot = await openSnapshot(tx, controls, opening)
    if (!snapshot) return
    await this.#exclusively(async (deadline) => {
      try {
        // The leader confirms the rollback only if the transaction holds the write lock. If nothing
        // was committed since it got that, the snapshot has the state that it has read so far.
        await this.#verify('rollback', deadline)
        if (tx.failure) throw tx.failure
        tx.become(ACQUIRING)
        if (tx.origin!.ownSequence !== ownSequence)
          throw lost(
            undefined,
            'the leader changed while the transaction was releasing the write lock',
          )
      } catch (error) {
        release(snapshot)
        tx.fail(toQuorumliteError(error))
        return tx.endTicket()
      }
      // The counter is copied, because later transactions of the same grant advance it.
      tx.origin = { ...tx.origin!, ownSequence: { ...ownSequence } }
      tx.isReadOnly = true
      tx.start = snapshot
      tx.runOn(snapshot)
      tx.ticket!.become('yielded')
    })
  }

  /** Acquires the write lock again after `yieldWriteLock`. A failure ends the transaction. */
  takeWriteLock(): Promise<void> {
    return this.#exclusively((deadline) => moveTransaction(this.#tx, 'lock', deadline))
  }

  /** Rolls back without a confirmation, and resolves when the node has answered. */
  async rollback(): Promise<void> {
    const { current } = this.#tx
    if (current.name !== 'onNode') return this.abandon()
    this.#tx.become({ name: 'ended', reason: ENDED })
    this.#tx.endTicket()
    using deadline = this.#deadline()
    // A lost connection is not an error here, because the node rolls back its transactions.
    await sendRollback(current.node, false, deadline).catch((error: unknown) => {
      if (!(error instanceof ConnectionLostError)) throw error
    })
  }

  /** Rolls back without waiting. The transaction does not run again. */
  abandon(): void {
    this.#tx.fail(ENDED)
    this.#tx.endTicket()
  }

  /** To be called when the caller learns from a statement that the transaction has ended. */
  onEnded(): void {
    const { current } = this.#tx
    if (current.name === 'onNode') this.#tx.become({ name: 'rolledBack', node: current.node })
    this.#tx.endTicket()
  }

  #record(outcome: LocalOutcome | SlowPath): StatementResult | undefined {
    if (isSlowPath(outcome)) {
      this.#tx.slowPath = outcome
      return undefined
    }
    if ('failure' in outcome) {
      const error = failureToError(outcome.failure)
      this.#tx.log.add(outcome.statement, error)
      throw error
    }
    this.#tx.log.add(outcome.statement, outcome.encoded)
    return outcome.result
  }

  /** Has the leader verify and end the transaction: by its log if it has run in a grant. */
  async #verify(how: 'commit' | 'rollback', deadline: Deadline): Promise<void> {
    const end = (node: NodeTransaction): Promise<void> =>
      how === 'commit' ? sendCommit(node, deadline) : sendRollback(node, true, deadline)
    const sent = this.#endInGrant(how !== 'commit', deadline)
    const loss = sent && (await sent.then(undefined, (error) => toLoss(error, deadline)))
    if (!sent || loss) await this.#onNode(end, deadline, loss ?? undefined)
  }

  /** Sends the log of a transaction that has run in a grant. Returns undefined if it cannot end so. */
  #endInGrant(rollsBack: boolean, deadline: Deadline): Promise<void> | undefined {
    const { current, grant, log } = this.#tx
    if (current.name !== 'local') return undefined
    assert(grant && this.#busy, 'only a transaction that can write has its end verified')
    if (deadline.reason) throw endedWrite(deadline.reason, 'not-executed', undefined)
    const sent = grant.end(log, rollsBack, this.#busy, deadline)
    if (sent) this.#tx.become({ name: 'verifying' })
    return sent
  }

  /**
   * Makes a request on a node. Before that, it moves the transaction there, or to the next leader if
   * `loss` says why it was lost. After a further loss it does so again.
   */
  async #onNode<T>(
    request: (node: NodeTransaction) => Promise<T>,
    deadline: Deadline,
    loss?: QuorumliteError,
  ): Promise<T> {
    assert(this.#busy, 'requests do not overlap')
    const tx = this.#tx
    for (;;) {
      if (tx.current.name === 'local' || loss) await moveTransaction(tx, loss ?? 'node', deadline)
      const { current } = tx
      if (current.name === 'ended') throw current.reason
      assert(current.name === 'onNode' || current.name === 'rolledBack', 'the move has ended')
      try {
        return await request(current.node)
      } catch (error) {
        loss = toQuorumliteError(error)
        if (deadline.reason || !isLoss(loss) || !tx.mayRunAgain) throw error
      }
    }
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#tx.context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  /** As `#inTurn`, with a timeout that starts with the turn. */
  #exclusively(work: (deadline: Deadline) => Promise<void>): Promise<void> {
    return this.#inTurn(() => {
      const deadline = this.#deadline()
      return work(deadline).finally(() => deadline[Symbol.dispose]())
    })
  }

  /** Keeps the requests of the caller apart from the moves that a timer or another call begins. */
  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    while (this.#busy) await this.#busy
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#busy = promise
    try {
      return await work()
    } finally {
      this.#busy = undefined
      resolve()
    }
  }
}

/** Returns why a log was not committed, if the transaction can run again. Throws other errors. */
function toLoss(cause: unknown, deadline: Deadline): QuorumliteError {
  const error = toQuorumliteError(cause)
  if (error.code !== 'NOT_EXECUTED' || deadline.reason) throw error
  return error.cause instanceof QuorumliteError ? error.cause : error
}
