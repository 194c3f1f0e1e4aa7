import type { TransactionTime } from '@quorumlite/sql'
import {
  CONCURRENT_TRANSACTIONS_MAX,
  QuorumliteError,
  failureToError,
  TRANSACTIONS_PER_STREAM_MAX,
  limitExceeded,
  writeWithAttachments,
  type BeginRequest,
  type Failure,
  PRODUCT_VERSION,
  RESERVED_KEYS_VERSION,
} from '@quorumlite/wire'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import { assertFormed, LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import { hasRole, isAdminOf, type Login } from './access/login-identity.ts'
import { restrictionOf } from './access/restrict-statements.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { requireAttached, requireDatabase } from './request-validation.ts'
import type { Responder, ResponseStream } from './responder.ts'
import { grantTime } from './transaction-time-limits.ts'
import type { OpenTransaction, StreamTransactions } from './stream-transactions.ts'

/**
 * A BEGIN that waits behind another transaction is refused up to this long before its timeout, so
 * that the client receives the reason before it gives up.
 */
const REFUSAL_LEAD_MS = 250

/** Begins the interactive transactions of one client stream. */
export class BeginHandler {
  readonly #replica: Replica
  readonly #transactions: StreamTransactions
  readonly #quotas: ClientQuotas
  readonly #stream: ResponseStream
  readonly #login: Login
  readonly #metrics: RequestMetrics | undefined

  constructor(
    replica: Replica,
    transactions: StreamTransactions,
    quotas: ClientQuotas,
    stream: ResponseStream,
    login: Login,
    metrics: RequestMetrics | undefined,
  ) {
    this.#replica = replica
    this.#transactions = transactions
    this.#quotas = quotas
    this.#stream = stream
    this.#login = login
    this.#metrics = metrics
  }

  handle(request: BeginRequest, timeoutMs: number, responder: Responder): void {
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
    if (this.#transactions.isClosed) throw new QuorumliteError('CLOSED', 'the stream was closed')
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
      reader: {
        principal: this.#login.principal,
        database: name,
        attach: request.attach,
        access: state.access,
      },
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
    const transaction = this.#transactions.add(open)
    let timedOut = false
    open.refuseBegin = (error) => {
      open.refuseBegin = undefined
      timer.cancel()
      this.#transactions.abandon(transaction)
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
        isAdmin: isAdminOf(this.#login.principal, name, request.attach),
      },
      (report) => {
        if (!open.refuseBegin) return
        open.refuseBegin = undefined
        timer.cancel()
        open.beginning = 0
        if (report.kind === 'begun') {
          const position = reads.positionAt(report.index ?? state.appliedIndex)
          if (reserve) {
            this.#transactions.forget(transaction)
            const { number, reserved } = report.reservation!
            const reservation = { database, number }
            return responder.send({
              kind: 'begun',
              value: { transaction: 0, position, nodeId, reserved, reservation },
            })
          }
          this.#transactions.becomeIdle(open)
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
        this.#transactions.forget(transaction)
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
    for (const open of this.#transactions.open.values())
      if (open.database === database && !open.readOnly && open.concurrent === concurrent) count++
    if (count < (concurrent ? CONCURRENT_TRANSACTIONS_MAX : TRANSACTIONS_PER_STREAM_MAX))
      return this.#quotas.transactions.acquire(this.#stream)
    const limit = concurrent ? 'concurrentTransactionsMax' : 'transactionsPerStreamMax'
    const message = `this client already has ${count} open or waiting write transactions on the database`
    throw limitExceeded('TOO_MANY_REQUESTS', limit, message)
  }
}

function toBeginError(failure: Failure): QuorumliteError {
  if (failure.code !== 'NOT_EXECUTED') return failureToError(failure)
  return new QuorumliteError('TIMEOUT', failure.message)
}
