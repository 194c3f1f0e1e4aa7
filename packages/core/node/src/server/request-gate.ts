import {
  QuorumliteError,
  STREAM_REQUESTS_MAX,
  errorToFailure,
  limitExceeded,
  type ClientRequest,
} from '@quorumlite/wire'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import { isAdministrative, isRedirect, type AuditLog } from './access/audit-log.ts'
import { authorize } from './access/authorization.ts'
import { SECRET_HOLDER, type Login } from './access/login-identity.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { DONE, type Responder, type ResponseStream } from './responder.ts'
import type { StatementAudit } from './statement-audit.ts'
import type { StreamTransactions } from './stream-transactions.ts'
import type { TransactionHandler } from './transaction-handler.ts'

/**
 * Requests up to this size are limited only in number. Larger ones also count against the quota
 * `requestBytes`.
 */
const SMALL_REQUEST_BYTES = 16 * 1024

export interface RequestGateOptions {
  readonly login: Login
  readonly audit: AuditLog
  readonly statementAudit: StatementAudit
  readonly replica: Replica
  readonly quotas: ClientQuotas
  readonly responses: ResponseStream
  readonly streamTransactions: StreamTransactions
  readonly transactions: TransactionHandler
  readonly dispatch: (request: ClientRequest, responder: Responder) => void
}

/** Checks the requests of one client stream against quotas and permissions, and audits the decisions. */
export class RequestGate {
  readonly #login: Login
  readonly #audit: AuditLog
  readonly #statementAudit: StatementAudit
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #responses: ResponseStream
  readonly #streamTransactions: StreamTransactions
  readonly #transactions: TransactionHandler
  readonly #dispatch: RequestGateOptions['dispatch']

  constructor(options: RequestGateOptions) {
    this.#login = options.login
    this.#audit = options.audit
    this.#statementAudit = options.statementAudit
    this.#replica = options.replica
    this.#quotas = options.quotas
    this.#responses = options.responses
    this.#streamTransactions = options.streamTransactions
    this.#transactions = options.transactions
    this.#dispatch = options.dispatch
  }

  /** Dispatches a request of `bytes` bytes, now or once the node has caught up, or refuses it. */
  admit(request: ClientRequest, bytes: number, responder: Responder): void {
    try {
      this.#statementAudit.onRequest(responder)
      this.#admitOfPrincipal(request, responder)
      if (bytes > SMALL_REQUEST_BYTES) this.#admitLarge(request, bytes, responder)
      // A leader that was paused may have been replaced, so it refuses no read without catching up.
      const isCurrent = this.#replica.writes.term > 0 && !isRead(request)
      this.#authorize(request, bytes, responder, isCurrent)
    } catch (cause) {
      this.#refuse(request, responder, cause)
    }
  }

  #admitOfPrincipal({ body }: ClientRequest, { count, stream }: Responder): void {
    // The quota already includes this request, so `count` is subtracted to check whether there was
    // room for one more before it.
    const refusal = this.#quotas.requests.refusal(stream, 1 - count)
    if (refusal && (BEGINS_WORK.has(body.kind) || isWaitingStatus(body))) throw refusal
  }

  #admitLarge({ body }: ClientRequest, bytes: number, responder: Responder): void {
    // Uploads in memory have their own quota. The chunk of a file counts until it is on disk.
    if (body.kind === 'importChunk' && body.value.database === undefined) return
    // A statement of the transaction that holds the write lock is always admitted, because the requests
    // that fill the quota may be waiting for that transaction.
    if (body.kind === 'step' && this.#transactions.isIdleWriter(body.value.transaction)) return
    const { requestBytes } = this.#quotas
    requestBytes.acquire(this.#responses, bytes)
    responder.whenAnswered(() => requestBytes.release(this.#responses, bytes))
  }

  /**
   * Dispatches the request if it is allowed. `isCurrent` says that this node has applied all
   * acknowledged permission changes.
   */
  #authorize(
    request: ClientRequest,
    bytes: number,
    responder: Responder,
    isCurrent: boolean,
  ): void {
    const { state, raft, reads } = this.#replica
    const { principal, hasEnded } = this.#login
    const { body, timeoutMs } = request
    if (this.#responses.requestsInFlight > STREAM_REQUESTS_MAX) throw tooManyRequests()
    if (this.#responses.isClosed || hasEnded)
      throw new QuorumliteError('CLOSED', 'the stream was closed')
    // A spare refuses the requests of token holders, because it does not learn of revocations.
    const spareRefusal = principal !== SECRET_HOLDER && this.#replica.membership.spare.refusal
    if (spareRefusal) throw spareRefusal
    const refusal = authorize(principal, body, state.sessions)
    const isAct = isAdministrative(body)
    // In two cases, the node catches up with the log and checks again. A follower may refuse a
    // request only because it lacks a recent grant. A new leader may lack a revocation, and would
    // queue the request and run it after applying that revocation.
    const mustCatchUp =
      !isCurrent &&
      principal !== SECRET_HOLDER &&
      (refusal !== undefined || (raft.role === 'leader' && (isAct || body.kind === 'write')))
    if (mustCatchUp) {
      const again = (): void => {
        this.#authorize(request, bytes, responder, true)
        this.#replica.wake()
      }
      const refuse = (cause: unknown): void => this.#refuse(request, responder, cause)
      return reads.wait(LINEARIZABLE, timeoutMs, again, refuse, this.#responses.tasks.schedule)
    }
    if (refusal) throw refusal
    if (isAct) this.#auditWhenAnswered(request, responder)
    this.#attribute(body, bytes, responder)
    this.#dispatch(request, responder)
  }

  /**
   * Counts the request towards the usage of its database. For uploads and the statements of
   * transactions, the handlers do that themselves.
   */
  #attribute({ kind, value }: ClientRequest['body'], bytes: number, responder: Responder): void {
    if (kind === 'query' || kind === 'export')
      this.#responses.attribute(responder, value.database, 'reads', bytes)
    else if (kind === 'begin' || kind === 'fetchPages' || kind === 'pages' || kind === 'commits')
      this.#responses.attribute(responder, value.database, undefined, bytes)
    else if (kind === 'write' && value.operation.kind === 'execute')
      this.#responses.attribute(responder, value.operation.value.database, 'writes', bytes)
  }

  #auditWhenAnswered(request: ClientRequest, responder: Responder): void {
    // A stream of commits never ends, so it is audited when it begins instead of when it is
    // answered.
    if (request.body.kind === 'commits')
      return this.#audit.recordRequest(this.#login, request, DONE)
    const wasLeader = this.#replica.raft.role === 'leader'
    responder.whenAnswered((response) => {
      if (response && (wasLeader || !isRedirect(response)))
        this.#audit.recordRequest(this.#login, request, response)
    })
  }

  #refuse(request: ClientRequest, responder: Responder, cause: unknown): void {
    const { body } = request
    // If its COMMIT is refused for an expired session, the transaction is rolled back. Otherwise it
    // would keep holding the write lock.
    if (body.kind === 'commit' && (cause as QuorumliteError).code === 'SESSION_EXPIRED')
      this.#streamTransactions.abandon(body.value.transaction)
    if ((cause as QuorumliteError).code === 'PERMISSION_DENIED') {
      this.#audit.recordRequest(this.#login, request, {
        kind: 'failure',
        value: errorToFailure(cause),
      })
    }
    this.#statementAudit.refuse(responder, cause)
  }
}

/**
 * The kinds of request that begin new work. The other kinds may be needed to end that work, so they
 * are not refused when other clients have used up a quota.
 */
export const BEGINS_WORK: ReadonlySet<ClientRequest['body']['kind']> = new Set([
  'write',
  'query',
  'export',
  'fetchPages',
  'pages',
  'commits',
  'begin',
  'waitFor',
  'listDatabases',
  'listAccess',
  'locate',
  'exportAccess',
])

function isRead({ body: { kind, value } }: ClientRequest): boolean {
  return kind === 'query' || kind === 'export' || (kind === 'begin' && value.readOnly)
}

/**
 * Whether this is a status request that may have to wait. A brief status that is answered at once
 * is the driver's probe, and is exempt from the principal's quota of requests.
 */
function isWaitingStatus({ kind, value }: ClientRequest['body']): boolean {
  return kind === 'status' && (!value.withoutDatabases || Boolean(value.waitForLeaderMs))
}

function tooManyRequests(): QuorumliteError {
  const message = `${STREAM_REQUESTS_MAX} requests are already in flight on this stream`
  return limitExceeded('TOO_MANY_REQUESTS', 'requestsPerStreamMax', message)
}
