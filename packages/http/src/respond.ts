import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import type { RequestContext } from './context.ts'
import { describeError } from './http-error.ts'

/** Without a charset: the clients of libSQL compare the whole header. */
const JSON_TYPE = 'application/json'

/**
 * Answers with JSON text. A `Response` takes more time than a write does in the driver, so the text
 * goes to the socket directly, unless a page has sent the request and needs the headers of CORS.
 */
export function respondJson(c: RequestContext, text: string): Response {
  const { incoming, outgoing } = c.env
  if (!outgoing || incoming?.headers.origin !== undefined) {
    return c.body(text, 200, { 'content-type': JSON_TYPE })
  }
  outgoing.writeHead(200, ['content-type', JSON_TYPE, 'content-length', Buffer.byteLength(text)])
  outgoing.end(text)
  return RESPONSE_ALREADY_SENT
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
