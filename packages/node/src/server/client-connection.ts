import type { Channel } from '@quorumlite/transport'
import {
  QuorumliteError,
  STREAM_REQUESTS_MAX,
  decodeClientRequest,
  ownFrame,
  limitExceeded,
  type ClientRequest,
} from '@quorumlite/wire'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import type { Replica } from '../replica/replica.ts'
import { handleAdminRequest } from './admin-handler.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { Uploads } from './quotas/uploads.ts'
import { ReadHandler } from './read-handler.ts'
import { requestCountOf } from './request-validation.ts'
import { type Responder, ResponseStream } from './responder.ts'
import { TransactionHandler } from './transaction-handler.ts'
import type { TransactionRegistry } from './transaction-registry.ts'
import { WriteHandler } from './write-handler.ts'

/** Of requests up to this size, only the number is limited. */
const SMALL_REQUEST_BYTES = 16 * 1024

export interface ClientConnectionOptions {
  /** Unique on this node. */
  readonly id: number
  readonly channel: Channel
  readonly replica: Replica
  readonly transactions: TransactionRegistry
  readonly quotas: ClientQuotas
  readonly metrics: RequestMetrics | undefined
  /** Whether the client is in the process of this node. */
  readonly isInProcess: boolean
}

/** A client stream after the handshake: decodes requests and dispatches them to handlers. */
export class ClientConnection {
  readonly #channel: Channel
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #metrics: RequestMetrics | undefined
  readonly #responses: ResponseStream
  readonly #uploads: Uploads
  readonly #writes: WriteHandler
  readonly #reads: ReadHandler
  readonly #transactions: TransactionHandler

  constructor({
    id,
    channel,
    replica,
    transactions,
    quotas,
    metrics,
    isInProcess,
  }: ClientConnectionOptions) {
    this.#channel = channel
    this.#replica = replica
    this.#quotas = quotas
    this.#metrics = metrics
    this.#responses = new ResponseStream({
      id,
      channel,
      isInProcess,
      clock: replica.clock,
      metrics,
      unreadBytes: quotas.unreadBytes,
      unreadTimeoutMs: replica.limits.unreadTimeoutMs,
    })
    this.#uploads = new Uploads(quotas.uploads, replica.limits)
    this.#writes = new WriteHandler(replica, this.#uploads, quotas.sessions, channel.remotePeer)
    this.#reads = new ReadHandler(replica, quotas)
    this.#transactions = new TransactionHandler(
      replica,
      transactions,
      this.#uploads,
      quotas.openReads,
      id,
    )
    channel.onFrame((frame) => this.#onFrame(frame))
    void channel.closed.then(() => this.#onClosed())
  }

  /** The node stops or has failed. */
  close(reason: Error): void {
    this.#channel.abort(reason)
  }

  #onFrame(frame: Uint8Array): void {
    let request: ClientRequest
    let responder: Responder
    try {
      // Requests wait in queues: they must not share memory with the network buffer.
      request = decodeClientRequest(ownFrame(frame))
      // Has no response.
      if (request.body.kind === 'grantCredit') return this.#reads.grantCredit(request.body.value)
      responder = this.#responses.open(request.id, requestCountOf(request))
    } catch (cause) {
      // After a malformed frame, the rest of the stream cannot be trusted.
      return this.#channel.abort(cause as Error)
    }
    this.#metrics?.onRequest(request.body.kind, responder)
    try {
      if (frame.length > SMALL_REQUEST_BYTES) this.#admitLarge(request, frame.length, responder)
      this.#dispatch(request, responder)
    } catch (cause) {
      responder.fail(cause)
    }
    this.#replica.wake()
  }

  #admitLarge({ body }: ClientRequest, bytes: number, responder: Responder): void {
    // Uploads have their own quota.
    if (body.kind === 'importChunk') return
    // The requests that fill the quota may wait for this transaction.
    if (body.kind === 'step' && this.#transactions.isIdleWriter(body.value.transaction)) return
    const { requestBytes } = this.#quotas
    requestBytes.acquire(this.#responses.id, bytes)
    responder.whenAnswered(() => requestBytes.release(this.#responses.id, bytes))
  }

  #dispatch({ id, group, timeoutMs, body }: ClientRequest, responder: Responder): void {
    if (this.#responses.requestsInFlight > STREAM_REQUESTS_MAX) throw tooManyRequests()
    if (group !== this.#replica.group) throw unknownGroup(group)
    const { outOfService } = this.#replica
    if (outOfService && !NEEDS_NO_PAGES.has(body.kind)) throw outOfService
    switch (body.kind) {
      case 'openSession':
      case 'keepSessions':
      case 'closeSession':
      case 'write':
      case 'outcome':
        return this.#writes.handle(body, responder)
      case 'importChunk':
        this.#transactions.touch()
        return this.#writes.handle(body, responder)
      case 'query':
      case 'export':
      case 'waitFor':
      case 'listDatabases':
        return this.#reads.handle(id, body, timeoutMs, responder)
      case 'begin':
      case 'step':
      case 'commit':
      case 'rollback':
        return this.#transactions.handle(body, timeoutMs, responder)
      case 'cancel':
        this.#reads.cancel(body.value.requestId)
        return responder.send({ kind: 'done', value: { position: undefined } })
      case 'metrics':
        return void this.#replica
          .collectMetrics()
          .then((value) => responder.send({ kind: 'metrics', value }))
          .catch((cause: unknown) => responder.fail(cause))
      case 'status':
      case 'join':
      case 'changeRole':
      case 'removeNode':
      case 'transferLeadership':
        return handleAdminRequest(
          this.#replica,
          this.#quotas,
          this.#channel.remotePeer,
          body,
          responder,
        )
    }
  }

  #onClosed(): void {
    this.#reads.close()
    this.#transactions.close()
    this.#uploads.close()
  }
}

/** Requests that a node answers also while its pages are repaired. */
const NEEDS_NO_PAGES: ReadonlySet<ClientRequest['body']['kind']> = new Set([
  'cancel',
  'status',
  'metrics',
  'join',
  'changeRole',
  'removeNode',
  'transferLeadership',
])

function tooManyRequests(): QuorumliteError {
  const message = `${STREAM_REQUESTS_MAX} requests are in flight on this stream`
  return limitExceeded('TOO_MANY_REQUESTS', 'requestsPerStreamMax', message)
}

function unknownGroup(group: number): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `there is no group ${group} on this node`)
}
