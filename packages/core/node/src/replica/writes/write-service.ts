import assert from 'node:assert'
import type { RawNode } from '@quorumlite/raft'
import {
  keyAt,
  ONLINE_DRAFTS_VERSION,
  QuorumliteError,
  splitWrites,
  type EntryPayload,
  type RequestKey,
  type TrimChangesRequest,
} from '@quorumlite/wire'
import type { Clock } from '@quorumlite/runtime'
import type { LongWriteProgress, PublishedIndex } from '@quorumlite/sql'
import { FeedExpiry } from '../feed-expiry/feed-expiry.ts'
import { notLeader } from '../raft/not-leader.ts'
import { planCopyTrim } from './copy-trim.ts'
import type { GatedWrites, PlacementGate } from './fleet.ts'
import { encodeMetadataOperation } from './metadata-operations.ts'
import { PendingWrite, type DraftProgress, type Respond } from './pending-writes.ts'
import { PlannerStatistics } from './planner-statistics.ts'
import { ProvisionalDatabases } from './provisional-databases.ts'
import type { WriteAdmission } from './write-admission.ts'
import { revocationRefusal, transactionLost, unconfirmed, uploadLost } from './write-errors.ts'
import type { WriteOperation } from './write-operation-types.ts'
import { WriteRunner, type WriteRunnerOptions } from './write-runner.ts'
import type { ReadBasis, WriterEpochs } from './writer-epochs.ts'

export interface WriteServiceOptions extends WriteRunnerOptions {
  readonly raft: RawNode
  readonly published: PublishedIndex
  readonly epochs: WriterEpochs
  readonly admission: WriteAdmission
  readonly gate: PlacementGate
  readonly clock: Clock
  /** Returns an error while this node must accept no writes, even as the leader. */
  readonly writeRefusal: () => QuorumliteError | undefined
}

/**
 * Where a write is: held back by this leader, at the SQL worker with this request id, or in the
 * log.
 */
export type WriteProgress = 'held' | number | 'proposed'

/**
 * Accepts writes on the leader, and decides when each of them runs, so that it runs once.
 * `WriteRunner` runs them, and `PendingWrites` responds. Writes that arrive before the leader
 * has applied the entries of its predecessors are held back.
 */
export class WriteService {
  /**
   * The interactive transactions that hold or wait for a write lock: the name of the database, by the
   * id of the transaction. A change of the leader rolls them back.
   */
  readonly openTransactions: Map<number, string> = new Map()
  readonly provisional: ProvisionalDatabases
  readonly #options: WriteServiceOptions
  readonly #runner: WriteRunner
  /**
   * The writes that are held back until this leader can run them, in the order of their arrival.
   */
  readonly #held = new Set<PendingWrite>()
  readonly #gated: GatedWrites = {
    openTransactions: this.openTransactions,
    held: this.#held,
    run: (write) => this.#runner.run(write),
    releaseHeld: () => {
      if (this.isOpen) this.#releaseHeld()
    },
  }
  #isDraining = false
  #refusesTransactions = false
  /** Defined while this node runs writes. */
  #feedExpiry: FeedExpiry | undefined
  #plannerStatistics: PlannerStatistics | undefined
  #internalWrites = 0
  #allowsOnlineWrites = false

  constructor(options: WriteServiceOptions) {
    this.#options = options
    this.#runner = new WriteRunner(options, this.#retry)
    this.provisional = new ProvisionalDatabases(options)
  }

  /**
   * Whether new writes run at once: this node's term has begun, and no transfer holds them back.
   */
  get isOpen(): boolean {
    return this.term > 0 && !this.#isDraining
  }

  /** The error with which this node refuses all writes of clients; undefined if it accepts them. */
  get refusal(): QuorumliteError | undefined {
    return this.#options.writeRefusal()
  }

  /** The term in which this node runs writes; 0 while it does not. */
  get term(): number {
    return this.#options.epochs.term
  }

  /** The present value of the log clock. It is valid while this node runs writes. */
  get logClockMs(): number {
    return this.#options.commits.logClockMs
  }

  get pendingBytes(): number {
    return this.#options.pending.bytes
  }

  get pendingCount(): number {
    return this.#options.pending.size
  }

  /**
   * Whether every write that has begun to run is applied, so that a leadership transfer would lose
   * no work now.
   */
  get isDrained(): boolean {
    const { commits, pending } = this.#options
    return commits.isIdle && pending.size === this.#held.size
  }

  /** Whether requests wait for an outcome that only a leader can bring about. */
  get isBusy(): boolean {
    const { commits, pending } = this.#options
    return pending.size > 0 || !commits.isIdle
  }

  /**
   * @throws QuorumliteError NOT_LEADER, NO_LEADER, UNAVAILABLE, SPLIT_BRAIN or DISK_LOW if an interactive
   * transaction cannot begin in this database
   */
  assertCanBegin(name: string): void {
    const { admission, gate } = this.#options
    if (!this.isOpen || this.#refusesTransactions) throw this.#notLeader()
    const refusal = this.refusal ?? gate.beginRefusal(name) ?? admission.diskRefusal('begin', name)
    if (refusal) throw refusal
  }

  /**
   * Runs a request unless it was executed before. Returns whether this very operation will run. It
   * does not if it is refused, if its result is recorded, or if a copy of it is in progress, whose
   * outcome it then waits for.
   * @throws QuorumliteError MALFORMED if coalesced writes cannot be decoded
   */
  submit(request: RequestKey, operation: WriteOperation, given: Respond): boolean {
    const { raft, admission, pending } = this.#options
    const respond = operation.kind === 'execute' ? given : this.#afterCopyTrim(operation, given)
    const write = new PendingWrite(request, operation, [{ respond }])
    if (write.count > 1) return this.#submitCoalesced(write, respond)
    if (pending.respondFromLog(request, respond)) return false
    const refuse = (error: QuorumliteError): false => {
      respond({ kind: 'failure', error })
      return false
    }
    if (this.term === 0 && raft.role !== 'leader') return refuse(this.#notLeader())
    const conflict = pending.conflictRefusal(request)
    if (conflict) return refuse(conflict)
    if (pending.join(request, respond)) {
      if (operation.kind === 'outcome') this.#withdrawIfBlocked(request)
      return false
    }
    // A client can always ask for the outcome of an earlier write.
    const refusal =
      (operation.kind === 'outcome' ? undefined : this.refusal) ??
      this.#sequenceRefusal(request) ??
      admission.capacityRefusal(write)
    if (refusal) return refuse(refusal)
    pending.add(write)
    // COMMIT runs even while other writes are held back for a leadership transfer, because running
    // writes may wait for the write lock that this transaction holds.
    if (this.isOpen || (operation.kind === 'commit' && this.term > 0)) this.#run(write)
    else this.#held.add(write)
    return true
  }

  /** Whether this leader knows that none of these consecutive writes is recorded or in progress. */
  areNew(request: RequestKey, count: number): boolean {
    const { state, pending } = this.#options
    return (
      this.isOpen &&
      state.sessions.areNew(request.session, request.sequenceNumber, count) &&
      pending.areFree(request, count)
    )
  }

  /** Returns where the write with this sequence number is; undefined if it is not in progress. */
  progressOf(request: RequestKey): WriteProgress | undefined {
    const { pending, sql } = this.#options
    const write = pending.find(request)
    if (!write) return undefined
    if (sql.isPending(write.sqlRequestId))
      return write.sqlRequestId + request.sequenceNumber - write.request.sequenceNumber
    return this.#held.has(write) ? 'held' : 'proposed'
  }

  /** Returns the progress of the write's draft; undefined unless one is being replicated. */
  draftOf(request: RequestKey): DraftProgress | undefined {
    return this.#options.pending.find(request)?.draft
  }

  /** Returns how far the write has come in its write thread; undefined if it has none. */
  threadProgressOf(request: RequestKey): LongWriteProgress | undefined {
    const write = this.#options.pending.find(request)
    return write?.count === 1 ? this.#options.sql.progressOf(write.sqlRequestId) : undefined
  }

  tick(): void {
    this.#options.drafts.tick()
    this.provisional.dropAbandoned()
    if (!this.isOpen) return
    this.#allowOnlineWrites()
    this.#options.gate.tick()
    this.#feedExpiry?.tick()
    this.#plannerStatistics?.tick()
    // Unfreezing a database is not a request, so there is no completion to release its held writes.
    this.#releaseHeld()
  }

  /**
   * Fails a write with CANCELLED, unless it is too late to stop its commit. Only the SQL worker
   * knows whether it is, so the write stays pending until the worker has refused it. The log then
   * records it as not executed.
   */
  cancel(request: RequestKey): void {
    const write = this.#options.pending.find(request)
    if (!write) return
    write.cancelled = (write.cancelled ?? new Set()).add(request.sequenceNumber)
    this.interrupt(request)
  }

  /**
   * Stops a write that is running, or whose draft is incomplete. Unless the write was also
   * cancelled, its driver may send it again.
   */
  interrupt(request: RequestKey): void {
    const progress = this.progressOf(request)
    if (typeof progress === 'number') this.#options.sql.interrupt(progress)
  }

  /**
   * Called when this leader has applied an entry of its own term, and so knows all outcomes of its
   * predecessors.
   */
  beginTerm(term: number): void {
    const { state, epochs, commits, sql, published, clock } = this.#options
    assert(this.term === 0, 'a term begins after the previous one ended')
    assert(state.appliedTerm === term, 'an entry of the term is applied')
    epochs.beginTerm(term)
    this.#isDraining = false
    commits.startTerm()
    for (const { id, sequence } of state.databases.all()) epochs.setSequence(id, sequence)
    sql.send({ kind: 'setLeadership', term, epochs: epochs.all() })
    this.#allowsOnlineWrites = false
    this.#allowOnlineWrites()
    this.#feedExpiry = new FeedExpiry({
      state,
      sql,
      published,
      clock,
      openTransactions: this.openTransactions,
      trim: (request) => this.#trimFeed(request, term),
    })
    this.#plannerStatistics = new PlannerStatistics({
      state,
      sql,
      published,
      clock,
      store: (database, statistics) => this.#writeInternally(database, { statistics }, term),
    })
    this.#releaseHeld()
  }

  /**
   * Called when the leadership is lost. Aborts the speculative commits and fails the pending
   * writes, which clients send again to the next leader.
   */
  endTerm(): void {
    const { epochs, commits, sql, pending } = this.#options
    this.#isDraining = false
    this.#held.clear()
    this.#feedExpiry = this.#plannerStatistics = undefined
    commits.endTerm()
    if (this.term > 0) {
      epochs.endTerm()
      sql.send({ kind: 'setLeadership', term: 0, epochs: epochs.all() })
    }
    pending.failAll(this.#notLeader())
  }

  /**
   * Refuses new transactions until `reopenQueues`, before a leadership transfer. The driver repeats
   * a refused BEGIN.
   */
  refuseTransactions(): void {
    this.#refusesTransactions = true
  }

  /** Holds new writes back, before a leadership transfer. Running writes continue. */
  closeQueues(): void {
    this.#isDraining = true
  }

  /** Accepts transactions and writes again, after a leadership transfer has ended. */
  reopenQueues(): void {
    this.#refusesTransactions = false
    if (!this.#isDraining) return
    this.#isDraining = false
    if (this.term > 0) this.#releaseHeld()
  }

  /**
   * Proposes an entry that answers no request. Resolves with its index when this node has applied
   * or published it, as `until` says.
   */
  proposeInternal(
    body: EntryPayload['body'],
    until: 'applied' | 'published' = 'published',
  ): Promise<number> {
    const { commits, published } = this.#options
    if (!this.isOpen) return Promise.reject(this.#notLeader())
    return new Promise((resolve, reject) => {
      const onLost = (): void => reject(this.#notLeader())
      const timeout = { deadlineMs: Infinity, expire: onLost }
      commits.proposeInternal(body, {
        onApplied: ({ index }) => {
          if (until === 'applied') resolve(index)
          else published.whenPublished(index, () => resolve(index), timeout)
        },
        onLost,
      })
    })
  }

  /**
   * Confirms what a transaction has read. It appends an entry that changes nothing, which shows
   * that this node still leads, and resolves with its log index.
   *
   * @throws QuorumliteError TRANSACTION_LOST if the term of `basis` has ended
   */
  confirm(basis: ReadBasis): Promise<number> {
    const { commits, epochs } = this.#options
    return new Promise((resolve, reject) => {
      const onLost = (): void => reject(unconfirmed())
      if (basis.term !== epochs.term) return onLost()
      const value = { sessions: [], lowWatermarks: [] }
      commits.proposeInternal(
        { kind: 'keepSessions', value },
        {
          orderingKey: basis.database,
          onApplied: ({ index }) => (basis.term === epochs.term ? resolve(index) : onLost()),
          onLost,
        },
      )
    })
  }

  /** Creates a database without a client's request. An existing one of this name stays as it is. */
  async createInternally(name: string, provisional = false): Promise<void> {
    const request = { session: 0, sequenceNumber: 0, lowWatermark: 0 }
    const operation = { kind: 'createDatabase', name, ifNotExists: true, provisional } as const
    await this.proposeInternal(encodeMetadataOperation(operation, request, this.#options.blank))
  }

  /** Delays the response to an operation that creates a copy, until the copy's feed is empty. */
  #afterCopyTrim(operation: WriteOperation, respond: Respond): Respond {
    const { state } = this.#options
    const findTrim = planCopyTrim(operation, state.databases)
    if (!findTrim) return respond
    return (outcome) => {
      const trim = outcome.kind === 'recorded' && findTrim(outcome.index)
      if (!trim) return respond(outcome)
      const { term, isOpen } = this
      void this.#trimFeed(trim, term).then(() =>
        // The driver repeats the request, and the next leader then empties the feed.
        isOpen && this.term === term
          ? respond(outcome)
          : respond({ kind: 'failure', error: this.#notLeader() }),
      )
    }
  }

  async #trimFeed(value: TrimChangesRequest, term: number): Promise<void> {
    await this.#writeInternally(value.database, { capture: { kind: 'trimChanges', value } }, term)
  }

  /**
   * Runs a write without a client's request, and resolves with its error, if any. Session 0 makes the
   * log record no result.
   */
  #writeInternally(
    database: string,
    work: Pick<Extract<WriteOperation, { kind: 'execute' }>, 'capture' | 'statistics'>,
    term: number,
  ): Promise<QuorumliteError | undefined> {
    const { admission, pending } = this.#options
    if (!this.isOpen || this.term !== term || this.refusal || admission.diskRefusal('execute'))
      return Promise.resolve(new QuorumliteError('UNAVAILABLE', 'the node accepts no writes now'))
    return new Promise((resolve) => {
      const request = { session: 0, sequenceNumber: ++this.#internalWrites, lowWatermark: 0 }
      const writes = { database, count: 1, statements: new Uint8Array(0) }
      // A committed write finds no session in which to look up its result.
      const respond: Respond = (it) =>
        resolve(it.kind === 'failure' && it.error.code !== 'SESSION_EXPIRED' ? it.error : undefined)
      const write = new PendingWrite(request, { kind: 'execute', writes, ...work }, [{ respond }])
      pending.add(write)
      this.#run(write)
    })
  }

  /**
   * Runs coalesced writes as one request if each of them could run now; otherwise submits them one
   * by one.
   */
  #submitCoalesced(write: PendingWrite, respond: Respond): boolean {
    const { request, operation } = write
    assert(operation.kind === 'execute', 'only statements are coalesced')
    const { admission, gate } = this.#options
    const mayRun = this.isOpen && !this.refusal && !gate.holds(operation)
    if (mayRun && admission.admitsCoalesced(write)) {
      this.#options.pending.add(write)
      this.#run(write)
      return true
    }
    for (const [position, writes] of splitWrites(operation.writes).entries()) {
      const single = keyAt(request, position)
      this.submit(single, { ...operation, writes }, (outcome) => respond(outcome, position))
    }
    return true
  }

  /**
   * Withdraws a write whose client has stopped waiting and asks for the outcome. The write, or the
   * transaction that it waits for, could otherwise take minutes.
   */
  #withdrawIfBlocked(request: RequestKey): void {
    const blocked = this.progressOf(request)
    if (typeof blocked === 'number') this.#options.sql.send({ kind: 'withdrawBlocked', blocked })
    const write = this.#options.pending.find(request)
    // While this leader is open, only the move of its database holds a write back.
    if (write && this.isOpen && this.#held.delete(write))
      this.#options.commits.reject(
        write,
        new QuorumliteError(
          'NOT_EXECUTED',
          'the write was not executed because its database is moving to another cluster',
        ),
      )
  }

  #allowOnlineWrites(): void {
    const { state, sql } = this.#options
    if (this.#allowsOnlineWrites || state.clusterVersion < ONLINE_DRAFTS_VERSION) return
    this.#allowsOnlineWrites = true
    sql.send({ kind: 'allowOnlineWrites' })
  }

  #releaseHeld(): void {
    const held = [...this.#held]
    this.#held.clear()
    for (const write of held) this.#runUnlessRecorded(write)
  }

  /**
   * Runs a write that was held back or aborted, after checking it again: an earlier leader may have
   * executed the request, or the session may have ended.
   */
  #runUnlessRecorded(write: PendingWrite): void {
    const { state, pending } = this.#options
    const { session, sequenceNumber } = write.request
    const refusal = this.#sequenceRefusal(write.request) ?? revocationRefusal(write.operation)
    if (state.sessions.lookup(session, sequenceNumber).kind === 'completed') pending.complete(write)
    else if (refusal) pending.fail(write, refusal)
    else this.#run(write)
  }

  #run(write: PendingWrite): void {
    const { operation } = write
    const { gate, onFailure } = this.#options
    if (gate.holds(operation)) return void this.#held.add(write)
    if (operation.kind === 'changeFleet')
      return void gate.runChange(write, operation.change, this.#gated).catch(onFailure)
    if (operation.kind === 'execute' && operation.capture?.kind === 'configureChanges')
      write.waiters.push({ respond: () => this.#feedExpiry?.onConfigured(write.database) })
    this.#runner.run(write)
  }

  readonly #retry = (write: PendingWrite): void => {
    const { pending } = this.#options
    if (write.count > 1) return pending.split(write).forEach(this.#retry)
    if (write.operation.kind === 'commit') return pending.fail(write, transactionLost())
    if ('upload' in write.operation) return pending.fail(write, uploadLost())
    if (this.isOpen) this.#runUnlessRecorded(write)
    else this.#held.add(write)
  }

  #sequenceRefusal(request: RequestKey): QuorumliteError | undefined {
    // Before its term begins, the leader may not have applied the entry that opened the session.
    return this.term === 0 ? undefined : this.#options.admission.sequenceRefusal(request)
  }

  #notLeader(): QuorumliteError {
    return notLeader(this.#options.raft, this.#options.state)
  }
}
