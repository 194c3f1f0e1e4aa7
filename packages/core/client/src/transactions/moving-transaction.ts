// Keeps a transaction going when its statements have to run elsewhere: on the leader because they do
// not fit into the calling thread, or on the next leader after a failover. In both cases the log of
// the transaction runs again, and each statement has to have the outcome that its caller has seen.

import type { Clock, Timer } from '@quorumlite/runtime'
import {
  decodeStatementResult,
  encodeStatement,
  isSameTimeline,
  type NowOrSoon,
  QuorumliteError,
  type Statement,
  StatementLog,
  type StatementResult,
  STEPS_PER_TRANSACTION_MAX,
} from '@quorumlite/wire'
import { ConnectionLostError, type NodeConnection } from '../connections/node-connection.ts'
import { encodeStatement as toStatement } from '../encoding/encode-statement.ts'
import { LOCAL_TRANSACTION_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import { endedWrite } from '../writes/outcome-resolver.ts'
import { type Loan, LoanTransaction } from './loan.ts'
import { findMismatch, sendCommit, sendRollback, sendStatement, sendStep } from './node-requests.ts'
import { END_CODES, isLoss, lost, toQuorumliteError } from './transaction-errors.ts'
import { type LocalTransaction, type NodeTransaction, rollBack } from './transaction-sites.ts'
import type { WriterHolder, WriterHolders } from './writer-holders.ts'

export interface MovingContext {
  readonly database: string
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** False if the transaction never runs again, so that its statements need not be recorded. */
  readonly keepsLog: boolean
  /** The time limit for BEGIN, for each statement, and for COMMIT. */
  readonly timeoutMs: number
  /** The deadline of the whole transaction. */
  readonly scope: Deadline
  readonly clock: Clock
  readonly holders: WriterHolders
  /** Sends BEGIN to the present leader, for a transaction that has this much time left. */
  readonly beginAgain: (deadline: Deadline, durationMs: number) => Promise<NodeTransaction>
}

/** No result of a statement in the calling thread is larger. */
const LOCAL_RESULT_BYTES_MAX = 512 * 1024
/** Shows whether a node still has a transaction. */
const PROBE = encodeStatement(toStatement('select 1'))

/** A transaction that has begun, wherever its statements run. Its calls must not overlap. */
export class MovingTransaction implements WriterHolder {
  log: StatementLog = new StatementLog()
  /** Why the transaction cannot go on. If it has moved by itself, its caller may not know yet. */
  failure: QuorumliteError | undefined
  readonly #context: MovingContext
  /** At most one of these two is set, and none while the transaction moves. */
  #local: LocalTransaction | undefined
  #node: NodeTransaction | undefined
  /** The BEGIN by which the transaction has last got the writer, or that of its loan. */
  #origin: NodeTransaction | undefined
  readonly #loan: Loan | undefined
  readonly #endsAtMs: number
  #timer: Timer | undefined
  #keptAlive: Disposable | undefined
  /** Resolves when the present request or move has ended. */
  #busy: Promise<void> | undefined
  #isReplaying = false
  #isEnding = false
  #hasReadBeside = false
  #removeHolder: (() => void) | undefined
  #onSettled: (() => void) | undefined

  constructor(context: MovingContext, site: LocalTransaction | NodeTransaction) {
    const { clock, database, holders, readOnly, concurrent } = context
    this.#context = context
    if (!context.keepsLog) this.log.discard()
    if ('connection' in site) this.#useNode(site)
    else {
      this.#local = site
      this.#timer = clock.setTimer(LOCAL_TRANSACTION_MS, () => void this.#moveInPause())
      this.#loan = site instanceof LoanTransaction ? site.loan : undefined
      this.#origin = this.#loan?.node
    }
    this.#endsAtMs = clock.nowMs() + (this.#origin?.begun.grant?.durationMs ?? 0)
    if (!readOnly && !concurrent) this.#removeHolder = holders.add(database, this)
  }

  get isRunning(): boolean {
    return !this.#isEnding
  }

  get isLost(): boolean {
    const hasFailedLoan = this.#loan?.failure !== undefined && this.#origin === this.#loan.node
    return this.#isReplaying || hasFailedLoan
  }

  isElsewhere(leader: NodeConnection): boolean {
    const { connection } = this.#origin!
    return connection.nodeId !== leader.nodeId || !connection.isOpen
  }

  recover(): Promise<void> {
    return this.#exclusively(async () => {
      if (this.failure || (!this.#local && !this.#node)) return
      using deadline = this.deadline()
      const probe = (node: NodeTransaction): Promise<unknown> => sendStep(node, PROBE, deadline)
      // An error is left to the next call. If it ended the transaction now, the writes that wait
      // for it would be sent, although its function may be waiting for one of them.
      await this.#onNode(probe, deadline).catch(toQuorumliteError)
    })
  }

  beforeRead(sql: string | undefined): Promise<unknown> | undefined {
    if (this.#isEnding) return undefined
    this.#hasReadBeside = true
    return this.#loan?.awaitEarlier(sql)
  }

  deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  /** Returns undefined unless the statement has run in the calling thread. */
  runLocally(statement: Statement): NowOrSoon<StatementResult | undefined> {
    const local = this.#local
    return local?.inTurn(() => {
      // The leader has to run all that the transaction has run here.
      const fits = !this.#loan || this.log.hasRoomFor(statement, LOCAL_RESULT_BYTES_MAX)
      const outcome = fits && this.#local === local ? local.run(statement) : undefined
      if (outcome) this.log.add(outcome.statement, outcome.encoded)
      return outcome?.result
    })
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
   * Commits, or rolls back and has the leader confirm all that the transaction has seen.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  end(how: 'commit' | 'rollback'): Promise<void> {
    this.#isEnding = true
    return this.#exclusively(async () => {
      using deadline = this.deadline()
      if (how === 'commit' && this.#origin) deadline.endWith(this.#origin.majority.calls)
      const end = (node: NodeTransaction): Promise<void> =>
        how === 'commit' ? sendCommit(node, deadline) : sendRollback(node, true, deadline)
      try {
        const sent = this.#endInLoan(how === 'rollback', deadline)
        const loss = sent && (await sent.then(undefined, (error) => toLoss(error, deadline)))
        if (!sent || loss) await this.#onNode(end, deadline, loss ?? undefined)
        this.#node = undefined
      } finally {
        this.abandon()
      }
    })
  }

  /** Rolls back without a confirmation, and resolves when the node has answered. */
  async rollback(): Promise<void> {
    const node = this.#node
    this.#node = undefined
    this.abandon()
    if (!node) return
    using deadline = this.deadline()
    // A lost connection is not an error here, because the node rolls back its transactions.
    await sendRollback(node, false, deadline).catch((error: unknown) => {
      if (!(error instanceof ConnectionLostError)) throw error
    })
  }

  /** Rolls back without waiting. The transaction does not run again. */
  abandon(): void {
    this.#isEnding = true
    this.#leaveThread()?.abandon()
    this.#leaveNode()
    this.failure ??= ABANDONED
    this.#removeHolder?.()
    this.#onSettled?.()
  }

  /** Called when the node has ended the transaction. It may still be asked to confirm the reads. */
  onEnded(): void {
    this.#isEnding = true
    this.#keptAlive?.[Symbol.dispose]()
    this.#removeHolder?.()
  }

  /** Moves the transaction to a node while its caller does something else. */
  #moveInPause(): Promise<void> {
    return this.#exclusively(async () => {
      using deadline = this.deadline()
      if (this.#local) await this.#move(undefined, deadline)
    })
  }

  /** Sends the log of a transaction that has run in a loan. Returns undefined if it cannot end so. */
  #endInLoan(rollsBack: boolean, deadline: Deadline): Promise<void> | undefined {
    if (!this.#local || !this.#loan) return undefined
    if (deadline.reason) throw endedWrite(deadline.reason, 'not-executed', undefined)
    const settled = new Promise<void>((resolve) => (this.#onSettled = resolve))
    const sent = this.#loan.end(this.log, rollsBack, settled, deadline)
    if (sent) this.#leaveThread()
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
    for (;;) {
      if (this.#local || loss) await this.#move(loss, deadline)
      if (this.failure) throw this.failure
      try {
        return await request(this.#node!)
      } catch (error) {
        loss = toQuorumliteError(error)
        if (deadline.reason || !isLoss(loss) || !this.#mayRunAgain) throw error
      }
    }
  }

  get #mayRunAgain(): boolean {
    // A leader that sends no grant would not say that it has cancelled a transaction, either.
    return !this.failure && this.log.statements !== undefined && !!this.#origin?.begun.grant
  }

  /** Never rejects. If the transaction cannot go on, it sets `failure`. */
  async #move(firstLoss: QuorumliteError | undefined, deadline: Deadline): Promise<void> {
    for (let loss = firstLoss; !this.failure;) {
      try {
        const local = this.#leaveThread()
        const node = await (local ? local.handOver(deadline) : this.#beginAgain(loss!, deadline))
        if (this.failure) return rollBack(node)
        this.#useNode(node)
        if (!this.#context.readOnly) await this.#replay(node, loss, deadline)
        break
      } catch (cause) {
        const error = toQuorumliteError(cause)
        const isEndOfLoan = error === this.#loan?.failure && !END_CODES.has(error.code)
        if (deadline.reason) this.#fail(this.#context.scope.reason ?? lost(loss ?? error))
        else if (!isLoss(error) && !isEndOfLoan) this.#fail(error)
        else if (this.#mayRunAgain) loss = error
        else this.#fail(lost(error))
      }
    }
    this.#isReplaying = false
  }

  /** @throws the error of BEGIN, or the reason why the transaction must not run again */
  async #beginAgain(loss: QuorumliteError, deadline: Deadline): Promise<NodeTransaction> {
    const { clock, holders, database, beginAgain } = this.#context
    const before = this.#origin!
    const { connection, begun } = before
    const wasInLoan = before === this.#loan?.node && !this.#node
    this.#isReplaying = true
    this.#leaveNode()
    // The time of a loan is not that of a transaction which has ended in it.
    const ended =
      connection.endOf(begun.transaction) ?? (wasInLoan ? this.#loan!.failure : undefined)
    const isOwnTimeout = ended?.code === 'TRANSACTION_TIMEOUT' && !(wasInLoan && this.#isEnding)
    if (ended && (ended.code === 'CANCELLED' || isOwnTimeout)) throw this.#fail(ended)
    await deadline.race(holders.afterEarlier(database, this))
    const leftMs = Math.floor(this.#endsAtMs - clock.nowMs())
    if (leftMs <= 0) throw this.#fail(timedOut(begun.grant!.durationMs))
    const node = await beginAgain(deadline, leftMs).catch((error: QuorumliteError) => {
      throw deadline.reason
        ? error
        : this.#fail(error.retryable && error.code !== 'DISK_LOW' ? lost(loss) : error)
    })
    const { grant } = node.begun
    const isSameDatabase =
      isSameTimeline(node.begun.position!, begun.position!) &&
      grant?.database === begun.grant!.database
    // The same leader may have cancelled the transaction while the driver could not hear that.
    const isHeard =
      (wasInLoan && connection.isOpen) || node.begun.position!.term! > begun.position!.term!
    const isUnchanged = grant?.sequence === before.ownSequence.value
    if (isSameDatabase && isHeard && (isUnchanged || !this.#hasReadBeside))
      return isUnchanged ? { ...node, ownSequence: before.ownSequence } : node
    rollBack(node)
    throw this.#fail(lost(loss, isSameDatabase && isHeard ? READ_BESIDE : undefined))
  }

  /** Runs the log again. `loss` is undefined if the transaction has kept the writer meanwhile. */
  async #replay(
    node: NodeTransaction,
    loss: QuorumliteError | undefined,
    deadline: Deadline,
  ): Promise<void> {
    const statements = this.log.statements!
    // A concurrent transaction takes one request at a time.
    const window = this.#context.concurrent ? 1 : STEPS_PER_TRANSACTION_MAX
    const differing = await findMismatch(node, statements, window, deadline)
    if (!differing) return
    if (!loss) this.#loan!.avoid(differing.statement)
    this.#leaveNode(!loss)
    const where = loss ? 'when it ran again' : 'on the leader than in this thread'
    this.#fail(
      lost(loss, `its statement ${statements.indexOf(differing) + 1} had another outcome ${where}`),
    )
  }

  #fail(error: QuorumliteError): QuorumliteError {
    this.failure ??= error
    this.abandon()
    return this.failure
  }

  #useNode(node: NodeTransaction): void {
    this.#node = this.#origin = node
    if (!this.#context.readOnly) this.#keptAlive = node.connection.keepAlive()
  }

  #leaveNode(isMismatch = false): void {
    this.#keptAlive?.[Symbol.dispose]()
    if (this.#node) rollBack(this.#node, isMismatch)
    this.#node = undefined
  }

  #leaveThread(): LocalTransaction | undefined {
    const local = this.#local
    this.#local = undefined
    this.#timer?.cancel()
    return local
  }

  /** Keeps the requests of the caller apart from the moves that a timer or another call begins. */
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    while (this.#busy) await this.#busy
    let release!: () => void
    this.#busy = new Promise((resolve) => (release = resolve))
    try {
      return await work()
    } finally {
      this.#busy = undefined
      release()
    }
  }
}

const ABANDONED = new QuorumliteError('TRANSACTION_LOST', 'the transaction was rolled back')
const READ_BESIDE =
  'it did not run again, because its client has read the database beside it, and others have committed since'

/** Returns why a log was not committed, if the transaction can run again. Throws other errors. */
function toLoss(cause: unknown, deadline: Deadline): QuorumliteError {
  const error = toQuorumliteError(cause)
  if (error.code !== 'NOT_EXECUTED' || deadline.reason) throw error
  return error.cause instanceof QuorumliteError ? error.cause : error
}

function timedOut(durationMs: number): QuorumliteError {
  const message = `the transaction was rolled back: it was open for ${durationMs} ms`
  return new QuorumliteError('TRANSACTION_TIMEOUT', message)
}
