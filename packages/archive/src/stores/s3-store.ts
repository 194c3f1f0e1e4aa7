import { isUint8Array } from 'node:util/types'
import { QuorumliteError } from '@quorumlite/wire'
import { damaged } from '../api/archive-error.ts'
import { collect, mapAhead } from '../waiting.ts'
import type { ByteRange, CreateOptions, ObjectBody, ObjectStore } from './object-store.ts'
import { elementsOf, type S3Requests } from './s3-requests.ts'

const PART_BYTES_MIN = 8 << 20
/** S3 allows 10,000. The size of a stream is an estimate. */
const PARTS_PLANNED_MAX = 9_000
const PARTS_IN_FLIGHT = 3
const ONLY_IF_NEW = { 'if-none-match': '*' }
const EXISTS = 'PreconditionFailed'

/** Objects in a bucket of S3, or of a store with its API and conditional writes. */
export class S3Store implements ObjectStore {
  readonly kind = 's3'
  readonly concurrency = 8
  readonly #requests: S3Requests
  readonly #url: URL
  /** Empty, or ends with a slash. */
  readonly #prefix: string

  constructor(url: URL, requests: S3Requests) {
    this.#requests = requests
    this.#url = url
    this.#prefix = decodeURIComponent(url.pathname).replaceAll(/^\/+|\/+$/g, '')
    if (this.#prefix) this.#prefix += '/'
  }

  urlOf(key: string): string {
    return `s3://${this.#url.host}/${this.#prefix}${key}`.replace(/\/$/, '') + this.#url.search
  }

  async create(key: string, body: ObjectBody, options: CreateOptions = {}): Promise<boolean> {
    const { timeMs, bytesMax = 0, replace } = options
    const condition = replace ? {} : ONLY_IF_NEW
    const metadata =
      timeMs === undefined
        ? {}
        : { 'x-amz-meta-litestream-timestamp': new Date(timeMs).toISOString() }
    if (!isUint8Array(body)) {
      const partBytes = Math.max(PART_BYTES_MIN, Math.ceil(bytesMax / PARTS_PLANNED_MAX))
      const parts = toParts(body, partBytes)
      const first = (await parts.next()).value!
      if (first.length === partBytes)
        return this.#createInParts(key, first, parts, metadata, condition)
      body = first
    }
    const { code } = await this.#requests.send({
      method: 'PUT',
      key: this.#prefix + key,
      headers: { ...condition, ...metadata },
      body,
      expected: [EXISTS],
    })
    return code === undefined
  }

  async *read(key: string, range?: ByteRange): AsyncGenerator<Uint8Array> {
    const { offset = 0, length = Infinity } = range ?? {}
    const exists = yield* this.#requests.download(this.#prefix + key, offset, offset + length)
    if (!exists) throw damaged(key, 'is missing')
  }

  async *list(folder: string, after = ''): AsyncGenerator<string> {
    const prefix = this.#prefix + folder
    let from: Record<string, string> = after ? { 'start-after': prefix + after } : {}
    for (;;) {
      const query = { 'list-type': '2', delimiter: '/', prefix, ...from }
      const { text } = await this.#requests.send({ method: 'GET', key: '', query })
      if (!text.includes('</ListBucketResult>')) throw this.#notS3('a listing')
      const keys = [...elementsOf(text, 'Key'), ...elementsOf(text, 'Prefix')]
      const names = keys.map((key) => key.slice(prefix.length))
      yield* names.filter((name) => name > after).toSorted()
      const [token] = elementsOf(text, 'NextContinuationToken')
      if (!token) return
      from = { 'continuation-token': token }
    }
  }

  async delete(keys: readonly string[]): Promise<void> {
    const remove = (key: string): Promise<unknown> =>
      this.#requests.send({ method: 'DELETE', key: this.#prefix + key, expected: ['NoSuchKey'] })
    await collect(mapAhead(keys, this.concurrency, remove))
  }

  async #createInParts(
    name: string,
    first: Buffer,
    rest: AsyncIterable<Buffer>,
    headers: Record<string, string>,
    condition: Record<string, string>,
  ): Promise<boolean> {
    const key = this.#prefix + name
    const query = { uploads: '' }
    const begun = await this.#requests.send({ method: 'POST', key, query, headers })
    const [uploadId] = elementsOf(begun.text, 'UploadId')
    if (!uploadId) throw this.#notS3('the start of an upload')
    let isComplete = false
    try {
      let count = 0
      const upload = async (body: Buffer): Promise<string> => {
        const partNumber = String(++count)
        const query = { partNumber, uploadId }
        const part = await this.#requests.send({ method: 'PUT', key, query, body })
        const tag = part.headers.get('etag')
        return `<Part><PartNumber>${partNumber}</PartNumber><ETag>${tag}</ETag></Part>`
      }
      const parts = await collect(mapAhead(nonEmpty(first, rest), PARTS_IN_FLIGHT, upload))
      const { code, text } = await this.#requests.send({
        method: 'POST',
        key,
        query: { uploadId },
        headers: { ...condition, 'content-type': 'application/xml' },
        body: Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`),
        expected: [EXISTS, 'NoSuchUpload'],
      })
      isComplete = code === undefined && text.includes('</CompleteMultipartUploadResult>')
      // An earlier attempt may have completed it. This throws if not.
      if (!isComplete) await collect(this.read(name, { offset: 0, length: 1 }))
      return isComplete
    } finally {
      // The credentials may lack this right. A lifecycle rule of the bucket then deletes the parts.
      if (!isComplete)
        await this.#requests.send({ method: 'DELETE', key, query: { uploadId } }).catch(() => {})
    }
  }

  #notS3(what: string): QuorumliteError {
    const message = `the response of ${this.urlOf('')} to ${what} is not that of an S3 store`
    return new QuorumliteError('ARCHIVE_REFUSED', message)
  }
}

/** All but the last part have exactly this size, as R2 demands. The last one is shorter, and may be empty. */
async function* toParts(
  chunks: AsyncIterable<Uint8Array>,
  partBytes: number,
): AsyncGenerator<Buffer, undefined> {
  let held: Uint8Array[] = []
  let bytes = 0
  for await (let chunk of chunks) {
    while (bytes + chunk.length >= partBytes) {
      yield Buffer.concat([...held, chunk], partBytes)
      chunk = chunk.subarray(partBytes - bytes)
      held = []
      bytes = 0
    }
    held.push(chunk)
    bytes += chunk.length
  }
  yield Buffer.concat(held)
}

async function* nonEmpty(first: Buffer, rest: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  yield first
  for await (const part of rest) if (part.length > 0) yield part
}
