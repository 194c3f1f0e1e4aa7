import type { Channel } from '@quorumlite/transport'
import {
  SequentialIdMap,
  encodeClientResponse,
  errorToFailure,
  malformed,
  type ClientResponse,
} from '@quorumlite/wire'
import { assert } from '@quorumlite/runtime'

export type ResponseBody = ClientResponse['body']
export type ChunkBody = Extract<ResponseBody, { kind: 'rows' | 'exportChunk' }>

/** Responds to one request, or to coalesced writes, whose ids are consecutive. */
export class Responder {
  /** Of requests. */
  readonly count: number
  /** Whether the client is in the process of this node. */
  readonly isInProcess: boolean
  readonly #stream: ResponseStream
  readonly #id: number

  constructor(stream: ResponseStream, id: number, count: number) {
    this.count = count
    this.isInProcess = stream.isInProcess
    this.#stream = stream
    this.#id = id
  }

  send(body: ResponseBody): void {
    void this.#stream.send(this.#id, this.count, body, true)
  }

  /** Returns a promise to wait for before the next chunk; undefined if the stream accepts more. */
  sendChunk(body: ChunkBody): Promise<void> | undefined {
    return this.#stream.send(this.#id, this.count, body, body.value.last)
  }

  fail(error: unknown): void {
    const value = errorToFailure(error)
    for (let id = this.#id; id < this.#id + this.count; id++) {
      void this.#stream.send(id, 1, { kind: 'failure', value }, true)
    }
  }

  /** Responds to one of the coalesced writes. */
  at(position: number): Responder {
    return new Responder(this.#stream, this.#id + position, 1)
  }
}

/** The responses on one client stream. */
export class ResponseStream {
  readonly isInProcess: boolean
  readonly #channel: Channel
  /** Requests without their last response. */
  readonly #inFlight = new SequentialIdMap<true>()
  #drained: Promise<void> | undefined

  constructor(channel: Channel, isInProcess: boolean) {
    this.#channel = channel
    this.isInProcess = isInProcess
  }

  get requestsInFlight(): number {
    return this.#inFlight.size
  }

  /** Throws MALFORMED if a request with one of these ids is in progress: their responses could not be told apart. */
  open(id: number, count: number): Responder {
    for (let next = id; next < id + count; next++) {
      if (this.#inFlight.has(next)) throw malformed(`request id ${next} is in use`)
    }
    for (let next = id; next < id + count; next++) this.#inFlight.set(next, true)
    return new Responder(this, id, count)
  }

  /** Responds to `count` requests from `id` on. Reading pauses while the client does not read its responses. */
  send(id: number, count: number, body: ResponseBody, isLast: boolean): Promise<void> | undefined {
    if (!this.#inFlight.has(id)) assert(false, `request ${id} has one last response`)
    const frame = encodeClientResponse({ id, body })
    if (isLast) for (let next = id; next < id + count; next++) this.#inFlight.delete(next)
    if (this.#channel.send(frame)) return undefined
    this.#drained ??= this.#waitUntilDrained()
    return this.#drained
  }

  async #waitUntilDrained(): Promise<void> {
    this.#channel.pause()
    try {
      await this.#channel.drained()
    } catch {
      // The channel is closed.
      return
    }
    this.#drained = undefined
    this.#channel.resume()
  }
}
