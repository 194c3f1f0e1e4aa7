// A client with local pages acquires the write lock of a database from the leader, and runs its
// waiting transactions in its own thread, one on top of the other. Their logs go to the leader,
// which runs them again and commits them if each statement has the same outcome. To the leader, a
// grant is a transaction that commits several times. The README of this package has the rules.

import { type Clock, type Timer } from '@quorumlite/runtime'
import {
  type GrantWriter,
  isSlowPath,
  KEY_CONFLICT_MESSAGE,
  type KeyRange,
  type LocalOutcome,
  type LogPosition,
  mayReadWritten,
  type NowOrSoon,
  QuorumliteError,
  type SlowPath,
  type Statement,
  STATEMENT_LOG_BYTES_MAX,
  type StatementLog,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { WriteError } from '../api/write-error.ts'
import { GRANT_MS, LOCAL_TRANSACTION_MS, LOG_DELAY_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import type { SendWrite } from '../writes/exactly-once-requests.ts'
import { CommittedView, withLowestKeys } from './committed-view.ts'
import type { LocalWriting } from './local-writers.ts'
import { LogGroup } from './log-group.ts'
import { type LocalTransaction, type NodeTransaction, rollBack } from './transaction-sites.ts'

type Attempt = LocalOutcome | SlowPath

export interface GrantOptions extends LocalWriting {
  readonly database: string
  /** The transaction on the leader that holds the write lock. */
  readonly node: NodeTransaction
  /** The leader's time when it issued the grant, minus the `clock` time when the grant arrived. */
  readonly leaderOffsetMs: number
  readonly clock: Clock
  /** Called when `failure` is set. */
  readonly onFailure: () => void
}

export class WriteLockGrant {
  readonly node: NodeTransaction
  /** Why the leader has not committed a group, or may not have. No later group is sent then. */
  failure: QuorumliteError | undefined
  readonly #options: GrantOptions
  #endsAtMs: number
  readonly #freeKeys: readonly KeyRange[]
  readonly #committed: CommittedView
  /** Undefined once the grant takes no more transactions. */
  #writer: GrantWriter | undefined
  #running: GrantTransaction | undefined
  /** Whether a statement has run since the timer of the unsent group was set. */
  #hasRun = false
  /** Whether the running transaction has used a reserved key below a committed one. */
  #isOvertaken = false
  #unsent: LogGroup | undefined
  #sentCount = 0
  /** The answers that the groups in flight wait for. They never reject. */
  readonly #unanswered = new Set<Promise<void>>()
  /** The ends of the transactions whose log is made, and whose caller has no outcome yet. */
  readonly #unsettled = new Set<Promise<void>>()

  constructor(options: GrantOptions) {
    this.node = options.node
    this.#options = options
    this.#writer = options.writer
    this.#endsAtMs = options.clock.nowMs() + GRANT_MS
    this.#freeKeys = options.node.begun.grant?.freeKeys ?? []
    this.#committed = new CommittedView(() => options.writer.openCommitted(), this.#freeKeys)
  }

  /** Whether further transactions can run on top of the earlier ones. */
  get isOpen(): boolean {
    return this.#writer !== undefined
  }

  get hasTimeLeft(): boolean {
    return this.#options.clock.nowMs() < this.#endsAtMs
  }

  /**
   * Whether the grant has a transaction with overtaken keys, which only the leader can check. Only
   * concurrent transactions may follow it, and their group is the last one of the grant.
   */
  get mayConflict(): boolean {
    return this.#unsent?.mayConflict === true
  }

  /** Resolves when all transactions so far are committed, or the grant has failed. */
  whenAnswered(): Promise<unknown> {
    this.flush()
    const answers = (): Promise<unknown> => Promise.all(this.#unanswered)
    return this.#unsent?.sent.then(answers) ?? answers()
  }

  begin(): GrantTransaction {
    assert(this.isOpen && !this.#running, 'a grant runs one transaction at a time')
    this.#unsent?.sendAhead(this.node, this.#sentCount)
    this.#isOvertaken = false
    return (this.#running = new GrantTransaction(this))
  }

  /** With `isSeen`, the caller has already seen the outcome, which it only compares. */
  run(transaction: GrantTransaction, statement: Statement, isSeen: boolean): NowOrSoon<Attempt> {
    const { thread } = this.#options
    const conclude = (attempt: Attempt): NowOrSoon<Attempt> => {
      // The transaction may have been abandoned while it waited for a page.
      if (isSlowPath(attempt) || this.#running !== transaction)
        return isSlowPath(attempt) ? attempt : 'error'
      this.#committed.record(attempt)
      this.#isOvertaken ||= attempt.footprint?.isOvertaken === true
      if (isSeen || !this.#committed.isBehind || !this.#committed.mayDiffer(attempt)) return attempt
      if (this.isOpen && this.#unanswered.size === 0) this.#committed.refresh()
      return this.#committed.confirms(attempt) ? attempt : this.#afterEarlier(transaction, attempt)
    }
    const run = (): NowOrSoon<Attempt> => {
      // The transaction may have been abandoned while it waited for the thread.
      if (this.#running !== transaction || !this.#writer) return 'error'
      this.#hasRun = true
      const attempt = this.#writer.run(
        withLowestKeys(statement, this.#freeKeys),
        this.#leaderTimeMs,
      )
      return attempt instanceof Promise ? attempt.then(conclude) : conclude(attempt)
    }
    // A promise that is resolved with another one takes its value.
    return thread.inTimeSlice(run) as NowOrSoon<Attempt>
  }

  /** Undoes the running transaction, whose outcomes nobody relies on. */
  abandon(): void {
    assert(this.#running)
    this.#running = undefined
    this.#committed.endTransaction()
    if (this.#writer?.endTransaction(true) === false) this.giveBack()
  }

  /**
   * Ends the running transaction, and resolves when the leader has verified and committed it. Returns
   * undefined if it has to be handed over instead. `settled` resolves when its caller has an outcome.
   *
   * @throws WriteError as `ExactlyOnceRequests.runOnce`
   */
  end(
    { statements, bytes }: StatementLog,
    rollsBack: boolean,
    settled: Promise<void>,
    deadline: Deadline,
  ): Promise<void> | undefined {
    const [writer, running] = [this.#writer, this.#running]
    assert(running && statements, 'the log has all statements of the running transaction')
    if (!writer?.endTransaction(rollsBack)) return undefined
    this.#running = undefined
    this.#unsettled.add(settled)
    void settled.then(() => this.#unsettled.delete(settled))
    const group = (this.#unsent ??= new LogGroup(this.#flushOnPause()))
    const mayConflict = this.#isOvertaken || group.mayConflict
    const index = group.logs.length
    group.add({ statements, rollsBack, mayConflict }, bytes)
    this.#committed.endTransaction(rollsBack ? undefined : group)
    if (group.bytes > STATEMENT_LOG_BYTES_MAX || !writer.mayShareCommit) this.flush()
    return this.#awaitOutcome(group, index, deadline)
  }

  /**
   * Leaves the write lock to the running transaction, which continues on the leader. Resolves when all
   * earlier ones are committed, as BEGIN does.
   *
   * @throws the `failure` of the grant; the deadline's reason
   */
  async handOver(deadline: Deadline): Promise<NodeTransaction> {
    assert(this.#running)
    this.#close()
    await deadline.race(this.whenAnswered()).catch((error: QuorumliteError) => {
      rollBack(this.node)
      throw error
    })
    if (this.failure) throw this.failure
    return this.node
  }

  /**
   * Returns a promise if a read outside the running transaction has to wait for earlier ones. That
   * transaction has seen their changes, and may write what the read returns.
   */
  awaitEarlier(sql: string | undefined): Promise<unknown> | undefined {
    if (this.#unsettled.size === 0 && this.#unanswered.size === 0) return undefined
    if (sql !== undefined && !this.#mayHaveWritten(sql)) return undefined
    this.flush()
    return Promise.all([...this.#unanswered, ...this.#unsettled])
  }

  /** Sends the logs that wait, and keeps the write lock unless they have to be the last ones. */
  flush(): void {
    if (!this.mayConflict || !this.isOpen) this.#send(true)
    else if (this.#running) this.#endsAtMs = -Infinity
    else this.giveBack()
  }

  /** Sends the logs that wait, and frees the write lock. */
  giveBack(): void {
    assert(!this.#running, 'a transaction holds the write lock until it ends')
    this.#close()
    if (this.#unsent) this.#send(false)
    else rollBack(this.node)
  }

  /** Leaves an SQL text to the leader from now on, because it had another outcome there. */
  avoid({ sql }: Statement): void {
    this.#options.writer.avoid(sql)
  }

  /**
   * Statements get the time of the leader, as if they ran there. It is behind by the delay of the
   * grant, so it never goes back from one grant to the next, whatever the clocks of the machines say.
   */
  readonly #leaderTimeMs = (): number => {
    const { clock, leaderOffsetMs } = this.#options
    return Math.floor(clock.nowMs() + leaderOffsetMs)
  }

  /**
   * Withholds an outcome until the earlier transactions are committed. If they fail or take long, the
   * statement runs again on the leader instead, within its timeout.
   */
  async #afterEarlier(transaction: GrantTransaction, outcome: LocalOutcome): Promise<Attempt> {
    const { promise: isOverdue, resolve } = Promise.withResolvers<boolean>()
    const timer = this.#options.clock.setTimer(LOCAL_TRANSACTION_MS, () => resolve(true))
    void this.whenAnswered().then(() => resolve(false))
    if (await isOverdue) return 'slow_commit'
    timer.cancel()
    return this.#committed.isBehind || this.#running !== transaction ? 'error' : outcome
  }

  #mayHaveWritten(sql: string): boolean {
    const { thread, database } = this.#options
    const writer = this.#writer
    if (!writer) return true
    return mayReadWritten(thread.tablesOf(database, sql), writer.writtenTables)
  }

  /** Logs wait for later transactions only while those make progress: one may be waiting for them. */
  #flushOnPause(): Timer {
    this.#hasRun = false
    return this.#options.clock.setTimer(LOG_DELAY_MS, () => {
      assert(this.#unsent, "a group's timer is canceled when the group is sent")
      if (this.#hasRun && this.hasTimeLeft) this.#unsent.timer = this.#flushOnPause()
      else this.flush()
    })
  }

  #send(keepsWriteLock: boolean): void {
    assert(keepsWriteLock || !this.isOpen, 'no transaction runs after the write lock is released')
    const group = this.#unsent
    if (!group) return
    this.#unsent = undefined
    group.timer.cancel()
    if (this.isOpen && this.#committed.isBehind && this.#unanswered.size === 0)
      this.#committed.refresh()
    const { connection, begun, commits } = this.node
    const { transaction } = begun
    const sendOnce: SendWrite = (to, number, until) => {
      const logs = group.encode()
      const grant = {
        logs,
        count: group.logs.length,
        predecessors: this.#sentCount++,
        keepsWriteLock,
        mayConflict: group.mayConflict,
      }
      const request = number.keyToSend(to, { database: this.#options.database, statements: logs })
      return to.requestOutcome({ kind: 'commit', value: { transaction, request, grant } }, until)
    }
    const send = group.mayConflict ? withoutConflicts(group, sendOnce) : sendOnce
    // The request has no timeout, because each of its transactions has its own.
    const unlimited = new Deadline({ clock: this.#options.clock })
    const sent = this.failure ? undefined : commits.sendShared(connection, send, unlimited)
    group.onSent(sent)
    if (!sent) return this.#fail(notCommitted('no sequence number was available for the commit'))
    const answered: Promise<void> = sent.answer
      .then(
        ({ result, position }) => {
          if (result.kind !== 'ok') return this.#fail(notCommitted('the commit was not executed'))
          group.index = position.index
          this.#count(group, result.value.hasChanged)
        },
        (error: QuorumliteError) => this.#onRefused(group, error),
      )
      .then(() => void this.#unanswered.delete(answered))
    this.#unanswered.add(answered)
  }

  async #awaitOutcome(group: LogGroup, index: number, deadline: Deadline): Promise<void> {
    const unsubscribe = deadline.onEnd(() => {
      group.hasLostCaller = true
      this.flush()
    })
    try {
      const sent = await group.sent
      if (!sent) {
        const cause = this.failure
        assert(cause, 'only a failed grant leaves a group unsent')
        throw new WriteError('NOT_EXECUTED', 'not-executed', cause.message, { cause })
      }
      this.#count(group, (await this.node.commits.awaitShared(sent, deadline)).hasChanged)
    } catch (error) {
      if (!group.conflicts.includes(index)) throw error
    } finally {
      unsubscribe()
    }
    if (group.conflicts.includes(index))
      throw new QuorumliteError('TRANSACTION_CONFLICT', KEY_CONFLICT_MESSAGE)
  }

  #count(group: LogGroup, hasChanged: boolean | undefined): void {
    if (hasChanged && !group.isCounted) this.node.ownSequence.value++
    group.isCounted = true
  }

  #onRefused({ logs }: LogGroup, error: QuorumliteError): void {
    if (error.code !== 'TRANSACTION_CONFLICT') return this.#fail(error)
    const differing = logs.flatMap(({ statements }) => statements)[
      error.details.statementIndex ?? -1
    ]
    if (differing) this.avoid(differing.statement)
    this.#fail(notCommitted(error.message))
  }

  #fail(error: QuorumliteError): void {
    if (this.failure) return
    this.failure = error
    this.#options.onFailure()
    this.#close()
    this.flush()
    rollBack(this.node)
  }

  #close(): void {
    this.#committed.release('error')
    this.#writer?.release()
    this.#writer = undefined
  }
}

/** One transaction of a grant. */
export class GrantTransaction implements LocalTransaction {
  readonly grant: WriteLockGrant

  constructor(grant: WriteLockGrant) {
    this.grant = grant
  }

  get position(): LogPosition {
    return this.grant.node.position
  }

  get nodeId(): number {
    return this.grant.node.nodeId
  }

  run(statement: Statement): NowOrSoon<Attempt> {
    return this.grant.run(this, statement, false)
  }

  /** Runs a statement whose outcome the application has seen elsewhere. */
  runAgain(statement: Statement): NowOrSoon<Attempt> {
    return this.grant.run(this, statement, true)
  }

  handOver(deadline: Deadline): Promise<NodeTransaction> {
    return this.grant.handOver(deadline)
  }

  abandon(): void {
    this.grant.abandon()
  }
}

/** Sends a group a second time if the leader reports that it has to leave out some of the logs. */
function withoutConflicts(group: LogGroup, send: SendWrite): SendWrite {
  return (...request) =>
    send(...request).catch((error: QuorumliteError) => {
      const { conflicts } = error.details
      if (!conflicts) throw error
      group.conflicts = conflicts
      // The outcome of the request would no longer be that of the lost caller's transaction.
      if (group.hasLostCaller) throw notCommitted('a transaction in the same commit was abandoned')
      return send(...request)
    })
}

function notCommitted(why: string): QuorumliteError {
  return new QuorumliteError('TRANSACTION_LOST', `the client lost the write lock: ${why}`)
}
