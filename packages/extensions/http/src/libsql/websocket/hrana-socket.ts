// Hrana over one WebSocket. Messages are parsed and planned one at a time, in the order of their
// arrival, because they share stored SQL. Then each runs in the queue of its stream, with the same
// code as over HTTP. Each message has an exchange of its own, until its response is written.

import { onAbort } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import type { TokenClient } from '../../auth/token-client.ts'
import { BODY_COPIES, parseBody } from '../../routing/body-reader.ts'
import { type Carrier, Exchange, gone } from '../../exchange/exchange.ts'
import { badRequest, describeError, endsClient } from '../../exchange/http-error.ts'
import type { Pieces } from '../../json/encode-rows.ts'
import type { GatewayContext } from '../../routing/route-context.ts'
import { GatewaySession } from '../../sql/gateway-session.ts'
import { RequestScope } from '../../sql/request-scope.ts'
import { type Step, toSqlError } from '../../sql/step-runner.ts'
import { encodeError } from '../encode.ts'
import { SOCKET_MESSAGE, type SocketRequest } from '../messages.ts'
import { type Answer, encodeResponse, Pipeline } from '../pipeline.ts'
import { StoredSql, Stream } from '../stream.ts'
import { CLOSE_CODES, type MessageSocket } from './message-socket.ts'
import { SocketStream } from './socket-stream.ts'

/**
 * Reading pauses when this many messages are awaiting a response, or when they use this fraction of
 * a principal's memory. TCP backpressure then slows the client down.
 */
const PENDING_MAX = 1024
const PENDING_MEMORY_PART = 1 / 4
/** Each change of the token leaves clean-ups for the end of the connection. */
const LOGIN_BYTES = 256

/** What is left to do for a request after it is planned. Without a stream, it need not wait. */
interface Task {
  readonly stream?: SocketStream
  readonly run?: () => Promise<Answer | void> | void
  /** Set if the request's exchange outlasts its response, as that of a cursor. */
  readonly keepsExchange?: boolean
}

export class HranaSocket {
  readonly #socket: MessageSocket
  /** The exchange of the handshake. It holds the streams and the stored SQL, and can be revoked. */
  readonly #connection: Exchange
  readonly #database: string
  readonly #context: GatewayContext
  readonly #carrier: Carrier
  readonly #stored = new StoredSql()
  readonly #streams = new Map<number, SocketStream>()
  readonly #cursors = new Map<number, SocketStream>()
  /** The streams that the client has closed, each with a promise that resolves when it has ended. */
  readonly #closing = new Map<SocketStream, Promise<void>>()
  #login: { readonly token: string; readonly caller: TokenClient } | undefined
  #pending = 0
  #pendingBytes = 0
  #onAnswered: (() => void) | undefined
  /** Set when no further request is accepted. The socket closes when the pending ones are answered. */
  #ending: { readonly code: number; readonly reason: string } | undefined

  constructor(
    socket: MessageSocket,
    connection: Exchange,
    database: string,
    context: GatewayContext,
  ) {
    this.#socket = socket
    this.#connection = connection
    this.#database = database
    this.#context = context
    this.#carrier = {
      signal: connection.signal,
      get hasUnread() {
        return socket.hasUnread
      },
      abort: () => connection.giveWay(),
    }
    connection.isReceiving = true
    connection.onRevoked = (cause) => this.#end(CLOSE_CODES.refused, cause.message)
  }

  /** Serves the client until the connection has ended. */
  async serve(): Promise<void> {
    const { draining, closing, budget } = this.#context
    using _draining = onAbort(draining, () =>
      this.#end(CLOSE_CODES.goingAway, 'the gateway is shutting down'),
    )
    using _closing = onAbort(closing, () => this.#connection.giveWay())
    using _gone = onAbort(this.#connection.signal, () => {
      this.#end(CLOSE_CODES.goingAway, '')
      this.#onAnswered?.()
    })
    const bytesMax = budget.principalBytesMax * PENDING_MEMORY_PART
    for await (const bytes of this.#socket.messages()) {
      if (!this.#ending) await this.#receive(bytes)
      while (!this.#ending && (this.#pending >= PENDING_MAX || this.#pendingBytes > bytesMax))
        await new Promise<void>((resolve) => (this.#onAnswered = resolve))
    }
    this.#connection.giveWay()
  }

  /**
   * Parses and plans a message. If that fails for the protocol or for lack of memory, the connection
   * ends: skipping a BEGIN, for example, would let the statements after it commit one by one.
   */
  async #receive(bytes: Buffer): Promise<void> {
    const { budget, limits } = this.#context
    const exchange = new Exchange(budget, this.#carrier, this.#connection.address, 0)
    this.#addPending(1, 0)
    try {
      const caller = this.#login?.caller
      if (caller) exchange.logIn(caller.principal)
      if (caller?.verification) await caller.verification
      exchange.hold(bytes.length * BODY_COPIES)
      const message = await parseBody(SOCKET_MESSAGE, bytes, exchange)
      if (message.type === 'hello') await this.#greet(message.jwt?.trim() ?? '', exchange)
      else if (!caller) throw badRequest('the first WebSocket message must be hello')
      else {
        const scope = new RequestScope(exchange, limits)
        const task = await this.#plan(message.request, scope, caller)
        if (!this.#ending) return this.#start(message.request_id, message.request.type, task, scope)
      }
    } catch (error) {
      this.#fail(error)
    }
    exchange.end()
    this.#addPending(-1, 0)
  }

  async #greet(token: string, exchange: Exchange): Promise<void> {
    try {
      if (this.#login?.token !== token) {
        this.#connection.hold(LOGIN_BYTES)
        const caller = await this.#context.logIn(token, this.#connection)
        await caller.authorize(this.#connection, { role: 'read', database: this.#database })
        this.#connection.onEnd(() => caller.removeUser(this.#connection))
        for (const stream of this.#streams.values()) stream.changeCaller(caller)
        if (this.#login?.caller !== caller) this.#login?.caller.removeUser(this.#connection)
        this.#login = { token, caller }
      }
      await this.#socket.send(['{"type":"hello_ok"}'].values(), exchange)
    } catch (error) {
      const message = `{"type":"hello_error","error":${encodeError(toSqlError(error))}}`
      await this.#socket.send([message].values(), exchange)
      throw error
    }
  }

  async #plan(request: SocketRequest, scope: RequestScope, caller: TokenClient): Promise<Task> {
    const { exchange } = scope
    switch (request.type) {
      case 'store_sql':
      case 'close_sql': {
        const bytesBefore = this.#stored.bytes
        if (request.type === 'close_sql') this.#stored.forget(request.sql_id)
        else await exchange.run(this.#stored.store(request.sql_id, request.sql))
        this.#connection.release(bytesBefore)
        this.#connection.hold(this.#stored.bytes)
        return {}
      }
      case 'open_stream': {
        if (this.#streams.has(request.stream_id)) throw badRequest('the stream is already open')
        const session = new GatewaySession(caller.clientFor(exchange.address), this.#database)
        const stream = new Stream(session, undefined, this.#stored)
        this.#streams.set(
          request.stream_id,
          new SocketStream(stream, caller, this.#connection, this.#context.limits),
        )
        return {}
      }
      case 'close_stream': {
        const stream = find(this.#streams, request.stream_id, 'stream')
        this.#streams.delete(request.stream_id)
        if (stream.cursorId !== undefined) this.#cursors.delete(stream.cursorId)
        return this.#planClose(stream)
      }
      case 'fetch_cursor': {
        const stream = find(this.#cursors, request.cursor_id, 'cursor')
        const fetch = async (): Promise<Answer> => ({
          type: request.type,
          fields: await stream.fetchCursor(request.max_count, exchange),
        })
        return { stream, run: () => stream.use([], fetch) }
      }
      case 'close_cursor': {
        const stream = this.#cursors.get(request.cursor_id)
        if (!stream) return {}
        this.#cursors.delete(request.cursor_id)
        stream.cursorId = undefined
        return { stream, run: () => stream.closeCursor() }
      }
      default:
        return this.#planStatements(request, scope)
    }
  }

  /** A client does not wait for the response, so a failure has to end the connection. */
  #planClose(stream: SocketStream): Task {
    const ended = Promise.withResolvers<void>()
    this.#closing.set(stream, ended.promise)
    stream.enqueue(async () => {
      await stream.stream.session.end().catch((error: unknown) => this.#fail(error))
      this.#closing.delete(stream)
      ended.resolve()
    })
    return { stream, run: () => stream.close() }
  }

  async #planStatements(
    request: Exclude<
      Extract<SocketRequest, { stream_id: number }>,
      { type: 'open_stream' | 'close_stream' }
    >,
    scope: RequestScope,
  ): Promise<Task> {
    const { exchange } = scope
    // The statements must not overtake the report of a pragma that was meant for them.
    for (const [closed, ended] of this.#closing)
      if (closed.stream.session.memory.hasUnusedOff) await ended
    const stream = find(this.#streams, request.stream_id, 'stream')
    if (stream.cursorId !== undefined) throw badRequest('the stream has an open cursor')
    if (request.type === 'open_cursor') {
      if (this.#cursors.has(request.cursor_id)) throw badRequest('the cursor is already open')
      const steps = await exchange.run(stream.stream.toSteps(request.batch, scope))
      holdTexts(steps, exchange)
      this.#cursors.set((stream.cursorId = request.cursor_id), stream)
      const run = () => stream.use(steps, () => stream.openCursor(steps, scope))
      return { stream, run, keepsExchange: true }
    }
    const pipeline = await exchange.run(Pipeline.plan([request], stream.stream, scope))
    holdTexts(pipeline.steps, exchange)
    if (request.type === 'describe' && typeof request.sql_id === 'number')
      exchange.hold(2 * (this.#stored.get(request.sql_id)?.sql.length ?? 0))
    const run = () => stream.use(pipeline.steps, () => pipeline.run(scope))
    return { stream, run: () => run().then(() => pipeline.firstAnswer) }
  }

  /** Runs a task after the earlier ones of its stream, and sends the response. */
  #start(requestId: number, type: string, task: Task, scope: RequestScope): void {
    const { exchange } = scope
    const { bytes } = exchange.holding
    this.#addPending(0, bytes)
    const answer = async (): Promise<void> => {
      let isKept = false
      try {
        let outcome: Answer
        try {
          if (exchange.signal.aborted && type !== 'close_stream') throw gone()
          isKept = task.keepsExchange ?? false
          outcome = (await task.run?.()) ?? { type, fields: '' }
        } catch (error) {
          outcome = { error: toSqlError(error) }
        }
        await this.#socket.send(encodeAnswer(requestId, outcome), exchange)
        if ('error' in outcome && endsClient(outcome.error))
          (task.stream ?? this.#login!).caller.end(outcome.error as QuorumliteError)
      } catch (error) {
        this.#fail(error)
      }
      if (!isKept) exchange.end()
      this.#addPending(-1, -bytes)
    }
    if (task.stream) task.stream.enqueue(answer)
    else void answer()
  }

  #addPending(count: number, bytes: number): void {
    this.#pending += count
    this.#pendingBytes += bytes
    // A connection that is only waiting for its client can be evicted by the budget, or closed by a
    // revocation.
    this.#connection.isReceiving = this.#pending === 0 || this.#socket.hasUnread
    if (count > 0) return
    this.#onAnswered?.()
    if (this.#ending && this.#pending === 0) this.#finish()
  }

  #fail(error: unknown): void {
    const { status, body } = describeError(error)
    if (status === 500)
      this.#context.options.logger?.error({ err: error }, 'WebSocket request failed')
    const { malformed, failed, busy, refused } = CLOSE_CODES
    const code = { 400: malformed, 429: busy, 500: failed, 503: busy }[status] ?? refused
    this.#end(code, `${body.code}: ${body.message}`)
  }

  /** Stops accepting requests. Each stream is closed once its queued requests have finished. */
  #end(code: number, reason: string): void {
    if (this.#ending) return
    this.#ending = { code, reason }
    this.#closeStreams()
    if (this.#pending === 0) this.#finish()
  }

  #finish(): void {
    // A message that was being planned when the end began may have opened another stream.
    this.#closeStreams()
    this.#socket.close(this.#ending!.code, this.#ending!.reason)
  }

  #closeStreams(): void {
    for (const stream of this.#streams.values()) stream.enqueue(() => stream.close())
    this.#streams.clear()
  }
}

function find(streams: ReadonlyMap<number, SocketStream>, id: number, kind: string): SocketStream {
  const stream = streams.get(id)
  if (!stream) throw badRequest(`${kind} ${id} is not open`)
  return stream
}

/** A waiting request keeps its texts in memory, even if the client closes them as stored SQL. */
function holdTexts(steps: readonly Step[], exchange: Exchange): void {
  let chars = 0
  for (const { sql } of new Set(steps.map(({ parsed }) => parsed))) chars += sql.length
  exchange.hold(2 * chars)
}

function* encodeAnswer(requestId: number, answer: Answer): Pieces {
  if ('error' in answer)
    yield `{"type":"response_error","request_id":${requestId},"error":${encodeError(answer.error)}}`
  else
    yield* encodeResponse(
      answer,
      `{"type":"response_ok","request_id":${requestId},"response":`,
      '}',
    )
}
