// Server-sent events: https://html.spec.whatwg.org/multipage/server-sent-events.html

import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { endsClient } from '../authenticate.ts'
import { SMALL_BODY_BYTES, tooManyBodies } from '../body-reader.ts'
import type { GatewayContext, RequestContext } from '../context.ts'
import { describeError } from '../http-error.ts'
import { signalOf } from '../sql/request-scope.ts'
import { tooMany } from '../token-clients.ts'

export const EVENTS = 'text/event-stream'

/** No field may have a line break. */
export interface ServerEvent {
  /** Default: `message`. */
  readonly event?: string
  /** A client that connects again sends the last one as `Last-Event-ID`. */
  readonly id?: string
  /** JSON. Without it, the client only remembers `id`. */
  readonly data?: string
}

/**
 * Starts the source of a stream. If it rejects, the request gets the status of that error. `signal`
 * aborts when the stream has ended: the source must then free everything, even if it is never read.
 */
export type OpenEvents = (signal: AbortSignal) => Promise<AsyncIterable<ServerEvent>>

/** Below the 60 s after which common proxies close a silent connection. */
const KEEP_ALIVE_MS = 15_000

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
 * @throws HttpError 429, and the errors of `open`
 */
export async function respondEvents(
  c: RequestContext,
  gateway: GatewayContext,
  open: OpenEvents,
): Promise<Response> {
  // Hono answers HEAD with the handler of GET, and drops the body without cancelling it.
  if (c.req.method === 'HEAD') return c.body(null, 200, HEADERS)
  const stream = new EventStream(c, gateway)
  try {
    return c.body(stream.toBody(await open(stream.signal)), 200, HEADERS)
  } catch (error) {
    stream.end()
    throw gateway.draining.aborted ? new QuorumliteError('CLOSED', 'the gateway closes') : error
  }
}

class EventStream {
  readonly #c: RequestContext
  readonly #gateway: GatewayContext
  readonly #ended = new AbortController()
  /** Of the memory of the event that the client has not read yet. */
  #release: (() => void) | undefined
  /** Of the memory of the request, which its source keeps. */
  readonly #releaseRequest: (() => void) | undefined

  constructor(c: RequestContext, gateway: GatewayContext) {
    const { caller, body } = c.var
    if (caller.eventStreams >= gateway.limits.eventStreamsPerTokenMax)
      throw tooMany('the token has too many streams of events (limit eventStreamsPerTokenMax)')
    if (body.heldBytes > SMALL_BODY_BYTES) {
      this.#releaseRequest = body.holdResponse(body.heldBytes)
      if (!this.#releaseRequest) throw tooManyBodies()
    }
    this.#c = c
    this.#gateway = gateway
    caller.eventStreams++
    caller.users++
    for (const signal of [signalOf(c), gateway.draining]) {
      if (signal.aborted) this.end()
      else signal.addEventListener('abort', () => this.end(), { signal: this.signal })
    }
  }

  get signal(): AbortSignal {
    return this.#ended.signal
  }

  end(): void {
    if (this.signal.aborted) return
    this.#ended.abort()
    this.#release?.()
    this.#release = undefined
    this.#releaseRequest?.()
    this.#c.var.caller.eventStreams--
    this.#gateway.clients.release(this.#c.var.caller)
  }

  toBody(source: AsyncIterable<ServerEvent>): ReadableStream<Uint8Array> {
    const events = source[Symbol.asyncIterator]()
    let isCancelled = false
    return new ReadableStream(
      {
        // The headers leave with the first bytes. Hono keeps the first two chunks until the stream ends.
        start: (controller) => {
          for (const line of ['retry: 1000\n', '\n']) controller.enqueue(Buffer.from(line))
        },
        pull: async (controller) => {
          const timer = this.#keepAlive(controller, () => isCancelled)
          const value = await this.#nextText(events).finally(() => timer.cancel())
          if (isCancelled) return
          if (value === undefined) controller.close()
          else controller.enqueue(Buffer.from(value))
        },
        cancel: () => {
          isCancelled = true
          this.end()
          events.return?.().catch(() => undefined)
        },
      },
      { highWaterMark: 0 },
    )
  }

  #keepAlive(controller: ReadableStreamDefaultController<Uint8Array>, isOver: () => boolean) {
    const send = (): void => {
      if (isOver()) return
      if (controller.desiredSize === 0) controller.enqueue(Buffer.from(':\n\n'))
      timer = systemClock.setTimer(KEEP_ALIVE_MS, send)
    }
    let timer = systemClock.setTimer(KEEP_ALIVE_MS, send)
    return { cancel: () => timer.cancel() }
  }

  /** Undefined after the last event. Not a generator, which would keep each event in memory until the next. */
  async #nextText(events: AsyncIterator<ServerEvent>): Promise<string | undefined> {
    this.#release?.()
    this.#release = undefined
    try {
      const next = this.signal.aborted ? undefined : await events.next()
      if (!next || next.done || this.signal.aborted) {
        this.end()
        return undefined
      }
      const text = encodeEvent(next.value)
      if (text.length > SMALL_BODY_BYTES) {
        this.#release = this.#c.var.body.holdResponse(text.length)
        if (!this.#release) throw tooManyBodies()
      }
      return text
    } catch (err) {
      if (this.signal.aborted) return undefined
      const { status, body } = describeError(err)
      if (status === 500) this.#gateway.options.logger?.error({ err }, 'a stream has failed')
      if (endsClient(err)) this.#gateway.clients.discard(this.#c.var.caller)
      this.end()
      return encodeEvent({ event: 'error', data: JSON.stringify(body) })
    }
  }
}

function encodeEvent({ event, id, data }: ServerEvent): string {
  const line = (name: string, value: string | undefined): string =>
    value === undefined ? '' : `${name}: ${value}\n`
  return `${line('event', event)}${line('id', id)}${line('data', data)}\n`
}
