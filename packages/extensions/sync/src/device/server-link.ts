// The two requests of a device, with their time limits.

import type { SyncOptions } from '../api/device.ts'
import { messageOf, SyncError, type SyncProblem } from '../api/sync-error.ts'
import {
  HEARTBEAT_MS,
  PROTOCOL,
  PUSH_BYTES_MAX,
  PUSH_MUTATIONS_MAX,
  type PullEvent,
  type PushResponse,
} from '../protocol/messages.ts'
import type { PendingMutation, QueueState } from './mutation-queue.ts'
import { type DeviceClock, onAbort } from './waiting.ts'

/** A request is given up when the server has sent nothing for this long. */
const SILENCE_MS = 3 * HEARTBEAT_MS
/** An upper bound for the JSON around each mutation of a push, and around all of them. */
const FRAME_BYTES = 100

/** An event, and the length of its text. */
export type ReceivedEvent = PullEvent & { readonly chars: number }

/**
 * Asks whether a pull may stay open. Resolves with a function to call when that pull has ended, or
 * with undefined if its connection is needed for other requests.
 */
export type ReserveStream = () => Promise<(() => void) | undefined>

/** All its errors are SyncErrors: those of the handler, or UNAVAILABLE. */
export class ServerLink {
  readonly #options: SyncOptions
  readonly #clock: DeviceClock
  readonly #reserveStream: ReserveStream

  constructor(options: SyncOptions, clock: DeviceClock, reserveStream: ReserveStream) {
    this.#options = options
    this.#clock = clock
    this.#reserveStream = reserveStream
  }

  /** Sends as many of the mutations as fit, and resolves with the server's `last`. */
  async push(
    state: QueueState,
    mutations: readonly PendingMutation[],
    signal: AbortSignal,
  ): Promise<number> {
    let bytes = FRAME_BYTES
    const texts = mutations
      .slice(0, PUSH_MUTATIONS_MAX)
      .filter((it) => (bytes += it.bytes + FRAME_BYTES) <= PUSH_BYTES_MAX)
      .map(
        ({ number, name, args }) =>
          `{"number":${number},"name":${JSON.stringify(name)}${args && `,"args":${args}`}}`,
      )
    const body = `{"confirmed":${state.confirmed},"mutations":[${texts.join()}]}`
    let text = ''
    for await (const chunk of this.#request('push', state, { body }, signal)) text += chunk
    const last = parse<PushResponse>(text)?.last
    if (typeof last === 'number') return last
    throw this.#notTheHandler()
  }

  /**
   * Yields the events after a cursor, or those of a snapshot. If the stream may not stay open, it
   * ends when the device is current. Otherwise it ends only with an error.
   */
  async *pull(
    state: QueueState,
    after: string | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<ReceivedEvent, void> {
    const release = await this.#reserveStream()
    try {
      for await (const event of this.#readEvents(state, after, signal)) {
        yield event
        if (!release && 'current' in event) return
      }
    } finally {
      release?.()
    }
  }

  async *#readEvents(
    state: QueueState,
    after: string | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<ReceivedEvent, never> {
    let rest = ''
    let hasEvents = false
    for await (const chunk of this.#request('pull', state, { after }, signal)) {
      const lines = chunk.split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop()!
      for (const line of lines) {
        if (!line.startsWith('data:')) continue
        const event = parse<PullEvent>(line.slice('data:'.length))
        if (!event) throw this.#notTheHandler()
        hasEvents = true
        yield { ...event, chars: line.length }
      }
    }
    // Many servers answer an unknown path with their start page.
    if (!hasEvents) throw this.#notTheHandler()
    throw new SyncError('UNAVAILABLE', 'the server has closed the connection')
  }

  /** Yields the text of a successful response as it arrives. */
  async *#request(
    path: string,
    { device, user }: QueueState,
    { after, body }: { after?: string | undefined; body?: string },
    outer: AbortSignal,
  ): AsyncGenerator<string, void> {
    const { url, name, headers, fetch: send = fetch } = this.#options
    const query = new URLSearchParams({ protocol: PROTOCOL, name, device })
    if (user !== undefined) query.set('user', user)
    if (after !== undefined) query.set('after', after)
    const request = new AbortController()
    const within = <T>(work: T | Promise<T>): Promise<T> => this.#within(work, outer)
    let reader: ReadableStreamDefaultReader<Uint8Array> | undefined
    try {
      const own = await within(headers?.())
      const response = await within(
        send(`${url.replace(/\/$/, '')}/${path}?${query.toString()}`, {
          signal: request.signal,
          ...(body === undefined
            ? { headers: { ...own, accept: 'text/event-stream' } }
            : { headers: { ...own, 'content-type': 'application/json' }, method: 'POST', body }),
        }),
      )
      if (!response.ok) throw toError(url, response.status, await within(response.text()))
      reader = response.body!.getReader()
      const decoder = new TextDecoder()
      for (let read; !(read = await within(reader.read())).done;)
        yield decoder.decode(read.value, { stream: true })
      reader = undefined
    } catch (cause) {
      request.abort()
      if (cause instanceof SyncError) throw cause
      // The message of Node is always "fetch failed", and its cause has the reason.
      const reason = (cause as { cause?: Error } | undefined)?.cause?.message || messageOf(cause)
      throw new SyncError('UNAVAILABLE', `cannot reach ${url}: ${reason}`, { cause })
    } finally {
      reader?.cancel().catch(() => undefined)
    }
  }

  #notTheHandler(): SyncError {
    return new SyncError(
      'UNAVAILABLE',
      `the answer of ${this.#options.url} does not come from the sync handler`,
    )
  }

  /** Waits for `work`, but not beyond the time limit or the signal, which `work` may ignore. */
  #within<T>(work: T | Promise<T>, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel()
        stop()
        reject(new Error('it does not answer'))
      }
      const timer = this.#clock.setTimer(SILENCE_MS, end)
      const stop = onAbort(signal, end)
      void Promise.resolve(work).then(resolve, reject).then(end)
      if (signal.aborted) end()
    })
  }
}

function parse<T>(text: string): T | undefined {
  try {
    return JSON.parse(text) as T
  } catch {
    return undefined
  }
}

/** A response may also come from a proxy, or from a login in front of the handler. */
function toError(url: string, status: number, text: string): SyncError {
  const error = parse<{ error?: SyncProblem }>(text)?.error
  if (typeof error?.code === 'string') return new SyncError(error.code, error.message)
  const code = status === 401 ? 'AUTHENTICATION_FAILED' : 'UNAVAILABLE'
  return new SyncError(code, `${url} has answered with status ${status}`)
}
