import { systemClock, type Timer } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import type { TokenClient } from '../../auth/token-client.ts'
import type { Exchange } from '../../exchange/exchange.ts'
import { HttpError } from '../../exchange/http-error.ts'
import type { GatewayLimits } from '../../options.ts'
import { GatewaySession } from '../../sql/gateway-session.ts'
import type { RequestScope } from '../../sql/request-scope.ts'
import type { Step } from '../../sql/step-runner.ts'
import { tooIdle } from '../batons.ts'
import { Cursor, CURSOR_END } from '../cursor.ts'
import type { Stream } from '../stream.ts'

/** The estimated memory of a stream without a transaction. */
const IDLE_STREAM_BYTES = 4096
/** A response to `fetch_cursor` gets no further entry beyond this length. */
const FETCH_CHARS = 256 * 1024

interface OpenCursor {
  readonly lines: AsyncGenerator<string, void>
  /** The exchange of `open_cursor`, which holds the memory of the cursor until it is closed. */
  readonly exchange: Exchange
  /** Entries that were produced but not fetched, and the beginning of the one after them. */
  entries: string[]
  rest: string
}

/**
 * A stream of a WebSocket, whose requests run in the order of their arrival.
 *
 * A client may send statements before it knows the outcome of their BEGIN. So this class never calls
 * the session's `endRequest`: after a failed BEGIN, statements fail until ROLLBACK or another BEGIN.
 */
export class SocketStream {
  readonly stream: Stream
  /** The token with which its statements run. */
  caller: TokenClient
  #nextCaller: TokenClient | undefined
  /** The number of the cursor that the client has opened and not closed, as of its last message. */
  cursorId: number | undefined
  /** The exchange of the WebSocket, which holds the memory of its streams. */
  readonly #connection: Exchange
  readonly #limits: GatewayLimits
  #heldBytes = IDLE_STREAM_BYTES
  #last: Promise<void> = Promise.resolve()
  #idleTimer: Timer | undefined
  #cursor: OpenCursor | undefined

  /** @throws the errors of `Exchange.hold` */
  constructor(stream: Stream, caller: TokenClient, connection: Exchange, limits: GatewayLimits) {
    connection.hold(IDLE_STREAM_BYTES)
    this.stream = stream
    this.caller = caller
    this.#connection = connection
    this.#limits = limits
  }

  /** Runs `work`, which must not reject, after all earlier requests have finished. */
  enqueue(work: () => Promise<void> | void): void {
    this.#last = this.#last.then(work)
  }

  /** Uses another token after the queued requests. An open transaction keeps its token to its end. */
  changeCaller(next: TokenClient): void {
    this.caller.addUser(this, { role: 'read', database: this.stream.session.database })
    this.enqueue(() => {
      this.#nextCaller = next
      this.#useNextCaller()
    })
  }

  /** Called if the previous token loses its permissions while this stream still uses it. */
  revoke(cause: QuorumliteError): void {
    const { session } = this.stream
    if (!session.isAutocommit && !session.failure) session.fail(cause)
    this.enqueue(() => this.closeCursor())
  }

  /** Calls `work`, which runs `steps`. Afterwards, the time limits of an idle stream begin again. */
  async use<T>(steps: readonly Step[], work: () => Promise<T>): Promise<T> {
    this.#idleTimer?.cancel()
    this.#useNextCaller()
    const bytes = IDLE_STREAM_BYTES + this.stream.prepare(steps)
    this.#connection.count(bytes - this.#heldBytes)
    this.#heldBytes = bytes
    try {
      return await work()
    } finally {
      this.#watchIdleTime()
    }
  }

  /** Runs the steps that are not streamed. The cursor then ends the exchange of `scope`. */
  async openCursor(steps: readonly Step[], scope: RequestScope): Promise<void> {
    const cursor = new Cursor(steps, this.stream.session, scope)
    this.#cursor = { lines: cursor.lines(), exchange: scope.exchange, entries: [], rest: '' }
    await cursor.start()
  }

  /** Returns the JSON text of the fields `entries` and `done`, whose memory `exchange` holds. */
  async fetchCursor(countMax: number, exchange: Exchange): Promise<string> {
    const cursor = this.#cursor
    if (!cursor)
      throw new HttpError(400, 'STREAM_EXPIRED', 'the cursor failed to open or has expired')
    let isDone = false
    for (let chars = 0; cursor.entries.length < countMax && !isDone;) {
      if (chars > FETCH_CHARS && cursor.entries.length > 0) break
      if (exchange.isDue) await exchange.nextQuantum()
      const { value: text } = await cursor.lines.next()
      isDone = text === undefined || text === CURSOR_END
      if (!text || isDone) continue
      cursor.exchange.count(2 * text.length)
      chars += text.length
      const lines = text.split('\n')
      lines[0] = cursor.rest + lines[0]!
      cursor.rest = lines.pop()!
      cursor.entries.push(...lines)
    }
    const entries = cursor.entries.splice(0, countMax).join(',')
    if (entries) cursor.exchange.release(2 * (entries.length + 1))
    exchange.count(4 * entries.length)
    return `,"entries":[${entries}],"done":${isDone}`
  }

  closeCursor(): void {
    this.#cursor?.lines.return().catch(() => undefined)
    this.#cursor?.exchange.end()
    this.#cursor = undefined
  }

  /** Rolls back an open transaction, and releases the memory of the stream. */
  close(): void {
    this.#idleTimer?.cancel()
    this.closeCursor()
    this.stream.session.close()
    this.#connection.release(this.#heldBytes)
    this.#heldBytes = 0
    this.caller.removeUser(this)
  }

  #useNextCaller(): void {
    const { session } = this.stream
    const next = this.#nextCaller
    if (!next || !session.isAutocommit || this.#cursor) return
    const client = next.clientFor(this.#connection.address)
    this.stream.session = new GatewaySession(
      client,
      session.database,
      session.settings,
      session.memory,
    )
    session.close()
    this.caller.removeUser(this)
    this.caller = next
    this.#nextCaller = undefined
  }

  #watchIdleTime(): void {
    const { session } = this.stream
    const isOpen = (): boolean => !session.isAutocommit && !session.failure
    if (!isOpen() && !this.#cursor) return
    const limit = session.holdsWriteLock ? 'transactionIdleMs' : 'streamIdleMs'
    this.#idleTimer = systemClock.setTimer(this.#limits[limit], () => {
      // A transaction that no longer holds the write lock gets the longer limit.
      if (limit === 'transactionIdleMs' && !session.holdsWriteLock) return this.#watchIdleTime()
      this.closeCursor()
      if (isOpen()) session.fail(tooIdle(this.#limits[limit], limit))
    })
  }
}
