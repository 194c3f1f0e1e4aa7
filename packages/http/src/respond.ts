import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import { QuorumliteError } from '@quorumlite/wire'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { SMALL_BODY_BYTES, tooManyBodies } from './body-reader.ts'
import type { RequestContext } from './context.ts'
import { describeError } from './http-error.ts'
import { signalOf } from './sql/request-scope.ts'

/** Without a charset: the clients of libSQL compare the whole header. */
const JSON_TYPE = 'application/json'

/** A response that is complete with this size is sent in one piece. */
const PIECE_CHARS = 64 * 1024

/**
 * Answers with JSON text. A `Response` takes more time than a write does in the driver, so the text
 * goes to the socket directly, unless a page has sent the request and needs the headers of CORS.
 *
 * @param hasWritten whether the request has committed something
 * @throws if there is no memory to keep a large text until the client reads it
 */
export function respondJson(c: RequestContext, text: string, hasWritten: boolean): Response {
  holdUntilRead(c, text.length, hasWritten)
  const { incoming, outgoing } = c.env
  if (!outgoing || incoming?.headers.origin !== undefined) {
    return c.body(text, 200, { 'content-type': JSON_TYPE })
  }
  outgoing.writeHead(200, { 'content-type': JSON_TYPE, 'content-length': Buffer.byteLength(text) })
  outgoing.end(text)
  return RESPONSE_ALREADY_SENT
}

/** As `respondJson`, for a text of any size, which is produced as fast as the client reads it. */
export async function respondChunks(
  c: RequestContext,
  head: string,
  chunks: AsyncGenerator<string, void>,
  hasWritten: boolean,
): Promise<Response> {
  let text = head
  while (text.length < PIECE_CHARS) {
    const next = await chunks.next()
    if (next.done) return respondJson(c, text, hasWritten)
    text += next.value
  }
  try {
    // The producer keeps the statements of the request, and their results so far.
    holdUntilRead(c, text.length + c.var.body.heldBytes, hasWritten)
  } catch (error) {
    await chunks.return()
    throw error
  }
  return c.body(toBodyStream(chunks, text), 200, { 'content-type': JSON_TYPE })
}

/** Ends `chunks` when the client goes. If they fail, the connection is closed within the body. */
export function toBodyStream(
  chunks: AsyncIterator<string | Uint8Array, void>,
  first: string = '',
): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start: (controller) => void (first && controller.enqueue(Buffer.from(first))),
    async pull(controller) {
      const next = await chunks.next()
      if (next.done) controller.close()
      else controller.enqueue(typeof next.value === 'string' ? Buffer.from(next.value) : next.value)
    },
    cancel: async () => void (await chunks.return?.()),
  })
}

function holdUntilRead(c: RequestContext, bytes: number, hasWritten: boolean): void {
  const { outgoing } = c.env
  if (bytes <= SMALL_BODY_BYTES || !outgoing || outgoing.destroyed) return
  const signal = signalOf(c)
  if (signal.aborted) return
  const release = c.var.body.holdResponse(bytes)
  if (release) {
    const end = (): void => {
      outgoing.off('close', end)
      signal.removeEventListener('abort', end)
      release()
    }
    outgoing.on('close', end)
    // A response that waits behind another one of its connection gets no event when that closes.
    return signal.addEventListener('abort', end)
  }
  if (!hasWritten) throw tooManyBodies()
  const message = `the request has run and written, but ${tooManyBodies().message}`
  throw new QuorumliteError('RESULT_NOT_KEPT', message)
}

export function respondError(c: RequestContext, error: unknown): Response {
  const { status, body } = describeError(error)
  c.header('content-type', JSON_TYPE)
  // Not Basic, for which a browser would ask for a password and then send it with every request.
  if (status === 401) c.header('www-authenticate', 'Bearer')
  if (status === 429 || status === 503) c.header('retry-after', '1')
  // The rest of the body is not read.
  if (status === 408 || status === 413) c.header('connection', 'close')
  return c.body(JSON.stringify(body), status as ContentfulStatusCode)
}
