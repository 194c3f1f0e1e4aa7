import type { Channel } from '@quorumlite/transport'
import { type Clock, FairQueue, type Timer } from '@quorumlite/runtime'
import {
  type ClientRequestBody,
  type ClientResponse,
  type ClientResponseBodies,
  type ClientResponseBody,
  decodeClientResponse,
  decodeRecordedResult,
  decodeResultList,
  encodeClientRequest,
  failureToError,
  SequentialIdMap,
  malformed,
  type LogPosition,
  type NodeStatus,
  QuorumliteError,
  type RecordedResult,
  requireKnownRequest,
  STREAM_REQUESTS_MAX,
} from '@quorumlite/wire'
import type { ResultMeter } from '../gateway-hooks.ts'
import {
  CONNECTION_REQUESTS_MAX,
  KEEP_ALIVE_MS,
  PROBE_OVERDUE_MS,
  PROBE_TIMEOUT_MS,
  SILENCE_MS,
} from '../limits.ts'
import type { Deadline } from '../timing/deadline.ts'
import { SilenceTimer } from '../timing/silence-timer.ts'
import type { PositionTracker } from './position-tracker.ts'
import { ResultParts } from './result-parts.ts'
import { UploadSlots } from './upload-slots.ts'
import { type OutgoingRequest, WriteCoalescer } from './write-coalescer.ts'

/** The connection closed before the answer arrived: the request may have been executed. */
export class ConnectionLostError extends QuorumliteError {
  override readonly name: string = 'ConnectionLostError'

  constructor(node: string, cause: unknown) {
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    super('UNAVAILABLE', `lost the connection to ${node}${why}`, { cause })
  }
}

interface KeptTransaction {
  readonly transaction: number
  readonly onEnded: ((error: QuorumliteError) => void) | undefined
}

export interface NodeConnectionOptions {
  readonly channel: Channel
  readonly nodeId: number
  readonly address: string
  /** The protocol version that the handshake has negotiated. */
  readonly protocol: number
  /** A random value that the node has drawn for this connection. */
  readonly nonce: number
  readonly clock: Clock
  readonly positions: PositionTracker
  /** Called when the node is late with its answer to a probe. */
  readonly onSilent: (connection: NodeConnection) => void
  /** Called with a status that the node sends unasked, because the members have changed. */
  readonly onMembers?: (status: NodeStatus) => void
  /** Called when the node takes part in a purge. */
  readonly onPurge?: (() => void) | undefined
  /** Set in a gateway, whose clients read large results in steps. */
  readonly meter?: ResultMeter | undefined
}

export interface RequestOptions {
  /** Called when the request is sent: from then on it may be executed. */
  readonly onSent?: ((requestId: number) => void) | undefined
  /** Called with an answer that arrives after the deadline. */
  readonly onLate?: (body: ClientResponseBody) => void
  /** The timeout that is sent to the node. Default: the remaining time of the deadline. */
  readonly timeoutMs?: number
}

export type AnswerKind = keyof ClientResponseBodies
/** The body of an answer of this kind. */
export type AnswerOf<Kind extends AnswerKind> = ClientResponseBodies[Kind]

/** Is called with each chunk of an answer. Returns undefined until the answer is complete. */
export type AnswerReader<Answer> = (chunk: ClientResponseBody) => Answer | undefined

/** The result of a write as it is recorded in the log. */
export interface RecordedOutcome {
  readonly position: LogPosition
  readonly result: RecordedResult
  /** The reason why the leader recorded the write as not executed, if it gave one. */
  readonly refusal?: QuorumliteError | undefined
}

interface PendingRequest {
  readonly read: AnswerReader<unknown>
  readonly resolve: (answer: unknown) => void
  readonly reject: (error: Error) => void
  /** Stops listening to the deadline. */
  readonly unsubscribe: () => void
  readonly isLimited: boolean
  /** The parts of a large result that have arrived so far. Set when the first part arrives. */
  parts?: ResultParts
}

/** An open connection to one node, after the handshake. It carries many requests at once. */
export class NodeConnection {
  readonly nodeId: number
  readonly address: string
  readonly protocol: number
  readonly nonce: number
  readonly uploads: UploadSlots = new UploadSlots()
  readonly #channel: Channel
  readonly #clock: Clock
  readonly #positions: PositionTracker
  readonly #onMembers: NodeConnectionOptions['onMembers']
  readonly #onPurge: NodeConnectionOptions['onPurge']
  readonly #pending = new SequentialIdMap<PendingRequest>()
  readonly #closedListeners: (() => void)[] = []
  #nextId = 1
  #closeError: ConnectionLostError | undefined

  readonly #coalescer = new WriteCoalescer()
  #isFlushScheduled = false
  /**
   * The highest number of pending requests in the current busy period, and in the previous one. A
   * busy period ends when no request is pending. `#coalesce` uses the previous peak to recognize a
   * client with a single caller.
   */
  #peakCount = 0
  #lastPeakCount = 0

  /** The number of pending requests whose kind is in `LIMITED_KINDS`. */
  #limitedCount = 0
  /** The channel's send buffer is full. */
  #isCongested = false
  /**
   * Each function wakes a request, or returns false if that has stopped waiting. Queries take turns
   * by database, and all other requests stay in order.
   */
  readonly #capacityWaiters = new FairQueue<() => boolean>(false)

  readonly #silence: SilenceTimer
  /** The unreleased holds of `keepAlive`, one for each open transaction that can write. */
  readonly #keptAlive = new Set<KeptTransaction>()
  #keepAliveTimer: Timer | undefined
  /** The last transactions that the node has reported as cancelled or timed out, with the error. */
  readonly #endedTransactions = new Map<number, QuorumliteError>()

  constructor(options: NodeConnectionOptions) {
    const { channel, nodeId, address, protocol, clock, onSilent, meter } = options
    this.#channel = channel
    this.#clock = clock
    this.#positions = options.positions
    this.#onMembers = options.onMembers
    this.#onPurge = options.onPurge
    this.nodeId = nodeId
    this.address = address
    this.protocol = protocol
    this.nonce = options.nonce
    this.#silence = new SilenceTimer(clock, () => this.#pending.size > 0, [
      { afterMs: SILENCE_MS, run: () => this.send(PROBE) },
      { afterMs: PROBE_OVERDUE_MS, run: () => onSilent(this) },
      { afterMs: PROBE_TIMEOUT_MS, run: () => this.abort(noAnswer()) },
    ])
    channel.onFrame((frame) => {
      const quantum = frame.length >= PACED_FRAME_BYTES_MIN ? meter?.awaitQuantum() : undefined
      if (quantum) {
        channel.pause()
        void quantum.then(() => channel.resume())
      }
      this.#onFrame(frame)
    })
    void channel.closed.then((error) => this.#onClosed(error))
  }

  get isOpen(): boolean {
    return this.#closeError === undefined
  }

  /** Whether requests are waiting, and the node has sent nothing since it was probed. */
  get isSilent(): boolean {
    return this.#pending.size > 0 && this.#silence.isSilent
  }

  /** The error that the node reported when it canceled or timed out a transaction. */
  endOf(transaction: number): QuorumliteError | undefined {
    return this.#endedTransactions.get(transaction)
  }

  onClosed(listener: () => void): void {
    this.#closedListeners.push(listener)
  }

  /**
   * Sends a request and resolves with its answer, which must be of the `expected` kind.
   *
   * @throws ConnectionLostError; the deadline's reason; the error that the node answers with
   */
  request<Kind extends AnswerKind>(
    body: ClientRequestBody,
    expected: Kind,
    deadline: Deadline,
    options?: RequestOptions,
  ): Promise<AnswerOf<Kind>> {
    return this.requestStream(body, deadline, (answer) => expectAnswer(answer, expected), options)
  }

  /**
   * Like `request`, but for an answer in chunks. An error that `read` throws ends the request. If
   * its code is MALFORMED, it closes the connection as well.
   */
  requestStream<Answer>(
    body: ClientRequestBody,
    deadline: Deadline,
    read: AnswerReader<Answer>,
    options: RequestOptions = {},
  ): Promise<Answer> {
    if (!this.#hasCapacity(body)) return this.#requestLater(body, deadline, read, options)
    return this.#request(body, deadline, read, options)
  }

  /**
   * Sends a write, a COMMIT, or a request for the outcome of either, and resolves with the recorded
   * outcome.
   */
  requestOutcome(
    body: ClientRequestBody,
    deadline: Deadline,
    onSent?: () => void,
  ): Promise<RecordedOutcome> {
    return this.requestStream(body, deadline, readOutcome, { onSent })
  }

  /** Sends a request without waiting for its answer. Does nothing if the connection is closed. */
  send(body: ClientRequestBody): void {
    if (this.isOpen) this.#enqueue({ id: this.#nextId++, timeoutMs: 0, body })
  }

  /**
   * Sends probes at intervals until the returned object is disposed, so that the node knows that
   * this client is still running. Until then, `onEnded` gets what `endOf` returns, once that is known.
   */
  keepAlive(transaction: number, onEnded?: KeptTransaction['onEnded']): Disposable {
    const kept = { transaction, onEnded }
    this.#keptAlive.add(kept)
    const ended = this.endOf(transaction)
    if (ended) onEnded?.(ended)
    this.#scheduleKeepAlive()
    return { [Symbol.dispose]: () => void this.#keptAlive.delete(kept) }
  }

  /** Closes the connection at once. Pending requests fail with ConnectionLostError. */
  abort(reason: Error): void {
    this.#channel.abort(reason)
    this.#onClosed(reason)
  }

  /** Sends what is queued, then closes the connection. */
  close(): Promise<void> {
    this.#sendCoalesced()
    return this.#channel.close()
  }

  #request<Answer>(
    body: ClientRequestBody,
    deadline: Deadline,
    read: AnswerReader<Answer>,
    { onSent, onLate, timeoutMs = deadline.requestTimeoutMs }: RequestOptions,
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      deadline.throwIfEnded()
      if (this.#closeError) throw this.#closeError
      requireKnownRequest(body, this.protocol, this.nodeId)
      this.#positions.checkRequest(body)
      const id = this.#nextId++
      this.#enqueue({ id, timeoutMs, body, forwardedFor: deadline.forwardedFor })
      const isLimited = LIMITED_KINDS.has(body.kind)
      if (isLimited) this.#limitedCount++
      const unsubscribe = deadline.onEnd(() => {
        this.#cancel(id, deadline.reason as QuorumliteError)
        if (onLate) this.#pending.set(id, lateAnswer(onLate))
      })
      if (this.#pending.size === 0) this.#silence.start()
      const complete = resolve as PendingRequest['resolve']
      this.#pending.set(id, { read, resolve: complete, reject, unsubscribe, isLimited })
      this.#peakCount = Math.max(this.#peakCount, this.#pending.size)
      onSent?.(id)
    })
  }

  #scheduleKeepAlive(): void {
    if (!this.isOpen) return
    this.#keepAliveTimer ??= this.#clock.setTimer(KEEP_ALIVE_MS, () => {
      this.#keepAliveTimer = undefined
      if (this.#keptAlive.size === 0) return
      this.send(PROBE)
      this.#scheduleKeepAlive()
    })
  }

  #cancel(id: number, reason: Error): void {
    this.send({ kind: 'cancel', value: { requestId: id } })
    this.#remove(id)?.reject(reason)
  }

  #remove(id: number): PendingRequest | undefined {
    const pending = this.#pending.get(id)
    if (!pending) return undefined
    this.#pending.delete(id)
    pending.unsubscribe()
    if (pending.isLimited) this.#limitedCount--
    if (this.#pending.size === 0) {
      this.#lastPeakCount = this.#peakCount
      this.#peakCount = 0
    }
    this.#wakeOne()
    return pending
  }

  #hasCapacity({ kind }: ClientRequestBody): boolean {
    if (!this.isOpen) return true
    if (this.#isCongested) return false
    return this.#limitedCount < CONNECTION_REQUESTS_MAX || !LIMITED_KINDS.has(kind)
  }

  async #requestLater<Answer>(
    body: ClientRequestBody,
    deadline: Deadline,
    read: AnswerReader<Answer>,
    options: RequestOptions,
  ): Promise<Answer> {
    while (!this.#hasCapacity(body)) await this.#waitForCapacity(body, deadline)
    return this.#request(body, deadline, read, options)
  }

  async #waitForCapacity({ kind, value }: ClientRequestBody, deadline: Deadline): Promise<void> {
    let isWoken = false
    const woken = new Promise<void>((resolve) => {
      this.#capacityWaiters.add([kind === 'query' ? value.database : ''], () => {
        resolve()
        return (isWoken = !deadline.reason)
      })
    })
    try {
      await deadline.race(woken)
    } catch (error) {
      // Each answer wakes one waiter. If this one was woken just before its deadline ended, the next
      // one takes its place.
      if (isWoken) this.#wakeOne()
      throw error
    }
  }

  /**
   * Sends a request, or holds it to be coalesced with other writes. Either way, requests are sent
   * in the order of the calls.
   */
  #enqueue(request: OutgoingRequest): void {
    if (this.#coalesce(request)) return
    this.#sendCoalesced()
    if (!this.#coalesce(request)) this.#sendNow(request)
  }

  /**
   * Holds a write until the end of this turn of the event loop, so that later writes can join it,
   * and returns whether it did. If the client seems to have a single caller, no other write would
   * join, so the write is not held.
   */
  #coalesce(request: OutgoingRequest): boolean {
    const isSingle = this.#pending.size === 0 && this.#lastPeakCount < 2
    if (isSingle || !this.#coalescer.add(request)) return false
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true
      this.#clock.setImmediate(() => {
        this.#isFlushScheduled = false
        this.#sendCoalesced()
        this.#channel.flush()
      })
    }
    return true
  }

  #sendCoalesced(): void {
    const request = this.#coalescer.drain()
    if (request) this.#sendNow(request)
  }

  #sendNow({ id, timeoutMs, body, forwardedFor = '' }: OutgoingRequest): void {
    const frame = encodeClientRequest({ id, timeoutMs, forwardedFor, body })
    if (this.#channel.send(frame, 'free') || this.#isCongested || !this.isOpen) return
    this.#isCongested = true
    const resume = (): void => {
      this.#isCongested = false
      this.#wakeAll()
    }
    this.#channel.drained().then(resume, resume)
  }

  #wakeOne(): void {
    while (this.#capacityWaiters.size > 0) if (this.#capacityWaiters.take()!()) return
  }

  #wakeAll(): void {
    while (this.#capacityWaiters.size > 0) this.#wakeOne()
  }

  #onFrame(frame: Uint8Array): void {
    if (!this.isOpen) return
    this.#silence.reset()
    try {
      this.#deliverAll(decodeClientResponse(frame))
    } catch (error) {
      this.abort(error as Error)
    }
  }

  /** The answer to coalesced writes has one result for each of them. */
  #deliverAll(response: ClientResponse): void {
    const { id, body } = response
    if (body.kind !== 'writeResult' || body.value.count === 0) return this.#deliver(response)
    const { position, result, count } = body.value
    for (const [i, one] of decodeResultList(result, count).entries()) {
      const value = { position, result: one, count: 0 }
      this.#deliver({ id: id + i, body: { kind: 'writeResult', value } })
    }
  }

  #deliver({ id, body }: ClientResponse): void {
    const pending = this.#pending.get(id)
    if (!pending) {
      if (id === 0 && body.kind === 'status') return this.#onMembers?.(body.value)
      if (id === 0 && body.kind === 'purgeNotice') return this.#onPurge?.()
      if (id === 0 && body.kind === 'transactionEnded') return this.#onTransactionEnded(body.value)
      // The request was cancelled, or sent without waiting for an answer.
      if (id > 0 && id < this.#nextId) return
      throw malformed(`received a response to request ${id}, which was never sent`)
    }
    if (body.kind === 'failure') {
      const error = failureToError(body.value)
      this.#remove(id)?.reject(error)
      return
    }
    if (body.kind === 'resultPart') return (pending.parts ??= new ResultParts()).add(body.value)
    let answer: unknown
    try {
      answer = pending.read(pending.parts?.complete(body) ?? body)
    } catch (error) {
      if ((error as QuorumliteError).code === 'MALFORMED') throw error
      return this.#cancel(id, error as Error)
    }
    if (answer !== undefined) this.#remove(id)?.resolve(answer)
  }

  #onTransactionEnded({ transaction, failure }: AnswerOf<'transactionEnded'>): void {
    const error = failureToError(failure)
    const ended = this.#endedTransactions.set(transaction, error)
    if (ended.size > STREAM_REQUESTS_MAX) ended.delete(ended.keys().next().value!)
    for (const kept of this.#keptAlive) if (kept.transaction === transaction) kept.onEnded?.(error)
  }

  #onClosed(error: Error | undefined): void {
    if (this.#closeError) return
    this.#closeError = new ConnectionLostError(`node ${this.nodeId} (${this.address})`, error)
    this.#silence.stop()
    this.#keepAliveTimer?.cancel()
    for (const listener of this.#closedListeners) listener()
    for (const [id] of this.#pending.entries()) this.#remove(id)?.reject(this.#closeError)
    this.#wakeAll()
  }
}

/** Every chunk of rows but the last is longer, because it has 1,024 rows or is full. */
const PACED_FRAME_BYTES_MIN = 1024

const PROBE: ClientRequestBody = { kind: 'status', value: { withoutDatabases: true } }

function noAnswer(): QuorumliteError {
  const silentMs = SILENCE_MS + PROBE_OVERDUE_MS + PROBE_TIMEOUT_MS
  return new QuorumliteError('UNAVAILABLE', `received no data from the node for ${silentMs} ms`)
}

/**
 * Decodes the answer to a write. This happens on arrival, so that a malformed result closes the
 * connection and the write is sent again.
 */
export function readOutcome(answer: ClientResponseBody): RecordedOutcome {
  const { position, result } = expectAnswer(answer, 'writeResult')
  return { position, result: decodeRecordedResult(result) }
}

function lateAnswer(onLate: (body: ClientResponseBody) => void): PendingRequest {
  const read = (body: ClientResponseBody): true => {
    onLate(body)
    return true
  }
  return { read, resolve: ignore, reject: ignore, unsubscribe: ignore, isLimited: false }
}

function ignore(): void {}

/**
 * The kinds of requests that wait while too many of them are pending. The other kinds complete or
 * cancel such requests, so they must never wait for them.
 */
const LIMITED_KINDS: ReadonlySet<ClientRequestBody['kind']> = new Set([
  'write',
  'query',
  'export',
  'pages',
  'begin',
])

/**
 * Returns the value of an answer.
 *
 * @throws QuorumliteError MALFORMED if the answer is not of the given kind
 */
export function expectAnswer<Kind extends AnswerKind>(
  body: ClientResponseBody,
  kind: Kind,
): AnswerOf<Kind> {
  if (isOfKind(body, kind)) return body.value
  throw malformed(`unexpected response type: expected '${kind}', got '${body.kind}'`)
}

function isOfKind<Kind extends AnswerKind>(
  body: ClientResponseBody,
  kind: Kind,
): body is Extract<ClientResponseBody, { kind: Kind }> & { readonly value: AnswerOf<Kind> } {
  return body.kind === kind
}
