import type { TransactionTime } from '@quorumlite/sql'
import {
  CONCURRENT_TRANSACTIONS_MAX,
  ENCODED_LOGS_BYTES_MAX,
  QuorumliteError,
  failureToError,
  RESULT_PART_BYTES,
  STEPS_PER_TRANSACTION_MAX,
  TRANSACTIONS_PER_STREAM_MAX,
  limitExceeded,
  writeWithAttachments,
  type BeginRequest,
  type ClientRequest,
  type CommitRequest,
  type Failure,
  errorToFailure,
  type ReplayAheadRequest,
  type RollbackRequest,
  type StepRequest,
  PRODUCT_VERSION,
  RESERVED_KEYS_VERSION,
} from '@quorumlite/wire'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import { assertFormed, LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import type { WriteOperation } from '../replica/writes/write-operation-types.ts'
import { unconfirmed } from '../replica/writes/write-errors.ts'
import type { ReadBasis } from '../replica/writes/writer-epochs.ts'
import { hasRole, type Login } from './access/login-identity.ts'
import { restrictionOf, restrictStatement } from './access/restrict-statements.ts'
import { peekLogs, peekStatement, sqlOfStep } from './activity-sql.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { Uploads } from './quotas/uploads.ts'
import { checkRequestKey, requireAttached, requireDatabase } from './request-validation.ts'
import type { Responder, ResponseBody, ResponseStream } from './responder.ts'
import type { TransactionRegistry } from './transaction-registry.ts'
import { grantTime } from './transaction-time-limits.ts'
import { respondWith } from './write-handler.ts'

type Body = Extract<ClientRequest['body'], { kind: 'begin' | 'step' | 'commit' | 'rollback' }>

/** `CascadeGuard.markStatement` for the login of the stream. */
type MarkStatement = (database: string, statement: Uint8Array) => Uint8Array

export interface OpenTransaction {
  readonly database: number
  readonly name: string
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** What has to precede its SQL. Table grants that are added later do not apply to it. */
  readonly restriction: string
  /**
   * The term in which the transaction began. A rollback uses it to confirm that what the transaction
   * has read was current. Undefined if the transaction is read-only.
   */
  readonly basis: ReadBasis | undefined
  /** Whether the transaction is concurrent, and has not taken the write lock. */
  isUnlocked: boolean
  /** Fails the BEGIN and rolls the transaction back. Set only until BEGIN is answered. */
  refuseBegin?: ((error: QuorumliteError) => void) | undefined
  readonly startedMs: number
  /** The request id of its BEGIN at the SQL worker; 0 when that is answered. */
  beginning: number
  /** The statements of the transaction that are not answered yet. */
  readonly steps: Set<Responder>
  lastStep: Responder | undefined
  /** Whether its driver may run it again on the next leader. */
  readonly keepsLog: boolean
  /** How often the client has committed and kept the write lock, which it was granted. */
  grantCommits: number
  /** The size of the logs that it has sent ahead of its next commit. */
  aheadBytes: number
  /** Whether the client may commit statement logs, in which it chooses timestamps and random values. */
  readonly mayCommitLogs: boolean
  /** When it acquired the write lock. Set only if a page cache would shorten the transaction. */
  uncachedSinceMs: number | undefined
  readonly isLong: boolean
  /** Since when it has held the write lock without a request. Unset if it is long. */
  idleSinceMs: number | undefined
}

/**
 * For each stream, the errors of at most this many ended transactions are kept until the client
 * asks for them.
 */
const ENDED_MAX = 256

/**
 * Keep-alives that arrive within this time of the last one are ignored, so that a flood does not
 * reach the SQL worker.
 */
const KEEP_ALIVE_GAP_MS = 100
/**
 * A BEGIN that waits behind another transaction is refused up to this long before its timeout, so
 * that the client receives the reason before it gives up.
 */
const REFUSAL_LEAD_MS = 250

/**
 * Handles the interactive transactions of one client stream. They are rolled back when the stream
 * closes. Other streams cannot use them, because each node counts the ids from 1: an id that a
 * client got from an earlier leader may belong to another client here.
 */
export class TransactionHandler {
  readonly #replica: Replica
  readonly #registry: TransactionRegistry
  readonly #uploads: Uploads
  readonly #quotas: ClientQuotas
  readonly #stream: ResponseStream
  readonly #login: Login
  readonly #metrics: RequestMetrics | undefined
  readonly #mark: MarkStatement
  readonly #open = new Map<number, OpenTransaction>()
  /**
   * The transactions that have ended without their client asking for it, each with the error that
   * the next request about it gets.
   */
  readonly #ended = new Map<number, { error: QuorumliteError; basis: ReadBasis | undefined }>()
  #closed = false
  #keptAliveAtMs = -Infinity

  constructor(
    replica: Replica,
    registry: TransactionRegistry,
    uploads: Uploads,
    quotas: ClientQuotas,
    stream: ResponseStream,
    login: Login,
    metrics: RequestMetrics | undefined,
    mark: MarkStatement,
  ) {
    this.#mark = mark
    this.#metrics = metrics
    this.#replica = replica
    this.#registry = registry
    this.#uploads = uploads
    this.#quotas = quotas
    this.#stream = stream
    this.#login = login
  }

  handle(body: Body, timeoutMs: number, responder: Responder): void {
    switch (body.kind) {
      case 'begin':
        return this.#begin(body.value, timeoutMs, responder)
      case 'step':
        return this.#step(body.value, responder)
      case 'commit':
        return this.#commit(body.value, responder)
      case 'rollback':
        return this.#rollback(body.value, responder)
    }
  }

  replayAhead(request: ReplayAheadRequest): void {
    const { transaction, predecessors, logs, offset } = request
    const open = this.#open.get(transaction)
    if (!open?.mayCommitLogs || open.restriction || open.readOnly || this.#login.hasEnded) return
    const isNext = predecessors === open.grantCommits && offset === open.aheadBytes
    if (!isNext || logs.length === 0 || offset + logs.length > ENCODED_LOGS_BYTES_MAX) return
    open.aheadBytes += logs.length
    // The logs are copied, because they are a view of a buffer of any size.
    const copy = new Uint8Array(logs)
    this.#replica.sql.send({ kind: 'replayAhead', transaction, predecessors, logs: copy, offset })
  }

  get isBusy(): boolean {
    return this.#open.size > 0
  }

  /**
   * Called while the SQL worker does not answer. It refuses each BEGIN that is still waiting, so
   * that the transaction can move to another node. The exception is a transaction that has sent a
   * statement: that statement may be the cause, and the driver would send it again.
   */
  onBlocked(error: QuorumliteError): void {
    for (const { refuseBegin, steps } of this.#open.values())
      if (steps.size === 0) refuseBegin?.(error)
  }

  /** The open transactions by id, including those that still wait for the write lock. */
  get open(): ReadonlyMap<number, Readonly<OpenTransaction>> {
    return this.#open
  }

  /**
   * Interrupts the statements of a transaction, and rolls it back. They and all later ones fail
   * with `error`.
   */
  interrupt(transaction: number, error: QuorumliteError): void {
    const open = this.#open.get(transaction)
    if (!open) return
    for (const { stepId } of open.steps) this.#replica.sql.interrupt(stepId)
    if (open.refuseBegin) return open.refuseBegin(error)
    this.#announceEnd(transaction, error)
    this.abandon(transaction)
    this.#onEnded(transaction, error, open.basis)
  }

  /** Whether a statement of this transaction has to get the write lock first. */
  waitsForWriteLock(transaction: number): boolean {
    const open = this.#open.get(transaction)
    return open !== undefined && !open.readOnly && (open.isUnlocked || open.beginning > 0)
  }

  /** Whether this transaction keeps the write lock, and no statement runs in it. */
  isIdleWriter(transaction: number): boolean {
    const open = this.#open.get(transaction)
    return open !== undefined && !open.readOnly && !open.isUnlocked && open.steps.size === 0
  }

  /**
   * Tells the SQL worker that the write transactions of this stream are not idle. It is called for
   * each uploaded chunk, which may be part of a transaction's next statement, and for keep-alives.
   */
  touch(isKeepAlive = false): void {
    for (const [transaction, { readOnly }] of this.#open) {
      if (!readOnly) this.#replica.sql.send({ kind: 'touchTransaction', transaction, isKeepAlive })
    }
  }

  /** Records a keep-alive, which shows that the client is still running and can reach this node. */
  keepAlive(): void {
    const nowMs = this.#replica.clock.nowMs()
    if (!this.isBusy || nowMs < this.#keptAliveAtMs + KEEP_ALIVE_GAP_MS) return
    this.#keptAliveAtMs = nowMs
    this.touch(true)
  }

  close(): void {
    this.#closed = true
    for (const transaction of this.#open.keys()) this.abandon(transaction)
  }

  /** Rolls a transaction back without a response, if it is open on this stream. */
  abandon(transaction: number): void {
    if (!this.#open.has(transaction)) return
    this.#forget(transaction)
    this.#replica.sql.ask({ kind: 'rollback', transaction }, () => undefined)
  }

  #begin(request: BeginRequest, timeoutMs: number, responder: Responder): void {
    const { reads, limits } = this.#replica
    const time = grantTime(request, responder.stream, limits)
    const { readOnly, concurrent, long } = request
    const start = (): void => {
      if (!readOnly) this.#assertCanWrite(request)
      this.#start(request, time, timeoutMs, responder)
    }
    const readsSnapshot = readOnly || (concurrent && !long && !this.#keysToReserve(request))
    if (!readsSnapshot) return start()
    if (!readOnly) this.#assertCanWrite(request)
    const fail = (error: unknown): void => responder.fail(error)
    const { distrustsClocks } = request
    const requirement = readOnly ? request : { ...LINEARIZABLE, distrustsClocks }
    reads.wait(requirement, timeoutMs, start, fail, responder.stream.tasks.schedule)
  }

  #assertCanWrite({ attach, database }: BeginRequest): void {
    if (attach?.length) throw writeWithAttachments()
    this.#replica.writes.assertCanBegin(database)
    assertFormed(this.#replica.state)
    if (this.#replica.stalls.blockage) throw this.#replica.stalls.blockage
  }

  /** A leader of an earlier release would not skip the keys after a failover. */
  get #mayReserveKeys(): boolean {
    return this.#replica.state.clusterVersion >= RESERVED_KEYS_VERSION
  }

  #keysToReserve({ reserve, concurrent, readOnly }: BeginRequest): BeginRequest['reserve'] {
    const isAllowed = concurrent && !readOnly && this.#mayReserveKeys && !this.#stream.principal
    return isAllowed && reserve?.length ? reserve : undefined
  }

  #start(
    request: BeginRequest,
    time: TransactionTime,
    timeoutMs: number,
    responder: Responder,
  ): void {
    const { database: name, readOnly, long, snapshot, keepsLog = false, lacksCache } = request
    // The stream may have closed while the transaction waited for its consistency level.
    if (this.#closed) throw new QuorumliteError('CLOSED', 'the stream was closed')
    const { state, sql, reads, writes, nodeId, clock, limits } = this.#replica
    const database = requireDatabase(state, name)
    const attach = requireAttached(state, request.attach)
    const { id: stream, principal } = this.#stream
    const concurrent = Boolean(request.concurrent) && !readOnly && !long
    const reserve = this.#keysToReserve(request)
    // Statements that run on a page cache would bypass the audit trail.
    const allowsCache =
      hasRole(this.#login.principal, 'admin', name) && !this.#login.principal.audit
    const cache = allowsCache ? request.cache : undefined
    const kind = readOnly ? 'query' : concurrent ? 'concurrent' : 'begin'
    if (request.sheddable) this.#quotas.admission.admit(kind, name, timeoutMs, responder)
    if (readOnly) this.#quotas.openReads.acquire(this.#stream, 1, database)
    else this.#admitWriter(database, concurrent)
    const basis = readOnly ? undefined : { term: writes.term, database }
    const transaction = this.#registry.open((error) => this.#onEnded(transaction, error, basis))
    const { startedMs } = responder
    const steps = new Set<Responder>()
    const open: OpenTransaction = {
      database,
      name,
      readOnly,
      concurrent,
      restriction: restrictionOf(
        this.#login.principal,
        readOnly ? 'read' : 'write',
        name,
        request.attach,
      ),
      basis,
      isUnlocked: concurrent,
      startedMs,
      beginning: 0,
      steps,
      lastStep: undefined,
      keepsLog,
      grantCommits: 0,
      aheadBytes: 0,
      mayCommitLogs: !principal || cache !== undefined,
      uncachedSinceMs: undefined,
      isLong: Boolean(long),
      idleSinceMs: undefined,
    }
    if (cache) this.#metrics?.onCacheCounts(cache, !principal)
    this.#open.set(transaction, open)
    if (!readOnly) writes.openTransactions.set(transaction, name)
    let timedOut = false
    open.refuseBegin = (error) => {
      open.refuseBegin = undefined
      timer.cancel()
      this.abandon(transaction)
      responder.fail(error)
    }
    const requestId: number = sql.ask(
      {
        kind: 'begin',
        transaction,
        database,
        readOnly,
        time,
        long,
        concurrent,
        mayReserve: this.#mayReserveKeys,
        reserve,
        attach,
        cache: cache && { checksum: cache.checksum },
        // The index of the snapshot is not checked, so only the node's own process may name one.
        snapshot: responder.isInProcess ? snapshot : undefined,
        stream,
        principal,
      },
      (report) => {
        if (!open.refuseBegin) return
        open.refuseBegin = undefined
        timer.cancel()
        open.beginning = 0
        if (report.kind === 'begun') {
          const position = reads.positionAt(report.index ?? state.appliedIndex)
          if (reserve) {
            this.#forget(transaction)
            const { reserved } = report
            return responder.send({
              kind: 'begun',
              value: { transaction: 0, position, nodeId, reserved },
            })
          }
          this.#becomeIdle(open)
          if (lacksCache && !readOnly && !concurrent) open.uncachedSinceMs = clock.nowMs()
          // A client that does not read its responses gets no update, and runs its statements here.
          const isUnread = report.cacheUpdate && this.#quotas.unreadBytes.refusal(this.#stream)
          const grant = readOnly
            ? undefined
            : {
                database,
                sequence: state.databases.get(database)?.sequence ?? 0,
                durationMs: time.durationMs,
                timeMs: clock.wallMs(),
                release: PRODUCT_VERSION,
                cacheUpdate: isUnread ? undefined : report.cacheUpdate,
                freeKeys: open.restriction ? undefined : report.freeKeys,
                allowsCache: Boolean(lacksCache) && allowsCache,
              }
          return responder.send({ kind: 'begun', value: { transaction, position, nodeId, grant } })
        }
        this.#forget(transaction)
        if (timedOut)
          responder.fail(new QuorumliteError('TIMEOUT', 'timed out waiting for the write lock'))
        else if (report.kind === 'refused') responder.fail(toBeginError(report.failure))
      },
    )
    open.beginning = requestId
    // The BEGIN is withdrawn at its timeout, so that a client that has stopped waiting does not get
    // the write lock.
    const waitMs = timeoutMs || limits.requestTimeoutMs
    const leadMs = Math.min(REFUSAL_LEAD_MS, Math.floor(waitMs / 10))
    let timer = clock.setTimer(waitMs - leadMs, () => {
      timer = clock.setTimer(leadMs, () => {
        timedOut = true
        sql.cancel(requestId)
      })
      sql.send({ kind: 'withdrawBlocked', blocked: requestId })
    })
  }

  #admitWriter(database: number, concurrent: boolean): void {
    let count = 0
    for (const open of this.#open.values())
      if (open.database === database && !open.readOnly && open.concurrent === concurrent) count++
    if (count < (concurrent ? CONCURRENT_TRANSACTIONS_MAX : TRANSACTIONS_PER_STREAM_MAX))
      return this.#quotas.transactions.acquire(this.#stream)
    const limit = concurrent ? 'concurrentTransactionsMax' : 'transactionsPerStreamMax'
    const message = `this client already has ${count} open or waiting write transactions on the database`
    throw limitExceeded('TOO_MANY_REQUESTS', limit, message)
  }

  #step({ transaction, statement }: StepRequest, responder: Responder): void {
    if (transaction === 0) {
      const message = 'the statement was not executed because its transaction has not begun'
      throw new QuorumliteError('NOT_EXECUTED', message)
    }
    const open = this.#requireOpen(transaction)
    if (open.steps.size >= STEPS_PER_TRANSACTION_MAX) {
      const message = `the transaction already has ${open.steps.size} statements in flight`
      throw limitExceeded('TOO_MANY_REQUESTS', 'stepsPerTransactionMax', message)
    }
    const sent = 'upload' in statement ? this.#uploads.take(statement.upload, responder) : statement
    const restricted = restrictStatement(open.restriction, sent)
    const encoded = open.readOnly ? restricted : this.#mark(open.name, restricted)
    const command = { kind: 'step' as const, transaction, statement: encoded }
    const isUpload = 'upload' in statement
    const transfer = isUpload && encoded === sent ? [sent.buffer as ArrayBuffer] : undefined
    if (isUpload) responder.uploadedSql = peekStatement(sent)
    responder.stream.attribute(
      responder,
      open.name,
      open.readOnly ? 'reads' : 'writes',
      encoded.length,
    )
    this.#endIdleTime(open, () => peekStatement(sent))
    open.lastStep = responder
    open.steps.add(responder)
    responder.transaction = transaction
    responder.stepId = this.#replica.sql.ask(
      command,
      (report) => {
        open.steps.delete(responder)
        if (report.kind === 'refused') responder.fail(this.#reasonOf(transaction, report.failure))
        if (report.kind === 'stepped') open.isUnlocked = report.isUnlocked ?? false
        this.#becomeIdle(open)
        if (report.kind !== 'stepped') return
        this.#sendStepResult(transaction, open.readOnly, report.result, responder)
      },
      transfer,
    )
  }

  #sendStepResult(
    transaction: number,
    readOnly: boolean,
    result: Uint8Array,
    responder: Responder,
  ): void {
    if (result.length <= RESULT_PART_BYTES) return responder.send(toStepResult(result))
    if (readOnly) {
      // Like the rows of a query, a large result is refused if the client has too many unread
      // bytes. The driver then repeats the statement.
      const refusal = this.#quotas.unreadBytes.refusal(this.#stream)
      if (refusal) return responder.fail(refusal)
      return responder.sendResult({ result, toBody: toStepResult })
    }
    const { sql } = this.#replica
    responder.sendResult({
      result,
      toBody: toStepResult,
      // A transaction is not idle while its client reads.
      onProgress: () => sql.send({ kind: 'touchTransaction', transaction, isKeepAlive: false }),
      onSent: () => sql.send({ kind: 'releaseResult', request: responder.stepId }),
    })
  }

  /**
   * Returns the error for a statement that the SQL worker has refused. If the transaction was ended
   * before or during the statement, the recorded reason is used, which the SQL worker does not
   * know.
   */
  #reasonOf(transaction: number, failure: Failure): QuorumliteError {
    const ended = this.#ended.get(transaction)?.error
    const isReason = failure.code === 'TRANSACTION_LOST' || ended?.code === 'CANCELLED'
    return ended && isReason ? ended : failureToError(failure)
  }

  #commit({ transaction, request, grant }: CommitRequest, responder: Responder): void {
    const { writes, sql } = this.#replica
    const open = this.#open.get(transaction)
    if (open?.readOnly) return this.#rollback({ transaction }, responder)
    checkRequestKey(request)
    const ended = this.#ended.get(transaction)?.error
    // The transaction was rolled back before its first COMMIT arrived, so no copy of this request
    // can have succeeded.
    if (ended) throw ended
    if (grant && (open?.mayCommitLogs === false || open?.restriction)) {
      const message = 'committing a statement log requires the cluster secret or a page cache'
      throw new QuorumliteError('PERMISSION_DENIED', message)
    }
    if (open && grant && this.#login.principal.audit) {
      const error = new QuorumliteError(
        'TRANSACTION_LOST',
        'auditing was enabled for the principal',
      )
      this.interrupt(transaction, error)
      throw error
    }
    if (open && open.grantCommits !== (grant?.predecessors ?? open.grantCommits)) {
      const error = new QuorumliteError(
        'TRANSACTION_LOST',
        'an earlier commit under the same write lock grant is missing',
      )
      this.interrupt(transaction, error)
      throw error
    }
    // A transaction that is not open on this stream may be committing, or committed. If it is
    // neither, this records that the request was not executed: another copy may still arrive on the
    // stream of the transaction.
    const operation: WriteOperation = open
      ? { kind: 'commit', transaction, database: open.database, grant }
      : { kind: 'outcome' }
    if (open)
      this.#stream.attribute(responder, open.name, grant && 'writes', grant?.logs.length ?? 0)
    if (open && grant) this.#endIdleTime(open, () => peekLogs(grant.logs))
    if (open && grant?.keepsWriteLock) {
      open.grantCommits++
      open.aheadBytes = 0
      this.#becomeIdle(open)
    } else this.#forget(transaction)
    const willRun = writes.submit(request, operation, respondWith(this.#replica, responder))
    // If the commit will not run, the transaction is rolled back. Otherwise it would keep holding
    // the write lock.
    if (!open || willRun) return
    this.#forget(transaction)
    sql.ask({ kind: 'rollback', transaction }, () => undefined)
  }

  #rollback({ transaction, confirms }: RollbackRequest, responder: Responder): void {
    const { sql, writes, reads } = this.#replica
    const open = this.#open.get(transaction)
    const basis = (open ?? this.#ended.get(transaction))?.basis
    const done = (index?: number): void => {
      const position = index === undefined ? undefined : reads.positionAt(index)
      responder.send({ kind: 'done', value: { position } })
    }
    const respond = (): void => {
      if (!confirms) done()
      else if (!basis) responder.fail(unconfirmed())
      else writes.confirm(basis).then(done, (error: unknown) => responder.fail(error))
    }
    this.#ended.delete(transaction)
    if (!open) return respond()
    this.#forget(transaction)
    sql.ask({ kind: 'rollback', transaction }, respond)
  }

  #onEnded(transaction: number, error: QuorumliteError, basis: ReadBasis | undefined): void {
    this.#announceEnd(transaction, error)
    this.#forget(transaction)
    this.#ended.set(transaction, { error, basis })
    if (this.#ended.size <= ENDED_MAX) return
    const [oldest] = this.#ended.keys()
    if (oldest !== undefined) this.#ended.delete(oldest)
  }

  /**
   * Tells a driver at once that a transaction was cancelled or has timed out. If this node failed
   * before the next statement, the driver would otherwise run the transaction on the next leader.
   */
  #announceEnd(transaction: number, error: QuorumliteError): void {
    const isFinal = error.code === 'CANCELLED' || error.code === 'TRANSACTION_TIMEOUT'
    if (!isFinal || !this.#open.get(transaction)?.keepsLog) return
    const value = { transaction, failure: errorToFailure(error) }
    this.#stream.sendUnasked({ kind: 'transactionEnded', value })
  }

  #becomeIdle(open: OpenTransaction): void {
    if (open.readOnly || open.isUnlocked || open.isLong || open.steps.size > 0) return
    open.idleSinceMs = this.#replica.clock.nowMs()
  }

  /** `next` returns the SQL that has just arrived. It is shown if none has come before it. */
  #endIdleTime(open: OpenTransaction, next: () => readonly string[]): void {
    const { idleSinceMs, lastStep, name } = open
    if (idleSinceMs === undefined) return
    open.idleSinceMs = undefined
    const idleMs = this.#replica.clock.nowMs() - idleSinceMs
    this.#metrics?.idleLocks.add(name, idleMs, () => (lastStep ? sqlOfStep(lastStep) : next())[0])
  }

  #requireOpen(transaction: number): OpenTransaction {
    const open = this.#open.get(transaction)
    if (open) return open
    const error = this.#ended.get(transaction)?.error
    throw error ?? new QuorumliteError('TRANSACTION_LOST', `transaction ${transaction} is not open`)
  }

  #forget(transaction: number): void {
    const open = this.#open.get(transaction)
    if (open?.readOnly) this.#quotas.openReads.release(this.#stream, 1, open.database)
    else if (open) this.#quotas.transactions.release(this.#stream)
    if (open) this.#endIdleTime(open, () => [])
    if (open?.uncachedSinceMs !== undefined)
      this.#metrics?.remoteLocks.add(open.name, this.#replica.clock.nowMs() - open.uncachedSinceMs)
    this.#open.delete(transaction)
    this.#replica.writes.openTransactions.delete(transaction)
    this.#registry.close(transaction)
  }
}

function toStepResult(value: Uint8Array): ResponseBody {
  return { kind: 'stepResult', value }
}

function toBeginError(failure: Failure): QuorumliteError {
  if (failure.code !== 'NOT_EXECUTED') return failureToError(failure)
  return new QuorumliteError('TIMEOUT', failure.message)
}
