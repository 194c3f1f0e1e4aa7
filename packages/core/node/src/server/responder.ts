// Sends responses to a client. `ResponseStream` tracks the requests in flight on one client stream
// and applies backpressure. Each request gets a `Responder`, through which its handler answers.

import assert from 'node:assert'
import type { Channel } from '@quorumlite/transport'
import {
  SequentialIdMap,
  encodeClientResponse,
  errorToFailure,
  malformed,
  QuorumliteError,
  RESULT_PART_BYTES,
  limitExceeded,
  type ClientRequestBody,
  type ClientResponse,
  type ImportProgress,
  type MigrationLabel,
} from '@quorumlite/wire'
import type { Clock } from '@quorumlite/runtime'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import type { Usage, UsageAccount } from '../monitoring/principal-usage.ts'
import type { ConfirmedAddresses } from '../replica/raft/confirmed-addresses.ts'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import type { WriteOrigin } from '../replica/writes/write-operation-types.ts'
import { isAdminOf, type Login } from './access/login-identity.ts'
import { redact } from './access/redact-response.ts'
import { type ClientScheduler, StreamTasks } from './client-scheduler.ts'
import type { DatabaseLoad } from './fleet/index.ts'
import type { Quota } from './quotas/quota.ts'

export type ResponseBody = ClientResponse['body']
export type ChunkBody = Extract<ResponseBody, { kind: 'rows' | 'exportChunk' }>
export type FeedChunkBody = Extract<ResponseBody, { kind: 'pagesChunk' | 'commitsChunk' }>

/**
 * Called with the last response to a request. It gets no argument if that response was sent before
 * the listener was added.
 */
type AnswerListener = (response?: ResponseBody) => void

interface Listener {
  /** The id of the request whose last response the listener waits for. */
  readonly id: number
  readonly call: AnswerListener
}

/** The response to a request that has no result. */
export const DONE = { kind: 'done', value: { position: undefined } } as const

const NO_LISTENERS: readonly Listener[] = []
const NO_BYTES = new Uint8Array(0)

/** The result of a write or a step, which may be too large for one frame. */
interface OutgoingResult {
  readonly result: Uint8Array
  /** Builds the last response. It gets an empty result if the result was sent in parts. */
  readonly toBody: (result: Uint8Array) => ResponseBody
  /**
   * Called whenever the client has taken a part of this result, or of an earlier result on the same
   * stream.
   */
  readonly onProgress?: (() => void) | undefined
  /** Called after the last response, also if the stream is closed by then. */
  readonly onSent?: (() => void) | undefined
}

/** A response to `count` requests from `id` on. */
export interface ObservedResponse {
  readonly id: number
  readonly count: number
  readonly body: ResponseBody
  readonly isLast: boolean
}

/** Sees each response before it is sent. */
export interface ResponseObserver {
  /** Announces a result that is sent in parts, before a last response without it. */
  onParts(responder: Responder, id: number, result: Uint8Array): void
  onResponse(responder: Responder, response: ObservedResponse): void
}

/** Responds to one request, or to coalesced writes, whose ids are consecutive. */
export class Responder {
  /** The number of requests that this responder answers. */
  readonly count: number
  /** Whether the client is in the process of this node. */
  readonly isInProcess: boolean
  readonly stream: ResponseStream
  readonly id: number
  readonly request: ClientRequestBody
  readonly startedMs: number
  /** The database of the request. `ResponseStream.attribute` sets this field and the next two. */
  database = ''
  account: UsageAccount | undefined = undefined
  countsAs: 'reads' | 'writes' | undefined = undefined
  /**
   * The SQL text of an uploaded statement, for `activity`. It is kept here because the uploaded
   * bytes are transferred to the SQL worker.
   */
  uploadedSql: readonly string[] | undefined = undefined
  /** The migrations that a write applies. Set for an upload, and when `activity` first needs them. */
  migrations: readonly MigrationLabel[] | undefined = undefined
  /** For a statement in a transaction: its request id at the SQL worker. Otherwise 0. */
  stepId = 0
  /** For a statement in a transaction: whether it has failed. */
  hasStepFailed = false
  /** For a statement in a transaction: the id of that transaction. Otherwise 0. */
  transaction = 0
  /** The address of the HTTP client, if a gateway has sent the request. */
  forwardedFor: string | undefined = undefined
  listeners: readonly Listener[] = NO_LISTENERS

  constructor(
    stream: ResponseStream,
    id: number,
    count: number,
    request: ClientRequestBody,
    startedMs: number,
  ) {
    this.request = request
    this.startedMs = startedMs
    this.count = count
    this.isInProcess = stream.isInProcess
    this.stream = stream
    this.id = id
  }

  send(body: ResponseBody): void {
    void this.stream.send(this.id, this.count, body, true)
  }

  sendResult(outgoing: OutgoingResult): void {
    const { result, toBody, onSent } = outgoing
    if (result.length > RESULT_PART_BYTES) return this.stream.sendInParts(this.id, outgoing)
    this.send(toBody(result))
    onSent?.()
  }

  /**
   * Builds and sends the response when the stream gets its quantum. Use this for a request that has
   * waited, because many such requests can become due at the same time.
   */
  scheduleSend(build: () => ResponseBody): void {
    this.stream.tasks.schedule(() => {
      try {
        if (this.stream.isClosed) throw new QuorumliteError('CLOSED', 'the stream was closed')
        this.send(build())
      } catch (cause) {
        this.fail(cause)
      }
    })
  }

  /**
   * Sends one chunk of the response. Returns a promise to wait for before the next chunk, or
   * undefined if the stream accepts more at once.
   */
  sendChunk(body: ChunkBody | FeedChunkBody): Promise<void> | undefined {
    return this.stream.send(
      this.id,
      this.count,
      body,
      body.kind !== 'commitsChunk' && body.value.last,
    )
  }

  sendProgress(value: ImportProgress): void {
    void this.stream.send(this.id, this.count, { kind: 'importProgress', value }, false)
  }

  fail(error: unknown): void {
    const value = errorToFailure(error)
    for (let id = this.id; id < this.id + this.count; id++) {
      void this.stream.send(id, 1, { kind: 'failure', value }, true)
    }
  }

  /** Calls `then` after the last response, also if the stream is closed by then. */
  whenAnswered(then: AnswerListener): void {
    this.stream.whenAnswered(this.id + this.count - 1, then)
  }

  /** Returns a responder for the single write at `position` among the coalesced writes. */
  at(position: number): Responder {
    return new Responder(this.stream, this.id + position, 1, this.request, this.startedMs)
  }
}

export interface ResponseStreamOptions {
  /** The id of the client stream, which is unique on this node. */
  readonly id: number
  readonly channel: Channel
  readonly login: Login
  readonly confirmed: ConfirmedAddresses
  readonly isInProcess: boolean
  readonly clock: Clock
  readonly scheduler: ClientScheduler
  /** Undefined if requests are not measured. */
  readonly metrics: RequestMetrics | undefined
  readonly usage: Usage | undefined
  readonly observer?: ResponseObserver
  readonly load: DatabaseLoad
  /** Finds a database by its name. Only existing databases get a usage account. */
  readonly findDatabase: (name: string) => Database | undefined
  readonly requests: Quota
  readonly unreadBytes: Quota
  readonly unreadTimeoutMs: number
}

/** The responses on one client stream. */
export class ResponseStream implements WriteOrigin {
  readonly id: number
  readonly principal: number
  readonly isInProcess: boolean
  readonly tasks: StreamTasks
  readonly #options: ResponseStreamOptions
  /**
   * The requests that have not had their last response, by id. Coalesced writes share one
   * responder.
   */
  readonly #inFlight = new SequentialIdMap<Responder>()
  readonly #idleListeners: (() => void)[] = []
  /** Results that are sent in parts, one after the other. */
  readonly #largeResults: (OutgoingResult & { readonly id: number })[] = []
  #drained: Promise<void> | undefined
  /** The bytes that were sent since the channel went above its high-water mark. */
  #unreadBytes = 0
  #isClosed = false

  constructor(options: ResponseStreamOptions) {
    this.id = options.id
    this.principal = options.login.principal.id
    this.isInProcess = options.isInProcess
    this.tasks = new StreamTasks(options.scheduler, this.principal, options.channel)
    this.#options = options
    void options.channel.closed.then(() => (this.#isClosed = true))
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get isSendingParts(): boolean {
    return this.#largeResults.length > 0
  }

  isAdminOf(database: string): boolean {
    return isAdminOf(this.login.principal, database)
  }

  get hasLoginEnded(): boolean {
    return this.#options.login.hasEnded
  }

  get login(): Login {
    return this.#options.login
  }

  get requestsInFlight(): number {
    return this.#inFlight.size
  }

  /** The requests without their last response, by ascending id. */
  inFlight(): [id: number, responder: Responder][] {
    return this.#inFlight.entries()
  }

  /**
   * Registers `count` requests from `id` on, and returns their responder. Throws MALFORMED if one
   * of these ids is in flight, because the responses could not be told apart.
   */
  open(id: number, count: number, request: ClientRequestBody): Responder {
    for (let next = id; next < id + count; next++) {
      if (this.#inFlight.has(next)) throw malformed(`request ID ${next} is already in use`)
    }
    const responder = new Responder(this, id, count, request, this.#options.clock.nowMs())
    for (let next = id; next < id + count; next++) this.#inFlight.set(next, responder)
    this.#options.requests.add(this, count)
    return responder
  }

  /**
   * Records that an authorized request uses `database`. `receivedBytes` and the responses to the
   * request are added to the usage of that database and principal.
   */
  attribute(
    responder: Responder,
    database: string,
    countsAs: Responder['countsAs'],
    receivedBytes: number,
  ): void {
    const { usage, load, findDatabase, login } = this.#options
    responder.database = database
    responder.countsAs = countsAs
    const found = findDatabase(database)
    if (found) load.addRequest(found, responder.count, responder.startedMs)
    if (!usage || !found) return
    responder.account = usage.accountOf(database, login.principal, responder.startedMs)
    responder.account.receivedBytes += receivedBytes
  }

  /**
   * Sends a response to `count` requests from `id` on. While the client does not read its
   * responses, the node reads no further requests from it, and this method returns a promise that
   * resolves when the channel has drained.
   */
  send(id: number, count: number, body: ResponseBody, isLast: boolean): Promise<void> | undefined {
    const responder = this.#inFlight.get(id)
    if (!responder) assert(false, `request ${id} has one last response`)
    this.#options.metrics?.onResponse(body)
    this.#options.observer?.onResponse(responder, { id, count, body, isLast })
    const frame = this.#encode(id, body)
    const { account, countsAs } = responder
    if (account) account.sentBytes += frame.length
    if (account && countsAs && isLast && body.kind !== 'failure') account[countsAs] += count
    if (!this.#options.channel.send(frame, 'free')) {
      this.#unreadBytes += frame.length
      this.#options.unreadBytes.add(this, frame.length)
      this.#drained ??= this.#waitUntilDrained()
    }
    if (isLast) this.#options.requests.release(this, count)
    if (isLast) for (let next = id; next < id + count; next++) this.#end(next, body)
    return this.#drained
  }

  /** Sends a response with the id 0, unless the client has left earlier responses unread. */
  sendUnasked(body: ResponseBody): void {
    if (this.#drained) return
    this.#options.channel.send(this.#encode(0, body), 'free')
  }

  #encode(id: number, body: ResponseBody): Uint8Array {
    const { login, confirmed } = this.#options
    const permitted = redact(body, login.principal)
    return encodeClientResponse({ id, body: confirmed.filterResponse(permitted) })
  }

  /**
   * Sends a large result in parts, as fast as the client reads them. Other responses can be sent
   * between the parts.
   */
  sendInParts(id: number, outgoing: OutgoingResult): void {
    this.#options.observer?.onParts(this.#inFlight.get(id)!, id, outgoing.result)
    this.#options.unreadBytes.add(this, outgoing.result.length)
    if (this.#largeResults.push({ ...outgoing, id }) === 1) void this.#sendLargeResults()
  }

  whenAnswered(id: number, then: AnswerListener): void {
    const responder = this.#inFlight.get(id)
    if (responder) responder.listeners = [...responder.listeners, { id, call: then }]
    else then()
  }

  /** Resolves as soon as no request is in flight. */
  whenIdle(): Promise<void> {
    if (this.#inFlight.size === 0) return Promise.resolve()
    return new Promise((resolve) => this.#idleListeners.push(resolve))
  }

  whenDrained(then: () => void): void {
    if (this.#drained) void this.#drained.then(then)
    else then()
  }

  async #sendLargeResults(): Promise<void> {
    const queue = this.#largeResults
    while (queue.length > 0) {
      const { id, result, toBody, onSent } = queue[0]!
      for (let at = 0; at < result.length && !this.#isClosed; at += RESULT_PART_BYTES) {
        const value = result.subarray(at, at + RESULT_PART_BYTES)
        await this.send(id, 1, { kind: 'resultPart', value }, false)
        for (const { onProgress } of queue) onProgress?.()
      }
      this.#options.unreadBytes.release(this, result.length)
      void this.send(id, 1, toBody(NO_BYTES), true)
      onSent?.()
      queue.shift()
    }
  }

  #end(id: number, response: ResponseBody): void {
    const listeners = this.#inFlight.get(id)?.listeners ?? NO_LISTENERS
    this.#inFlight.delete(id)
    for (const listener of listeners) if (listener.id === id) listener.call(response)
    if (this.#inFlight.size > 0 || this.#idleListeners.length === 0) return
    for (const listener of this.#idleListeners.splice(0)) listener()
  }

  async #waitUntilDrained(): Promise<void> {
    const { channel, clock, unreadBytes, unreadTimeoutMs } = this.#options
    this.tasks.setHeld(true)
    const timer = clock.setTimer(unreadTimeoutMs, () => {
      const message = `timed out after ${unreadTimeoutMs} ms waiting for the client to read its responses`
      channel.abort(limitExceeded('TIMEOUT', 'unreadTimeoutMs', message))
    })
    await channel.drained().catch(() => undefined)
    timer.cancel()
    unreadBytes.release(this, this.#unreadBytes)
    this.#unreadBytes = 0
    this.#drained = undefined
    this.tasks.setHeld(false)
  }
}
