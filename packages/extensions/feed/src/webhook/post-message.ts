// Signs and sends one request of a webhook, as Standard Webhooks specifies:
// https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md

import { createHmac } from 'node:crypto'
import { AbortScope, type Clock } from '@quorumlite/runtime'
import type { WebhookOptions } from './options.ts'

export interface Failure {
  /** Why the attempt has failed. The text omits the URL, which may be a secret. */
  readonly reason: string
  readonly cause?: unknown
  /** The delay that the receiver has asked for with Retry-After. */
  readonly retryAfterMs?: number
  /** Whether the receiver has asked for no more requests, with status 410. */
  readonly isGone?: boolean
}

export interface Posting {
  readonly clock: Clock
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Makes one attempt. Resolves with undefined if the receiver has accepted the message. */
export async function postMessage(
  { id, body }: { readonly id: string; readonly body: string },
  options: WebhookOptions,
  { clock, timeoutMs, signal }: Posting,
): Promise<Failure | undefined> {
  const timestamp = String(Math.floor(clock.wallMs() / 1000))
  const signatures = [options.secret].flat().map((it) => sign(it, `${id}.${timestamp}.${body}`))
  const headers = new Headers(options.headers)
  headers.set('content-type', 'application/json')
  headers.set('webhook-id', id)
  headers.set('webhook-timestamp', timestamp)
  headers.set('webhook-signature', signatures.join(' '))
  using request = new AbortScope(signal).abortAfter(clock, timeoutMs)
  try {
    const init = {
      method: 'POST',
      headers,
      body,
      redirect: 'manual',
      signal: request.signal,
    } as const
    const response = await (options.fetch ?? fetch)(options.url, init)
    // The response's body is discarded unread, because it could have any size.
    await response.body?.cancel().catch(() => undefined)
    if (response.ok) return undefined
    const retryAfterMs = toDelayMs(response.headers.get('retry-after') ?? '', clock)
    const advice =
      response.status === 413 ? ': increase its request size limit, or reduce bodyBytesMax' : ''
    return {
      reason: `the receiver returned HTTP status ${response.status}${advice}`,
      retryAfterMs,
      isGone: response.status === 410,
    }
  } catch (cause) {
    if (request.signal.aborted)
      return { reason: `the receiver did not respond within ${timeoutMs} ms` }
    const code = (cause as { cause?: { code?: unknown } } | undefined)?.cause?.code
    return {
      reason: `the request failed${typeof code === 'string' ? ` with ${code}` : ''}`,
      cause,
    }
  }
}

function sign(secret: string, content: string): string {
  const key = Buffer.from(secret.slice('whsec_'.length), 'base64')
  return `v1,${createHmac('sha256', key).update(content).digest('base64')}`
}

/**
 * Converts a Retry-After header, which has seconds or a date, to a delay. Returns 0 if it is
 * invalid.
 */
function toDelayMs(value: string, clock: Clock): number {
  return (/^\d+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - clock.wallMs()) || 0
}
