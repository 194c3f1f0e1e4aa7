// Checks that a response with a success status comes from S3. The SDK would take a web page or an
// empty body for an empty listing, and misses an error document that ends with a line break.

import type { Handler } from './aws-connections.ts'
import { foreignResponseError } from './s3-errors.ts'

export type HttpResponse = Awaited<ReturnType<Handler['handle']>>['response']

const WEB_PAGE = /^\s*(<\?xml[^>]*>\s*)?<(!doctype|html|head|body|h1|!--)/i
const ERROR_DOCUMENT = /^\s*(<\?xml[^>]*>\s*)?<Error[\s>]/

export function isErrorOrWebPage(firstChunk: Uint8Array): boolean {
  const head = Buffer.from(firstChunk.subarray(0, 1024)).toString()
  return WEB_PAGE.test(head) || ERROR_DOCUMENT.test(head)
}

/**
 * Returns the status and body for the SDK to parse. `root` is the element that a successful response
 * must have.
 *
 * @throws QuorumliteError ARCHIVE_UNAVAILABLE
 */
export function checkDocument(
  what: string,
  statusCode: number,
  bytes: Buffer,
  root: string | undefined,
): Partial<HttpResponse> {
  // Trimming also removes a byte order mark.
  const text = bytes.toString().trim()
  if (statusCode >= 300) return { body: Buffer.from(text) }
  // The completion of a multipart upload can fail after its status 200, and some gateways do so
  // for any request.
  if (ERROR_DOCUMENT.test(text)) return { statusCode: 500, body: Buffer.from(text) }
  if (WEB_PAGE.test(text)) throw foreignResponseError(what, 'a web page')
  if (!root && /^(<|OK$|$)/.test(text)) return { body: Buffer.alloc(0) }
  const [end, prefix] = (root && new RegExp(`</?(\\w+:)?${root}\\b[^<]*$`).exec(text)) || []
  if (!end?.startsWith('</') && !end?.endsWith('/>'))
    throw foreignResponseError(what, 'an unrecognized or incomplete document')
  // The SDK would skip all elements that have a namespace prefix.
  const plain = prefix ? text.replaceAll(new RegExp(`(?<=</?)${prefix}`, 'g'), '') : text
  // Of several prefixes in one CommonPrefixes element, the SDK would keep only the last.
  const separate = '</Prefix></CommonPrefixes><CommonPrefixes><Prefix>'
  return { body: Buffer.from(plain.replaceAll(/<\/Prefix>\s*<Prefix>/g, separate)) }
}

/**
 * Where the body of a response begins in its object. A store that ignores ranges sends all of it,
 * with status 200.
 */
export function sentRangeOf(
  { statusCode, headers }: HttpResponse,
  asked: number,
): { readonly start: number; readonly objectBytes: number | undefined } {
  const [, start, total] = /^bytes (\d+)-\d+\/(\d+)?/.exec(headers['content-range'] ?? '') ?? []
  return {
    start: Number(start ?? (statusCode === 206 ? asked : 0)),
    objectBytes: total === undefined ? undefined : Number(total),
  }
}
