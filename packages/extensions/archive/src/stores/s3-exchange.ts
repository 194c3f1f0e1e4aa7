import { type Clock, settlesWithin } from '@quorumlite/runtime'
import { throwIfAborted } from '@quorumlite/wire'
import type { HttpRequest } from './aws-connections.ts'
import type { HttpResponse } from './s3-responses.ts'

/** One attempt of a request, which limits each wait for the store. */
export class Exchange {
  readonly timeoutMs: number
  request: HttpRequest | undefined
  response: HttpResponse | undefined
  readonly #clock: Clock
  readonly #signal: AbortSignal

  constructor(clock: Clock, signal: AbortSignal, timeoutMs: number) {
    this.#clock = clock
    this.#signal = signal
    this.timeoutMs = timeoutMs
  }

  async wait<Result>(step: Promise<Result>, awaited: string, timeoutMs: number): Promise<Result> {
    if (await settlesWithin(this.#clock, timeoutMs, step, this.#signal)) return await step
    throwIfAborted(this.#signal)
    throw new Error(`no ${awaited} within ${Math.round(timeoutMs)} ms`)
  }

  /** Reads the response's body. A socket timeout would also count the pauses of a slow consumer. */
  chunks(toError: (cause: unknown) => Error): AsyncGenerator<Uint8Array, undefined> {
    const body = this.response!.body as AsyncIterable<Uint8Array> | null
    return this.#timed(body?.[Symbol.asyncIterator](), toError)
  }

  async *#timed(
    iterator: AsyncIterator<Uint8Array, unknown> | undefined,
    toError: (cause: unknown) => Error,
  ): AsyncGenerator<Uint8Array, undefined> {
    if (!iterator) return
    for (;;) {
      const next = await this.wait(iterator.next(), 'response', this.timeoutMs).catch(
        (cause: unknown) => Promise.reject(toError(cause)),
      )
      if (next.done) return
      yield next.value
    }
  }
}
