// The HTTP client of the trials. It uses node:http, because fetch() would add so much time to a fast
// request that the gate's share would look smaller than it is.

import { request } from 'node:http'
import { buffer } from 'node:stream/consumers'

const TIMEOUT_MS = 300_000

/** Sends bytes and forms as they are, and other bodies as JSON. @throws if the status is an error */
export async function send(method, url, headers, body) {
  const { type, content } = await encode(body)
  const response = await new Promise((resolve, reject) => {
    const options = {
      method,
      headers: { ...(type && { 'content-type': type }), ...headers },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }
    request(url, options, resolve).on('error', reject).end(content)
  })
  const bytes = await buffer(response)
  if (response.statusCode >= 400)
    throw new Error(`${method} ${url}: ${response.statusCode} ${bytes.toString('utf8', 0, 300)}`)
  return {
    bytes,
    json: () => JSON.parse(bytes.toString()),
    cookie: cookieOf(response),
  }
}

/** Returns a multipart form with the text `fields`, and with a file in `fileField`. */
export function fileForm(fileField, fileName, bytes, fields = {}) {
  const form = new FormData()
  for (const [name, value] of Object.entries(fields)) form.append(name, value)
  form.append(fileField, new Blob([bytes]), fileName)
  return form
}

async function encode(body) {
  if (body === undefined || body instanceof Uint8Array) return { content: body }
  if (body instanceof FormData || body instanceof URLSearchParams) {
    const form = new Response(body)
    return { type: form.headers.get('content-type'), content: await buffer(form.body) }
  }
  return { type: 'application/json', content: JSON.stringify(body) }
}

/** If a response sets a cookie twice, the later value counts. */
function cookieOf({ headers }) {
  const pairs = (headers['set-cookie'] ?? []).map((cookie) => cookie.split(';')[0])
  return [...new Map(pairs.map((pair) => [pair.split('=')[0], pair])).values()].join('; ')
}
