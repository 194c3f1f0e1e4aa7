// Server-sent events: https://html.spec.whatwg.org/multipage/server-sent-events.html

import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { GatewayContext, RequestContext } from '../context.ts'
import { describeError, endsClient } from '../http-error.ts'
import { PIECE_CHARS, type Pieces } from '../json/encode-rows.ts'
import { joined, toBodyStream } from '../respond.ts'

export const EVENTS = 'text/event-stream'

/** No field may have a line break. */
export interface ServerEvent {
  /** Default: `message`. */
  readonly event?: string
  /** A client that connects again sends the last one as `Last-Event-ID`. */
  readonly id?: string
  /** JSON. Without it, the client only remembers `id`. */
  readonly data?: string | Pieces
  /** The memory that stays in use until the client has read the event. */
  readonly heldBytes?: number
}

/**
 * Starts the source of a stream. If it rejects, the request gets the status of that error. `signal`
 * aborts when the stream has ended: the source must then free everything, even if it is never read.
 */
export type OpenEvents = (signal: AbortSignal) => Promise<AsyncIterable<ServerEvent>>

/** Below the 60 s after which common proxies close a silent connection. */
const KEEP_ALIVE_MS = 15_000
/** A source that waits, with its subscription and timers. */
const SOURCE_BYTES = 16 * 1024

const HEADERS = {
  'content-type': EVENTS,
  'cache-control': 'no-store, no-transform',
  // Otherwise nginx collects the events.
  'x-accel-buffering': 'no',
}

/**
 * Answers with events, which are produced as fast as the client reads them. An error of the source
 * becomes a last event `error`, with the body of a failed request.
 *
 * @throws the errors of `Exchange.hold` and of `open`
 */
export async function respondEvents(
  c: RequestContext,
  gateway: GatewayContext,
  open: OpenEvents,
): Promise<Response> {
  // Hono answers HEAD with the handler of GET, and drops the body without cancelling it.
  if (c.req.method === 'HEAD') return c.body(null, 200, HEADERS)
  c.env.exchange.hold(SOURCE_BYTES)
  const stream = new EventStream(c, gateway)
  try {
    const events = (await open(stream.signal))[Symbol.asyncIterator]()
    // The headers leave with the first bytes.
    return c.body(toBodyStream(c, stream.toChunks(events), 'retry: 1000\n\n'), 200, HEADERS)
  } catch (error) {
    stream.end()
    throw gateway.draining.aborted ? new QuorumliteError('CLOSED', 'the gateway closes') : error
  }
}

const DONE = { done: true, value: undefined } as const
const COMMENT = { value: ':\n\n' } as const

class EventStream {
  readonly #c: RequestContext
  readonly #gateway: GatewayContext
  readonly #ended = new AbortController()
  /** The rest of the event that the client is reading. */
  #pieces: Pieces | undefined
  #heldBytes = 0
  #isFetching = false
  #wake: (() => void) | undefined

  constructor(c: RequestContext, gateway: GatewayContext) {
    this.#c = c
    this.#gateway = gateway
    const { exchange } = c.env
    exchange.onEnd(() => this.end())
    for (const signal of [exchange.signal, gateway.draining]) {
      if (signal.aborted) this.end()
      else signal.addEventListener('abort', () => this.end(), { signal: this.signal })
    }
  }

  get signal(): AbortSignal {
    return this.#ended.signal
  }

  end(): void {
    this.#ended.abort()
  }

  /** Not a generator, which would keep each event in memory until the next. */
  toChunks(events: AsyncIterator<ServerEvent>): AsyncIterator<string, void> {
    this.#fetch(events)
    // Within an event, the next one is refused instead.
    this.#c.env.exchange.onRevoked = (cause) => this.#isFetching && this.#fail(cause)
    return {
      next: () => this.#nextChunk(events),
      return: async () => {
        await events.return?.()
        return DONE
      },
    }
  }

  async #nextChunk(events: AsyncIterator<ServerEvent>): Promise<IteratorResult<string, void>> {
    for (;;) {
      const next = this.#pieces?.next()
      if (next && !next.done) return next
      this.#pieces = undefined
      this.#c.env.exchange.release(this.#heldBytes)
      this.#heldBytes = 0
      if (this.signal.aborted) return DONE
      if (!this.#isFetching) this.#fetch(events)
      const hasEvent = await new Promise<boolean>((resolve) => {
        const timer = systemClock.setTimer(KEEP_ALIVE_MS, () => resolve(false))
        this.#wake = () => {
          timer.cancel()
          resolve(true)
        }
      })
      if (!hasEvent) return COMMENT
    }
  }

  /** An event counts from its arrival, also if the client is not reading then. */
  #fetch(events: AsyncIterator<ServerEvent>): void {
    this.#isFetching = true
    const fetch = async (): Promise<IteratorResult<ServerEvent>> => {
      const { revocation } = this.#c.env.exchange
      if (revocation) throw revocation
      return events.next()
    }
    void fetch()
      .then((next) => {
        if (next.done || this.signal.aborted) return this.end()
        const { heldBytes = 0 } = next.value
        // A stream is not ended for a small event, which `SOURCE_BYTES` would cover.
        if (heldBytes > SOURCE_BYTES) this.#c.env.exchange.hold(heldBytes)
        else this.#c.env.exchange.count(heldBytes)
        this.#heldBytes = heldBytes
        this.#isFetching = false
        this.#pieces = joined(encodeEvent(next.value))
      })
      .catch((error: unknown) => this.#fail(error))
      .finally(() => this.#wake?.())
  }

  #fail(err: unknown): void {
    if (this.signal.aborted) return
    const { status, body } = describeError(err)
    if (status === 500) this.#gateway.options.logger?.error({ err }, 'a stream has failed')
    this.#pieces = joined(encodeEvent({ event: 'error', data: JSON.stringify(body) }))
    this.end()
    this.#wake?.()
    if (endsClient(err)) this.#c.var.caller.end(err as QuorumliteError)
  }
}

function* encodeEvent({ event, id, data }: ServerEvent): Pieces {
  if (event !== undefined) yield `event: ${event}\n`
  if (id !== undefined) yield `id: ${id}\n`
  if (data !== undefined) {
    yield 'data: '
    yield* typeof data === 'string' ? slices(data) : data
    yield '\n'
  }
  yield '\n'
}

/** Each slice becomes UTF-8 by itself, so none ends within a surrogate pair. */
function* slices(text: string): Pieces {
  for (let at = 0, end; at < text.length; at = end) {
    end = at + PIECE_CHARS
    if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end++
    yield text.slice(at, end)
  }
}
