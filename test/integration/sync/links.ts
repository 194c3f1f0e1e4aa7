// Ways between a device and a handler that are worse than a call of its `fetch`.

import { type Clock, sleep } from '@quorumlite/runtime'

export type Fetch = (url: string, init: RequestInit) => Promise<Response>

/** Breaks each response after this many bytes. */
export function breakingAfter(bytes: number, send: Fetch, onBreak?: () => void): Fetch {
  return async (url, init) => {
    const response = await send(url, init)
    const reader = response.body!.getReader() as ReadableStreamDefaultReader<Uint8Array>
    let left = bytes
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      if (left <= 0) {
        onBreak?.()
        await reader.cancel()
        throw new TypeError('the link has broken')
      }
      const { done, value } = await reader.read()
      if (done) return controller.close()
      controller.enqueue(value.subarray(0, left))
      left -= value.length
    }
    const source = { pull, cancel: () => reader.cancel() }
    return new Response(new ReadableStream(source, { highWaterMark: 0 }), response)
  }
}

/** Passes a response on only when it has ended, as some proxies do. */
export function buffering(send: Fetch): Fetch {
  return async (url, init) => {
    const response = await send(url, init)
    return new Response(await response.text(), response)
  }
}

/** A request arrives when its last byte has been sent, unless the device has given it up before. */
export function withUplink(bytesPerMs: number, clock: Clock, send: Fetch): Fetch {
  return async (url, init) => {
    const { body, signal } = init as { body?: string; signal: AbortSignal }
    if (body) await sleep(clock, body.length / bytesPerMs, signal)
    signal.throwIfAborted()
    return send(url, init)
  }
}
