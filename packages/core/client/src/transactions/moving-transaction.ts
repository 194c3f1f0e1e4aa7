// Moves a transaction when its statements have to run elsewhere: to the leader if they exceed the
// calling thread's budget, to the new leader after a failover, or to the write lock when a concurrent
// transaction commits. In each case the statement log is replayed, and each statement must produce the
// outcome that the caller already saw.

import { type Clock, type Timer, withResolvers } from '@quorumlite/runtime'
import {
  CONCURRENT_LOG_BYTES_MAX,
  conflictMessage,
  decodeStatementResult,
  encodeStatement,
  failureToError,
  isSlowPath,
  type LocalOutcome,
  type LoggedStatement,
  type NowOrSoon,
  QuorumliteError,
  type SlowPath,
  type Statement,
  StatementLog,
  type StatementResult,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { ConnectionLostError, type NodeConnection } from '../connections/node-connection.ts'
import { encodeStatement as toStatement } from '../encoding/encode-statement.ts'
import { LOCAL_TRANSACTION_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import { endedWrite, isSessionLost } from '../writes/outcome-resolver.ts'
import { type WriteLockGrant, GrantTransaction } from './write-lock-grant.ts'
import { sendCommit, sendRollback, sendStatement, sendStep } from './node-requests.ts'
import { findMismatch, isUnchanged, replayInGrant, whyNotRunAgain, whyReplaced } from './replay.ts'
import { END_CODES, isLoss, lost, toQuorumliteError } from './transaction-errors.ts'
import {
  type FirstSite,
  type LocalTransaction,
  type NodeTransaction,
  rollBack,
} from './transaction-sites.ts'
import { UnlockedTransaction } from './unlocked-transaction.ts'
import type { WriteLockHolder, WriteLockTicket } from './write-lock-ticket.ts'

export interface MovingContext {
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** False if the transaction is never replayed, so its statements need not be recorded. */
  readonly keepsLog: boolean
  /** The timeout for BEGIN, for each statement, and for COMMIT. */
  readonly timeoutMs: number
  /** For how long the transaction may stay open. The node may have granted less. */
  readonly durationMs: number
  /** The deadline of the whole transaction. */
  readonly scope: Deadline
  readonly clock: Clock
  /** Counts where the transaction has run, for the metrics. */
  readonly countPath: (path: SlowPath | 'local') => void
  /** Sends BEGIN to the present leader, for a transaction that has this much time left. */
  readonly beginAgain: (
    deadline: Deadline,
    durationMs: number,
    concurrent: boolean,
  ) => Promise<NodeTransaction>
  /** Acquires the write lock for the commit of a concurrent transaction. */
  readonly beginCommit: (deadline: Deadline) => Promise<Beginning>
}

/** Where a transaction has begun. It has a ticket if it holds the write lock. */
export interface Beginning extends FirstSite {
  readonly ticket?: WriteLockTicket
}

type State =
  /** Statements run on the machine of the caller. */
  | { readonly name: 'local'; readonly site: LocalTransaction }
  /** The transaction has ended in its grant, and the leader has yet to verify its log. */
  | { readonly name: 'verifying' }
  /**
   * It waits for the place where it goes on, or replays its log on `node`. With `isLost`, it has lost
   * its earlier place, and with that the write lock.
   */
  | { readonly name: 'acquiring'; readonly isLost: boolean; readonly node?: NodeTransaction }
  /** Statements run on a node. */
  | { readonly name: 'onNode'; readonly node: NodeTransaction; readonly hold?: Disposable }
  /** The node has ended it, and can still be asked to confirm what it has read. */
  | { readonly name: 'rolledBack'; readonly node: NodeTransaction }
  | { readonly name: 'ended'; readonly reason: QuorumliteError }

const TRANSITIONS: Readonly<Record<State['name'], readonly State['name'][]>> = {
  local: ['verifying', 'acquiring', 'ended'],
  verifying: ['acquiring', 'ended'],
  acquiring: ['local', 'acquiring', 'onNode', 'ended'],
  onNode: ['acquiring', 'rolledBack', 'ended'],
  rolledBack: ['ended'],
  ended: [],
}

/** No result of a statement in the calling thread is larger. */
const LOCAL_RESULT_BYTES_MAX = 512 * 1024
/** A transaction that may stay open for longer gets no timer in the driver. */
const TIMER_MS_MAX = 24 * 3_600_000
/** Shows whether a node still has a transaction. */
const PROBE = encodeStatement(toStatement('select 1'))
const ENDED = new QuorumliteError('TRANSACTION_LOST', 'the transaction was rolled back')

/** A transaction that has begun, wherever its statements run. Its calls must not overlap. */
export class MovingTransaction implements WriteLockHolder {
  /** A deferred transaction passes its log on when it gives up the write lock, or takes it again. */
  log: StatementLog
  /** Why the transaction has not begun in the calling thread, or has to leave it. */
  slowPath: SlowPath | undefined
  ticket: WriteLockTicket | undefined
  readonly #context: MovingContext
  /** Where a concurrent transaction has begun, if that is the calling thread. */
  readonly #unlocked: UnlockedTransaction | undefined
  #grant: WriteLockGrant | undefined
  readonly #durationMs: number
  readonly #endsAtMs: number
  #state: State
  /** The BEGIN that last acquired the write lock for this transaction or its grant. */
  #origin: NodeTransaction | undefined
  /** Limits the time spent in the `local` state, and afterwards the ticket's lifetime. */
  #timer: Timer | undefined
  /** Resolves when the present request or move has ended. */
  #busy: Promise<void> | undefined

  constructor(context: MovingContext, { site, slowPath, ticket }: Beginning) {
    const { clock, readOnly, concurrent } = context
    assert.equal(ticket === undefined, readOnly || concurrent)
    this.#context = context
    this.log = new StatementLog(concurrent ? CONCURRENT_LOG_BYTES_MAX : undefined)
    this.#unlocked = site instanceof UnlockedTransaction ? site : undefined
    this.slowPath = slowPath
    if (slowPath) context.countPath(slowPath)
    this.ticket = ticket
    if (ticket) ticket.holder = this
    if (!context.keepsLog) this.log.discard()
    this.#grant = site instanceof GrantTransaction ? site.grant : undefined
    this.#origin = 'connection' in site ? site : this.#grant?.node
    this.#durationMs = this.#origin?.begun.grant?.durationMs ?? context.durationMs
    this.#endsAtMs = clock.nowMs() + this.#durationMs
    if ('connection' in site) {
      this.#state = this.#stateOn(site)
      this.#limitTicket()
    } else {
      this.#state = { name: 'local', site }
      if (!this.#unlocked)
        this.#timer = clock.setTimer(LOCAL_TRANSACTION_MS, () => void this.#moveInPause())
      else if (this.#durationMs <= TIMER_MS_MAX)
        this.#timer = clock.setTimer(this.#durationMs, () => this.#fail(timedOut(this.#durationMs)))
    }
  }

  get failure(): QuorumliteError | undefined {
    return this.#state.name === 'ended' ? this.#state.reason : undefined
  }

  get origin(): NodeTransaction {
    assert(this.#origin, 'a write transaction has acquired the write lock from a node')
    return this.#origin
  }

  mayHaveLostWriteLock(leader?: NodeConnection): boolean {
    const state = this.#state
    if (state.name === 'ended') return false
    if (state.name === 'acquiring' && state.isLost) return true
    if (this.#grant?.failure && this.origin === this.#grant.node) return true
    const { connection } = this.origin
    return leader !== undefined && (connection.nodeId !== leader.nodeId || !connection.isOpen)
  }

  recover(): Promise<void> {
    return this.#exclusively(async () => {
      using deadline = this.#deadline()
      const probe = (node: NodeTransaction): Promise<unknown> => sendStep(node, PROBE, deadline)
      await this.#onNode(probe, deadline).catch((cause: unknown) => {
        const error = toQuorumliteError(cause)
        if (END_CODES.has(error.code)) this.#fail(error)
        else if (isLoss(error)) this.#fail(lost(error))
      })
    })
  }

  awaitEarlier(sql: string | undefined): Promise<unknown> | undefined {
    return this.#grant?.awaitEarlier(sql)
  }

  /**
   * Returns undefined unless the statement has run on the machine of the caller.
   *
   * @throws the error of a constraint, after which the transaction goes on
   */
  runLocally(statement: Statement): NowOrSoon<StatementResult | undefined> {
    const state = this.#state
    if (state.name !== 'local') return undefined
    // The leader has to run all that the transaction has run here.
    if (!this.#context.readOnly && !this.log.hasRoomFor(statement, LOCAL_RESULT_BYTES_MAX))
      return this.#record('large_request')
    const attempt = state.site.run(statement, this.log.statements ?? [])
    if (!(attempt instanceof Promise)) return this.#record(attempt)
    // No move may begin before the log has the statement.
    return this.#exclusively(() => attempt.then((outcome) => this.#record(outcome)))
  }

  /** Runs a statement on a node. `encoded` is its encoded form. */
  send(statement: Statement, encoded: Uint8Array, deadline: Deadline): Promise<StatementResult> {
    const step = (node: NodeTransaction): Promise<Uint8Array> =>
      sendStatement(node, encoded, this.#context.readOnly, deadline)
    return this.#exclusively(async () => {
      try {
        const result = await this.#onNode(step, deadline)
        this.log.add(statement, result)
        return decodeStatementResult(result)
      } catch (cause) {
        const error = toQuorumliteError(cause)
        if (deadline.reason || END_CODES.has(error.code) || isLoss(error)) this.log.discard()
        else this.log.add(statement, error)
        throw error
      }
    })
  }

  /**
   * Commits, or rolls back and has the leader confirm all that the transaction has seen. `yield` is
   * such a rollback, after which the caller has to end the ticket, or to take it again.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  end(how: 'commit' | 'rollback' | 'yield'): Promise<void> {
    return this.#exclusively(async () => {
      // Such a transaction has read one committed and current version, as a read-only one does.
      if (how !== 'commit' && this.#isOnLocalSnapshot) return this.abandon()
      using deadline = this.#deadline()
      const end = (node: NodeTransaction): Promise<void> =>
        how === 'commit' ? sendCommit(node, deadline) : sendRollback(node, true, deadline)
      try {
        if (this.#isOnLocalSnapshot) await this.#lockForCommit(deadline)
        if (how === 'commit' && !this.failure) deadline.endWith(this.origin.majority.calls)
        // The next transaction resumes in a later microtask, when this one has left the grant.
        if (how !== 'yield') this.#ownTicket?.become('ending')
        const sent = this.#endInGrant(how !== 'commit', deadline)
        const loss = sent && (await sent.then(undefined, (error) => toLoss(error, deadline)))
        if (!sent || loss) await this.#onNode(end, deadline, loss ?? undefined)
        if (!this.failure) this.#become({ name: 'ended', reason: ENDED })
        if (how === 'yield') this.#ownTicket?.become('yielded')
      } finally {
        this.abandon()
      }
    })
  }

  /** Rolls back without a confirmation, and resolves when the node has answered. */
  async rollback(): Promise<void> {
    const state = this.#state
    if (state.name !== 'onNode') return this.abandon()
    this.#become({ name: 'ended', reason: ENDED })
    this.#endTicket()
    using deadline = this.#deadline()
    // A lost connection is not an error here, because the node rolls back its transactions.
    await sendRollback(state.node, false, deadline).catch((error: unknown) => {
      if (!(error instanceof ConnectionLostError)) throw error
    })
  }

  /** Rolls back without waiting. The transaction does not run again. */
  abandon(): void {
    this.#fail(ENDED)
    this.#endTicket()
  }

  /** To be called when the caller learns from a statement that the transaction has ended. */
  onEnded(): void {
    const state = this.#state
    if (state.name === 'onNode') this.#become({ name: 'rolledBack', node: state.node })
    this.#endTicket()
  }

  /**
   * Resumes a transaction that released the write lock it acquired in `before`. If that is
   * impossible, resolves with the reason, and the caller rolls this transaction back.
   */
  resume(log: StatementLog, before: NodeTransaction): Promise<string | undefined> {
    return this.#exclusively(async () => {
      const { statements } = log
      if (!statements) return 'it read too much data to check for conflicts'
      using deadline = this.#deadline()
      const check = async (node: NodeTransaction): Promise<string | undefined> => {
        if (await findMismatch(node, statements, false, deadline))
          return 'one of its queries now returns a different result'
        return whyNotRunAgain(before, node, this.ticket)
      }
      const refusal = await this.#onNode(check, deadline)
      this.log = log
      return refusal
    })
  }

  #record(outcome: LocalOutcome | SlowPath): StatementResult | undefined {
    if (isSlowPath(outcome)) {
      this.slowPath = outcome
      return undefined
    }
    if ('failure' in outcome) {
      const error = failureToError(outcome.failure)
      this.log.add(outcome.statement, error)
      throw error
    }
    this.log.add(outcome.statement, outcome.encoded)
    return outcome.result
  }

  /** Whether this is a concurrent transaction that runs in the calling thread. */
  get #isOnLocalSnapshot(): boolean {
    return this.#state.name === 'local' && this.#state.site === this.#unlocked
  }

  /** Acquires the write lock, and replays the log. Like `#move`, it never rejects. */
  async #lockForCommit(deadline: Deadline): Promise<void> {
    this.#become({ name: 'acquiring', isLost: false })
    this.#unlocked?.abandon()
    let beginning: Beginning
    try {
      beginning = await this.#context.beginCommit(deadline)
    } catch (cause) {
      const error = toQuorumliteError(cause)
      if (deadline.reason)
        return void this.#fail(endedWrite(deadline.reason, 'not-executed', error))
      return void this.#fail(isLoss(error) ? lost(error) : error)
    }
    const { site, ticket } = beginning
    assert(ticket && (site instanceof GrantTransaction || 'connection' in site))
    this.ticket = ticket
    ticket.holder = this
    this.#grant = 'connection' in site ? undefined : site.grant
    this.#origin = 'connection' in site ? site : site.grant.node
    if ('connection' in site) return this.#move(undefined, deadline, site)
    if (this.failure) return site.abandon()
    this.#become({ name: 'local', site })
    if (this.#failIfReplaced(site.grant.node)) return
    const replayed = await replayInGrant(site, this.log)
    if (this.failure) return
    if (isSlowPath(replayed)) return this.#move(undefined, deadline)
    if (replayed instanceof StatementLog) return void (this.log = replayed)
    // The next run has to see the transactions with which this one conflicts.
    const earlier = site.grant.whenAnswered()
    this.#fail(this.#conflictAt(replayed))
    await deadline.race(earlier).catch(() => undefined)
  }

  #failIfReplaced(node: NodeTransaction): boolean {
    const why = this.#unlocked && whyReplaced(this.#unlocked, node)
    if (why) this.#fail(lost(undefined, `the transaction could not be replayed because ${why}`))
    return Boolean(why)
  }

  #conflictAt(differing: LoggedStatement): QuorumliteError {
    const index = this.log.statements?.indexOf(differing) ?? 0
    return new QuorumliteError('TRANSACTION_CONFLICT', conflictMessage(index))
  }

  /** Moves the transaction to a node while its caller does something else. */
  #moveInPause(): Promise<void> {
    return this.#exclusively(async () => {
      using deadline = this.#deadline()
      if (this.#state.name !== 'local') return
      this.slowPath ??= 'open_too_long'
      await this.#move(undefined, deadline)
    })
  }

  /** Sends the log of a transaction that has run in a grant. Returns undefined if it cannot end so. */
  #endInGrant(rollsBack: boolean, deadline: Deadline): Promise<void> | undefined {
    if (this.#state.name !== 'local') return undefined
    assert(this.#grant && this.#busy, 'only a transaction that can write has its end verified')
    if (deadline.reason) throw endedWrite(deadline.reason, 'not-executed', undefined)
    const sent = this.#grant.end(this.log, rollsBack, this.#busy, deadline)
    if (sent) this.#become({ name: 'verifying' })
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
    for (;;) {
      if (this.#state.name === 'local' || loss) await this.#move(loss, deadline)
      const state = this.#state
      if (state.name === 'ended') throw state.reason
      assert(state.name === 'onNode' || state.name === 'rolledBack', 'the move has ended')
      try {
        return await request(state.node)
      } catch (error) {
        loss = toQuorumliteError(error)
        if (deadline.reason || !isLoss(loss) || !this.#mayRunAgain) throw error
      }
    }
  }

  get #isWithoutLock(): boolean {
    return this.#context.concurrent && !this.ticket
  }

  get #mayRunAgain(): boolean {
    if (this.#state.name === 'ended' || this.#state.name === 'rolledBack') return false
    // A read-only transaction has no grant.
    return this.log.statements !== undefined && this.#origin?.begun.grant !== undefined
  }

  /** Leads to the state `onNode`, or to `ended` if the transaction cannot go on. It never rejects. */
  async #move(
    firstLoss: QuorumliteError | undefined,
    deadline: Deadline,
    acquired?: NodeTransaction,
  ): Promise<void> {
    if (acquired && this.failure) return rollBack(acquired)
    for (let loss = firstLoss; !this.failure;) {
      try {
        const node = await (loss
          ? this.#beginAgain(loss, deadline)
          : (acquired ?? this.#handOver(deadline)))
        if (this.failure) return rollBack(node)
        this.#origin = node
        if (!this.#context.readOnly) await this.#replay(node, loss, deadline)
        if (!this.failure) this.#become(this.#stateOn(node))
        return
      } catch (cause) {
        const error = toQuorumliteError(cause)
        const isEndOfGrant = error === this.#grant?.failure && !END_CODES.has(error.code)
        if (deadline.reason) this.#fail(this.#context.scope.reason ?? lost(loss ?? error))
        else if (!isLoss(error) && !isEndOfGrant) this.#fail(error)
        else if (this.#mayRunAgain) loss = error
        else this.#fail(lost(error))
      }
    }
  }

  #handOver(deadline: Deadline): Promise<NodeTransaction> {
    // Without another reason, the grant has failed, or the end has violated a deferred constraint.
    this.slowPath ??= 'error'
    const state = this.#become({ name: 'acquiring', isLost: false })
    assert(state.name === 'local')
    this.#limitTicket()
    return state.site.handOver(deadline)
  }

  /** @throws the error of BEGIN, or the reason why the transaction must not run again */
  async #beginAgain(loss: QuorumliteError, deadline: Deadline): Promise<NodeTransaction> {
    const { ticket, origin: before } = this
    const { connection, begun } = before
    const state = this.#become({ name: 'acquiring', isLost: true })
    const left = nodeOf(state)
    if (left) rollBack(left)
    const wasInGrant = !left
    const ended =
      connection.endOf(begun.transaction) ?? (wasInGrant ? this.#grant?.failure : undefined)
    // A grant's timeout does not count against a transaction that had already finished within the
    // grant.
    const isOwnTimeout = ended?.code === 'TRANSACTION_TIMEOUT' && state.name !== 'verifying'
    if (ended && (ended.code === 'CANCELLED' || isOwnTimeout)) throw this.#fail(ended)
    if (ticket) await deadline.race(ticket.queue.afterEarlier(ticket))
    const leftMs = Math.floor(this.#endsAtMs - this.#context.clock.nowMs())
    if (leftMs <= 0) throw this.#fail(timedOut(this.#durationMs))
    const node = await this.#context
      .beginAgain(deadline, leftMs, this.#isWithoutLock)
      .catch((error: QuorumliteError) => {
        if (deadline.reason) throw error
        throw this.#fail(error.retryable && error.code !== 'DISK_LOW' ? lost(loss) : error)
      })
    const refusal = whyNotRunAgain(before, node, ticket)
    // The same leader may have cancelled the transaction while the driver could not hear that.
    // A refusal of the COMMIT's session arrives after any such message.
    const isHeard =
      (wasInGrant && connection.isOpen) ||
      termOf(node) > termOf(before) ||
      isSessionLost(loss.cause)
    if (isHeard && !refusal)
      return isUnchanged(before, node) ? { ...node, ownSequence: before.ownSequence } : node
    rollBack(node)
    throw this.#fail(
      lost(loss, refusal && `the transaction could not be replayed because ${refusal}`),
    )
  }

  /** Runs the log again. `loss` is undefined if the transaction has kept the write lock meanwhile. */
  async #replay(
    node: NodeTransaction,
    loss: QuorumliteError | undefined,
    deadline: Deadline,
  ): Promise<void> {
    const { statements } = this.log
    assert(statements, 'a transaction that moves has a log')
    this.#become({ name: 'acquiring', isLost: loss !== undefined, node })
    if (this.#failIfReplaced(node)) return
    using _hold = node.connection.keepAlive(node.begun.transaction)
    const differing = await findMismatch(node, statements, this.#isWithoutLock, deadline)
    if (!differing) return
    if (this.#context.concurrent) return void this.#fail(this.#conflictAt(differing))
    if (!loss) this.#grant?.avoid(differing.statement)
    const where = loss ? 'when it was replayed' : 'on the leader than in the calling thread'
    const why = `statement ${statements.indexOf(differing) + 1} produced a different result ${where}`
    this.#fail(lost(loss, why), !loss)
  }

  /** Ends the transaction unless it has ended, and returns the reason of its end. */
  #fail(reason: QuorumliteError, isMismatch = false): QuorumliteError {
    if (this.failure) return this.failure
    const state = this.#become({ name: 'ended', reason })
    const node = nodeOf(state)
    if (state.name === 'local') state.site.abandon()
    else if (node) rollBack(node, isMismatch)
    this.#onUnnoticedEnd(reason)
    return reason
  }

  /**
   * The code of an explicit transaction may be waiting for a write of its client, which must not be
   * committed alone. So its ticket lasts until that code learns of the end, or an operator has
   * decided.
   */
  #onUnnoticedEnd({ code }: QuorumliteError): void {
    if (this.ticket?.state !== 'active') return
    const { kind } = this.ticket
    if (kind === 'function' || kind === 'commit' || code === 'CANCELLED') this.#endTicket()
  }

  /**
   * Ends the ticket when the transaction times out on the leader, even if the leader is
   * unreachable.
   */
  #limitTicket(): void {
    const { clock } = this.#context
    const { ticket } = this
    this.#timer?.cancel()
    if (!ticket || this.#durationMs > TIMER_MS_MAX) return
    this.#timer = clock.setTimer(Math.max(0, this.#endsAtMs - clock.nowMs()), () => {
      ticket.queue.failCallsDuring(ticket, 'the open transaction timed out')
      this.#endTicket()
    })
  }

  get #ownTicket(): WriteLockTicket | undefined {
    return this.ticket?.holder === this ? this.ticket : undefined
  }

  #endTicket(): void {
    this.#timer?.cancel()
    this.#ownTicket?.become('ended')
  }

  #stateOn(node: NodeTransaction): State {
    if (this.#context.readOnly) return { name: 'onNode', node }
    const onEnded = (error: QuorumliteError): void => this.#onUnnoticedEnd(error)
    return {
      name: 'onNode',
      node,
      hold: node.connection.keepAlive(node.begun.transaction, onEnded),
    }
  }

  /** Changes the state, and returns the previous one. */
  #become(next: State): State {
    const previous = this.#state
    if (!TRANSITIONS[previous.name].includes(next.name))
      assert.fail(`a transaction cannot go from ${previous.name} to ${next.name}`)
    if (previous.name === 'local') {
      this.#timer?.cancel()
      // A concurrent transaction is counted before its commit.
      if (!this.#unlocked || previous.site === this.#unlocked)
        this.#context.countPath(this.slowPath ?? 'local')
    }
    if (previous.name === 'onNode') previous.hold?.[Symbol.dispose]()
    this.#state = next
    return previous
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  /** Keeps the requests of the caller apart from the moves that a timer or another call begins. */
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    while (this.#busy) await this.#busy
    const { promise, resolve } = withResolvers<void>()
    this.#busy = promise
    try {
      return await work()
    } finally {
      this.#busy = undefined
      resolve()
    }
  }
}

function nodeOf(state: State): NodeTransaction | undefined {
  return 'node' in state ? state.node : undefined
}

function termOf({ begun }: NodeTransaction): number {
  return begun.position?.term ?? 0
}

/** Returns why a log was not committed, if the transaction can run again. Throws other errors. */
function toLoss(cause: unknown, deadline: Deadline): QuorumliteError {
  const error = toQuorumliteError(cause)
  if (error.code !== 'NOT_EXECUTED' || deadline.reason) throw error
  return error.cause instanceof QuorumliteError ? error.cause : error
}

function timedOut(durationMs: number): QuorumliteError {
  const message = `the transaction timed out after ${durationMs} ms and was rolled back`
  return new QuorumliteError('TRANSACTION_TIMEOUT', message)
}
