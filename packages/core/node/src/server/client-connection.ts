import type { Channel } from '@quorumlite/transport'
import {
  QuorumliteError,
  decodeClientRequest,
  limitExceeded,
  type ClientRequest,
  type NodeStatus,
} from '@quorumlite/wire'
import type { ArchiveMonitor } from '../monitoring/archive-monitor.ts'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import type { Usage } from '../monitoring/principal-usage.ts'
import type { ConfirmedAddresses } from '../replica/raft/confirmed-addresses.ts'
import type { Replica } from '../replica/replica.ts'
import type { TokenClock } from './access/token-clock.ts'
import type { AuditLog } from './access/audit-log.ts'
import { SECRET_HOLDER, type Login } from './access/login-identity.ts'
import type { StatementEvents } from './access/statement-events.ts'
import type { ActiveClient, ActivityHandler } from './activity-handler.ts'
import { handleAdminRequest } from './admin-handler.ts'
import type { CascadeGuard } from './cascade-guard.ts'
import { ClientActivity, type ClientTask } from './client-activity.ts'
import type { ClientScheduler } from './client-scheduler.ts'
import type { DatabaseLoad, FleetHandler } from './fleet/index.ts'
import { handlePurgeRequest, isPurgeComplete } from './purge-handler.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { Uploads } from './quotas/uploads.ts'
import { ReadHandler } from './read-handler.ts'
import { BEGINS_WORK, RequestGate } from './request-gate.ts'
import { requestCountOf } from './request-validation.ts'
import { DONE, type Responder, ResponseStream } from './responder.ts'
import { StatementAudit } from './statement-audit.ts'
import { handleStatisticsRequest } from './statistics-handler.ts'
import { StreamTransactions } from './stream-transactions.ts'
import { TransactionHandler } from './transaction-handler.ts'
import type { TransactionRegistry } from './transaction-registry.ts'
import { WriteHandler } from './write-handler.ts'

/**
 * The maximum number of unanswered requests for metrics or statistics on one stream. Such a request is tiny, but
 * its response is large.
 */
const METRICS_PER_STREAM_MAX = 4

export interface ClientConnectionOptions {
  /** The id of the client stream, which is unique on this node. */
  readonly id: number
  readonly channel: Channel
  readonly login: Login
  readonly audit: AuditLog
  readonly statementEvents: StatementEvents
  readonly replica: Replica
  readonly confirmed: ConfirmedAddresses
  readonly transactions: TransactionRegistry
  readonly quotas: ClientQuotas
  readonly scheduler: ClientScheduler
  readonly metrics: RequestMetrics | undefined
  readonly usage: Usage | undefined
  readonly load: DatabaseLoad
  readonly activity: ActivityHandler
  readonly archive: ArchiveMonitor
  readonly cascades: CascadeGuard
  readonly fleet: FleetHandler
  readonly tokenClock: TokenClock
  /** Whether the client is in the process of this node. */
  readonly isInProcess: boolean
}

/**
 * A client stream after the handshake: decodes requests, and dispatches those that pass its
 * {@link RequestGate} to handlers.
 */
export class ClientConnection implements ActiveClient {
  readonly startedMs: number
  /** Resolves when the stream is closed, and its requests have ended. */
  readonly ended: Promise<void>
  readonly #channel: Channel
  readonly #login: Login
  readonly #audit: AuditLog
  readonly #gate: RequestGate
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #metrics: RequestMetrics | undefined
  readonly #responses: ResponseStream
  readonly #uploads: Uploads
  readonly #writes: WriteHandler
  readonly #reads: ReadHandler
  readonly #streamTransactions: StreamTransactions
  readonly #transactions: TransactionHandler
  readonly #activityHandler: ActivityHandler
  readonly #activity: ClientActivity
  readonly #archive: ArchiveMonitor
  readonly #cascades: CascadeGuard
  #isCancelled = false
  #metricsInFlight = 0
  #refusesWrites = false
  #refusesReads = false
  #followsMembers = false
  #followsPurges = false

  constructor({
    id,
    channel,
    login,
    audit,
    statementEvents,
    replica,
    confirmed,
    transactions,
    quotas,
    scheduler,
    metrics,
    usage,
    load,
    activity,
    archive,
    cascades,
    fleet,
    tokenClock,
    isInProcess,
  }: ClientConnectionOptions) {
    this.startedMs = replica.clock.nowMs()
    this.#activityHandler = activity
    this.#archive = archive
    this.#cascades = cascades
    this.#channel = channel
    this.#login = login
    this.#audit = audit
    this.#replica = replica
    this.#quotas = quotas
    this.#metrics = metrics
    const statementAudit = new StatementAudit({
      replica,
      login,
      events: statementEvents,
      log: audit,
      peekUpload: (upload) => this.#uploads.peek(upload),
      findTransaction: (transaction) => this.#streamTransactions.open.get(transaction),
    })
    this.#responses = new ResponseStream({
      observer: statementAudit,
      confirmed,
      id,
      channel,
      login,
      isInProcess,
      clock: replica.clock,
      scheduler,
      metrics,
      usage,
      load,
      findDatabase: (name) => replica.state.databases.find(name),
      requests: quotas.requests,
      unreadBytes: quotas.unreadBytes,
      unreadTimeoutMs: replica.limits.unreadTimeoutMs,
    })
    this.#uploads = new Uploads(
      this.#responses,
      quotas.uploads,
      quotas.files,
      replica.limits,
      replica.clock,
    )
    this.#writes = new WriteHandler(replica, this.#uploads, quotas, login, tokenClock, cascades)
    this.#reads = new ReadHandler(replica, quotas, login, fleet)
    this.#streamTransactions = new StreamTransactions(
      replica,
      transactions,
      quotas,
      this.#responses,
      metrics,
    )
    this.#transactions = new TransactionHandler(
      replica,
      this.#streamTransactions,
      this.#uploads,
      quotas,
      this.#responses,
      this.#login,
      metrics,
      (database, statement) => cascades.markStatement(login, database, statement),
    )
    this.#gate = new RequestGate({
      login,
      audit,
      statementAudit,
      replica,
      quotas,
      responses: this.#responses,
      streamTransactions: this.#streamTransactions,
      transactions: this.#transactions,
      dispatch: (request, responder) => this.#dispatch(request, responder),
    })
    channel.onFrame((frame) => {
      this.#responses.tasks.schedule(() => this.#onFrame(frame), frame.length)
    })
    this.#activity = new ClientActivity(
      replica,
      this.#responses,
      this.#reads,
      this.#streamTransactions,
    )
    this.ended = channel.closed.then(() => {
      this.#onClosed()
      return this.#responses.whenIdle()
    })
    login.whenRevoked?.(() => this.#activity.stopAll(), this.ended)
  }

  get login(): Login {
    return this.#login
  }

  get responses(): ResponseStream {
    return this.#responses
  }

  tasks(): ClientTask[] {
    return this.#activity.tasks()
  }

  /**
   * Closes the stream when its requests are answered, or after `waitMs`. If the driver did not get
   * the responses, it would send the cancelled requests again.
   */
  disconnect(waitMs: number): void {
    this.#isCancelled = true
    const close = (): void => void this.#channel.close()
    const timer = this.#replica.clock.setTimer(waitMs, close)
    void this.#responses.whenIdle().then(() => {
      timer.cancel()
      close()
    })
  }

  get isReading(): boolean {
    return this.#reads.isBusy || this.#responses.isSendingParts
  }

  /** Sends the status, which has the current members, if the client has asked for that. */
  announceMembers(status: () => NodeStatus): void {
    // A spare does not know whether a token is still valid.
    const isRefused =
      this.#login.principal !== SECRET_HOLDER && this.#replica.membership.spare.isActive
    if (this.#followsMembers && !isRefused && !this.#login.hasEnded)
      this.#responses.sendUnasked({ kind: 'status', value: status() })
  }

  /** Tells the client to empty its page cache, if it has asked for that. */
  announcePurge(): void {
    if (this.#followsPurges) this.#responses.sendUnasked({ kind: 'purgeNotice', value: true })
  }

  refuseNewWork(): void {
    this.#refusesWrites = true
    this.#refusesReads = true
  }

  refuseNewWrites(): void {
    this.#refusesWrites = true
  }

  /**
   * Called while the SQL worker does not answer. If the node is stalled and transactions are open,
   * the stream is closed, which releases everything that they hold.
   */
  onBlocked(error: QuorumliteError): void {
    this.#reads.onBlocked(error)
    this.#transactions.onBlocked(error)
    if (error.code === 'NODE_STALLED' && this.#transactions.isBusy) this.close(error)
  }

  flush(): Promise<void> {
    return this.#channel.close()
  }

  /** Aborts the stream, because the node is stopping or has failed. */
  close(reason: Error): void {
    this.#channel.abort(reason)
  }

  #onFrame(frame: Uint8Array): void {
    if (this.#responses.isClosed) return
    let request: ClientRequest
    let responder: Responder
    try {
      request = decodeClientRequest(frame)
      // These two have no response, so they need no responder.
      if (request.body.kind === 'replayAhead')
        return this.#transactions.replayAhead(request.body.value)
      if (request.body.kind === 'grantCredit') return this.#reads.grantCredit(request.body.value)
      responder = this.#responses.open(request.id, requestCountOf(request), request.body)
    } catch (cause) {
      // After a malformed frame, the rest of the stream cannot be trusted.
      return this.#channel.abort(cause as Error)
    }
    this.#noteForwarded(request)
    responder.forwardedFor = request.forwardedFor
    if (request.body.kind === 'status') {
      this.#transactions.keepAlive()
      this.#followsMembers ||= request.body.value.followsMembers === true
      this.#followsPurges ||= request.body.value.followsPurges === true
    }
    this.#metrics?.onRequest(request.body, responder)
    this.#gate.admit(request, frame.length, responder)
    this.#replica.wake()
  }

  /**
   * Records when, and for which HTTP client, a gateway has used its token. The status probes of the
   * gateway's driver do not count as a use. All other requests do, with or without a forwarded
   * address.
   */
  #noteForwarded({ forwardedFor, body }: ClientRequest): void {
    const { forwarded } = this.#login
    if (!forwarded || (!forwardedFor && body.kind === 'status')) return
    forwarded.atMs = this.#replica.clock.wallMs()
    if (forwardedFor) forwarded.address = forwardedFor
  }

  #dispatch(request: ClientRequest, responder: Responder): void {
    const { id, timeoutMs, body } = request
    const { outOfService } = this.#replica
    if (outOfService && !NEEDS_NO_PAGES.has(body.kind)) throw outOfService
    if (this.#isCancelled && BEGINS_WORK.has(body.kind))
      throw new QuorumliteError('UNAVAILABLE', 'the client connection was canceled and is closing')
    if (this.#refusesWrites && this.#isRefusedAtStop(body))
      throw new QuorumliteError('UNAVAILABLE', 'the node is shutting down')
    switch (body.kind) {
      case 'openSession':
      case 'keepSessions':
      case 'closeSession':
      case 'claimRequest':
      case 'write':
      case 'outcome':
        return this.#writes.handle(body, timeoutMs, responder)
      case 'importChunk':
        this.#transactions.touch()
        return this.#writes.handle(body, timeoutMs, responder)
      case 'query':
      case 'export':
      case 'fetchPages':
      case 'pages':
      case 'commits':
      case 'waitFor':
      case 'listDatabases':
      case 'listAccess':
      case 'locate':
      case 'exportAccess':
        return this.#reads.handle(id, body, timeoutMs, responder)
      case 'begin':
      case 'step':
      case 'commit':
      case 'rollback':
        return this.#transactions.handle(body, timeoutMs, responder)
      case 'checkTerm':
        return responder.send({ kind: 'term', value: this.#replica.reads.reportTerm() })
      case 'cancel':
        this.#reads.cancel(body.value.requestId)
        return responder.send(DONE)
      case 'reportArchive':
        this.#archive.receive(body.value)
        return responder.send(DONE)
      case 'reportForeignKeys':
        return void this.#cascades.receive(this.#login, body.value).then(
          () => responder.send(DONE),
          (cause: unknown) => responder.fail(cause),
        )
      case 'metrics':
        return this.#sendMetrics(responder)
      case 'statements':
      case 'explainStatements':
      case 'resetStatements':
        this.#admitReport(responder)
        return void handleStatisticsRequest(this.#replica, this.#login.principal, body).then(
          (toResponse) => responder.scheduleSend(toResponse),
          (cause: unknown) => responder.fail(cause),
        )
      case 'activity':
      case 'cancelActivity':
      case 'tokenUses':
        return this.#activityHandler.handle(this.#login.principal, body, responder)
      case 'beginPurge':
      case 'purge':
      case 'purgeNode':
        return void handlePurgeRequest(this.#replica, this.#quotas.files, body).then(
          (response) => {
            if (body.kind === 'purge' && isPurgeComplete(response))
              this.#audit.recordRequest(this.#login, request, response)
            responder.send(response)
          },
          (cause: unknown) => responder.fail(cause),
        )
      case 'status':
      case 'join':
      case 'changeRole':
      case 'setPolicy':
      case 'removeNode':
      case 'transferLeadership':
      case 'handOverVotes':
        return handleAdminRequest(
          this.#replica,
          this.#quotas,
          (isBrief) => ({
            ...this.#archive.status,
            ...(!isBrief && this.#metrics?.slowPaths.status),
            ...(!isBrief && this.#metrics?.remoteLocks.status),
            ...(!isBrief && this.#metrics?.idleLocks.status),
            ...(!isBrief && this.#activityHandler.blockedWrites(this.#login.principal)),
          }),
          this.#login,
          body,
          responder,
        )
    }
  }

  #admitReport(responder: Responder): void {
    if (this.#metricsInFlight >= METRICS_PER_STREAM_MAX) {
      const message = `${METRICS_PER_STREAM_MAX} metrics requests are already in flight on this stream`
      throw limitExceeded('TOO_MANY_REQUESTS', 'metricsPerStreamMax', message)
    }
    this.#metricsInFlight++
    responder.whenAnswered(() => this.#metricsInFlight--)
  }

  #sendMetrics(responder: Responder): void {
    this.#admitReport(responder)
    const { memory, currentMetrics } = this.#replica
    memory.refresh(() =>
      responder.scheduleSend(() => ({ kind: 'metrics', value: currentMetrics() })),
    )
  }

  /**
   * Whether a node that is stopping has to refuse this request. Writes count only on the leader: a
   * follower answers them with the address of the leader, which is more useful than a refusal.
   */
  #isRefusedAtStop({ kind, value }: ClientRequest['body']): boolean {
    if (kind === 'write' || (kind === 'begin' && !value.readOnly))
      return this.#replica.writes.isOpen
    return this.#refusesReads && ['begin', 'query', 'export', 'pages', 'commits'].includes(kind)
  }

  #onClosed(): void {
    this.#reads.close()
    this.#streamTransactions.close()
    this.#uploads.close()
    const { id: stream, requestsInFlight } = this.#responses
    if (this.#login.hasEnded && requestsInFlight > 0)
      this.#replica.sql.send({ kind: 'withdrawStream', stream })
  }
}

/** Requests that a node answers also while its pages are repaired. */
const NEEDS_NO_PAGES: ReadonlySet<ClientRequest['body']['kind']> = new Set([
  'cancel',
  'status',
  'metrics',
  'statements',
  'resetStatements',
  'reportArchive',
  'activity',
  'cancelActivity',
  'tokenUses',
  'join',
  'changeRole',
  'setPolicy',
  'removeNode',
  'transferLeadership',
  'handOverVotes',
  'purgeNode',
])
