// Reads the requests of devices, and makes the responses.

import type { IncomingMessage } from 'node:http'
import { SyncError, type SyncErrorCode, type SyncProblem } from '../api/sync-error.ts'
import { PROTOCOL, PUSH_BYTES_MAX } from '../protocol/messages.ts'

export interface DeviceRequest {
  readonly kind: 'push' | 'pull'
  readonly name: string
  readonly device: string
  /** The user to whom the device belongs, if it has synced before. */
  readonly user: string | undefined
  readonly after: string | undefined
}

const STATUS: Partial<Record<SyncErrorCode, number>> = {
  MALFORMED: 400,
  AUTHENTICATION_FAILED: 401,
  PERMISSION_DENIED: 403,
  WRONG_USER: 403,
  UPGRADE_REQUIRED: 409,
  REQUEST_TOO_LARGE: 413,
}

/** `no-transform` and the last header keep compression and proxies from holding events back. */
const STREAM_HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}

const NO_BODY = 'the body cannot be read: mount the handler before any body parser'

const encoder = new TextEncoder()

/**
 * Looks only at the end of the path, so the handler works wherever it is mounted.
 *
 * @throws SyncError MALFORMED, UPGRADE_REQUIRED
 */
export function parseRequest({ url, method, headers }: Request): DeviceRequest {
  const { pathname, searchParams } = new URL(url)
  const kind = method === 'POST' ? 'push' : 'pull'
  if (!pathname.endsWith(`/${kind}`) || (method !== 'POST' && method !== 'GET'))
    throw new SyncError('MALFORMED', 'the requests are POST /push and GET /pull')
  const get = (key: string): string | undefined => searchParams.get(key) ?? undefined
  if (get('protocol') !== PROTOCOL)
    throw new SyncError('UPGRADE_REQUIRED', `this server speaks protocol ${PROTOCOL}`)
  const [name, device] = [get('name'), get('device')]
  if (!name || !device || !/^[\w-]{1,64}$/.test(device))
    throw new SyncError('MALFORMED', 'a request needs the parameters `name` and `device`')
  // A page of another site can send cookies with this type only if CORS allows it.
  if (kind === 'push' && !/^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? ''))
    throw new SyncError('MALFORMED', 'a push needs the type application/json')
  return { kind, name, device, user: get('user'), after: get('after') }
}

/** @throws SyncError REQUEST_TOO_LARGE, MALFORMED */
export async function readBody(request: Request): Promise<string> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  try {
    // Cancelling the body would close the connection before the response.
    const body = request.body?.values({ preventCancel: true }) ?? []
    for await (const chunk of body as AsyncIterable<Uint8Array>) {
      if ((bytes += chunk.length) > PUSH_BYTES_MAX) break
      chunks.push(chunk)
    }
  } catch (cause) {
    throw new SyncError('MALFORMED', NO_BODY, { cause })
  }
  if (bytes === 0) throw new SyncError('MALFORMED', NO_BODY)
  if (bytes <= PUSH_BYTES_MAX) return Buffer.concat(chunks).toString()
  throw new SyncError('REQUEST_TOO_LARGE', `a push has at most ${PUSH_BYTES_MAX} bytes`)
}

/**
 * Returns a signal that is aborted when the connection of a request closes. The response cannot tell
 * that: Node never closes one that waits behind another on its connection (HTTP pipelining).
 */
export function signalOfHangUp(incoming: IncomingMessage): AbortSignal {
  const { socket } = incoming
  const hangUp = new AbortController()
  const check = (): void => {
    if (socket.destroyed) hangUp.abort()
  }
  incoming.once('close', check)
  check()
  return hangUp.signal
}

export function respondError(error: SyncProblem): Response {
  const headers = { 'cache-control': 'no-store' }
  return Response.json({ error }, { status: STATUS[error.code] ?? 503, headers })
}

/** Sends each text as a server-sent event, as fast as the device reads. */
export function respondEvents(events: AsyncIterator<string, void>, cancel: () => void): Response {
  let isCancelled = false
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { done, value } = await events.next()
      if (isCancelled) return
      if (done) controller.close()
      else controller.enqueue(encoder.encode(`data: ${value}\n\n`))
    },
    async cancel() {
      isCancelled = true
      cancel()
      await events.return?.()
    },
  })
  return new Response(body, { headers: STREAM_HEADERS })
}
