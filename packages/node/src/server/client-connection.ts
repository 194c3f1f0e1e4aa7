import type { Channel } from '@quorumlite/transport'
import {
  QuorumliteError,
  STREAM_REQUESTS_MAX,
  decodeClientRequest,
  ownFrame,
  type ClientRequest,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { handleAdminRequest } from './admin-handler.ts'
import { ReadHandler } from './read-handler.ts'
import { requestCountOf } from './request-validation.ts'
import { type Responder, ResponseStream } from './responder.ts'
import { TransactionHandler } from './transaction-handler.ts'
import type { TransactionRegistry } from './transaction-registry.ts'
import { Uploads, type UploadBudget } from './uploads.ts'
import { WriteHandler } from './write-handler.ts'

export interface ClientConnectionOptions {
  readonly channel: Channel
  readonly replica: Replica
  readonly transactions: TransactionRegistry
  readonly uploadBudget: UploadBudget
  /** Whether the client is in the process of this node. */
  readonly isInProcess: boolean
}

/** A client stream after the handshake: decodes requests and dispatches them to handlers. */
export class ClientConnection {
  readonly #channel: Channel
  readonly #replica: Replica
  readonly #responses: ResponseStream
  readonly #uploads: Uploads
  readonly #writes: WriteHandler
  readonly #reads: ReadHandler
  readonly #transactions: TransactionHandler

  constructor({
    channel,
    replica,
    transactions,
    uploadBudget,
    isInProcess,
  }: ClientConnectionOptions) {
    this.#channel = channel
    this.#replica = replica
    this.#responses = new ResponseStream(channel, isInProcess)
    this.#uploads = new Uploads(uploadBudget, replica.limits)
    this.#writes = new WriteHandler(replica, this.#uploads)
    this.#reads = new ReadHandler(replica)
    this.#transactions = new TransactionHandler(replica, transactions, this.#uploads)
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
    try {
      this.#dispatch(request, responder)
    } catch (cause) {
      responder.fail(cause)
    }
    this.#replica.wake()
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
      case 'importChunk':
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
      case 'status':
      case 'join':
      case 'changeRole':
      case 'removeNode':
      case 'transferLeadership':
        return handleAdminRequest(this.#replica, this.#channel.remotePeer, body, responder)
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
  'join',
  'changeRole',
  'removeNode',
  'transferLeadership',
])

function tooManyRequests(): QuorumliteError {
  const message = `${STREAM_REQUESTS_MAX} requests are in flight on this stream`
  return new QuorumliteError('TOO_MANY_REQUESTS', message)
}

function unknownGroup(group: number): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `there is no group ${group} on this node`)
}
