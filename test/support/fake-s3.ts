// S3 in memory, as a function for the option `fetch`, with the faults of a real one.
// test/conformance/object-store-cases.ts holds it to the same cases as MinIO.

import { createHash } from 'node:crypto'
import type { Clock } from '@quorumlite/runtime'
import { loadSdk, readProfile } from '../../packages/extensions/archive/src/stores/aws-sdk.ts'

// Loading the SDK and its files takes real time, in which a virtual clock would run far ahead.
await readProfile(await loadSdk())

export const S3_FAULTS = ['500', 'timeout', 'lostResponse', 'late', 'brokenBody'] as const
export type S3Fault = (typeof S3_FAULTS)[number] | 'down'

export interface FakeRequest {
  readonly method: string
  readonly key: string
}

/** After the time limit of a request. */
const LATE_MS = 12_000
const LISTED_MAX = 50

export class FakeS3 {
  readonly objects: Map<string, Buffer> = new Map()
  /** Also those that were deleted. */
  readonly created: string[] = []
  readonly requests: FakeRequest[] = []
  readonly url = 's3://bucket?endpoint=http://store.test'
  fault: (request: FakeRequest) => S3Fault | undefined = () => undefined
  latencyMs: () => number = () => 0
  mayDelete = true
  hasConditionalWrites = true
  readonly #clock: Clock | undefined
  readonly #uploads = new Map<string, Buffer[]>()

  /** Without a clock, nothing is late. */
  constructor(clock?: Clock) {
    this.#clock = clock
  }

  /** For `openArchive`, `runArchiver` and `backup`. */
  get options(): {
    fetch: FakeS3['fetch']
    credentials: { accessKeyId: string; secretAccessKey: string }
  } {
    return { fetch: this.fetch, credentials: { accessKeyId: 'KEY', secretAccessKey: 'SECRET' } }
  }

  /** The same objects, without faults. */
  copy(): FakeS3 {
    const copy = new FakeS3()
    for (const [key, bytes] of this.objects) copy.objects.set(key, bytes)
    return copy
  }

  keys(pattern: RegExp): string[] {
    return [...this.objects.keys()].filter((key) => pattern.test(key)).toSorted()
  }

  readonly fetch = async (address: string, init: RequestInit): Promise<Response> => {
    const url = new URL(address)
    const request = {
      method: init.method!,
      key: decodeURIComponent(url.pathname).slice('/bucket/'.length),
    }
    const fault = this.fault(request)
    const handle = (): Reply =>
      this.#handle(request, url.searchParams, new Headers(init.headers), init.body)
    this.requests.push(request)
    await this.#wait(this.latencyMs())
    if (fault === 'down')
      throw new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') })
    if (fault === '500') return toResponse(failure(500, 'InternalError'))
    if (fault === 'late') this.#clock?.setTimer(LATE_MS, handle)
    if (fault === 'timeout' || fault === 'late') return new Promise(() => undefined)
    const reply = handle()
    await this.#wait(this.latencyMs())
    if (fault === 'lostResponse')
      throw new TypeError('fetch failed', { cause: new Error('ECONNRESET') })
    return toResponse(reply, fault === 'brokenBody')
  }

  #handle(
    { method, key }: FakeRequest,
    query: URLSearchParams,
    headers: Headers,
    sent: unknown,
  ): Reply {
    if (!headers.get('authorization')?.includes('Credential=KEY/'))
      return failure(403, 'InvalidAccessKeyId')
    const body = Buffer.from((sent as Uint8Array | null) ?? [])
    if (sent && headers.get('content-md5') !== createHash('md5').update(body).digest('base64'))
      return failure(400, 'BadDigest')
    const uploadId = query.get('uploadId')
    if (query.has('list-type')) return this.#list(query)
    if (uploadId) return this.#continueUpload(method, key, uploadId, query, headers, body)
    if (method === 'PUT') return this.#create(key, headers, body)
    if (method === 'GET') return this.#read(key, headers.get('range'))
    if (method === 'POST') {
      const id = `upload+${this.requests.length}/${this.#uploads.size}`
      this.#uploads.set(id, [])
      const root = 'InitiateMultipartUploadResult'
      return { status: 200, body: `<${root}><UploadId>${id}</UploadId></${root}>` }
    }
    if (!this.mayDelete) return failure(403, 'AccessDenied')
    this.objects.delete(key)
    return { status: 200 }
  }

  #create(key: string, headers: Headers, body: Buffer): Reply {
    if (this.objects.has(key) && headers.get('if-none-match') === '*' && this.hasConditionalWrites)
      return failure(412, 'PreconditionFailed')
    this.objects.set(key, body)
    this.created.push(key)
    return { status: 200, body: '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>' }
  }

  #continueUpload(
    method: string,
    key: string,
    id: string,
    query: URLSearchParams,
    headers: Headers,
    body: Buffer,
  ): Reply {
    const parts = this.#uploads.get(id)
    if (!parts) return failure(404, 'NoSuchUpload')
    if (method === 'PUT') parts[Number(query.get('partNumber')) - 1] = body
    else this.#uploads.delete(id)
    if (method !== 'POST') return { status: 200, headers: { etag: '"part"' } }
    return this.#create(key, headers, Buffer.concat(parts))
  }

  #read(key: string, range: string | null): Reply {
    const bytes = this.objects.get(key)
    if (!bytes) return failure(404, 'NoSuchKey')
    if (!range) return { status: 200, body: bytes }
    const [first, last] = range.slice('bytes='.length).split('-')
    if (Number(first) >= bytes.length) return failure(416, 'InvalidRange')
    return { status: 206, body: bytes.subarray(Number(first), last ? Number(last) + 1 : undefined) }
  }

  #list(query: URLSearchParams): Reply {
    const prefix = query.get('prefix') ?? ''
    const after = query.get('continuation-token') ?? query.get('start-after') ?? ''
    const names = new Set<string>()
    for (const key of this.objects.keys())
      if (key.startsWith(prefix))
        names.add(key.slice(0, key.indexOf('/', prefix.length) + 1) || key)
    const all = [...names].filter((name) => name > after).toSorted()
    const elements = all
      .slice(0, LISTED_MAX)
      .map((name) =>
        name.endsWith('/')
          ? `<CommonPrefixes><Prefix>${name}</Prefix></CommonPrefixes>`
          : `<Contents><Key>${name}</Key></Contents>`,
      )
    if (all.length > LISTED_MAX)
      elements.push(`<NextContinuationToken>${all[LISTED_MAX - 1]}</NextContinuationToken>`)
    const body = `<ListBucketResult><Prefix>${prefix}</Prefix>${elements.join('')}</ListBucketResult>`
    return { status: 200, body }
  }

  #wait(delayMs: number): Promise<void> | undefined {
    const clock = this.#clock
    return clock && delayMs > 0
      ? new Promise((resolve) => clock.setTimer(delayMs, resolve))
      : undefined
  }
}

interface Reply {
  readonly status: number
  readonly headers?: Record<string, string>
  readonly body?: Buffer | string
}

function failure(status: number, code: string): Reply {
  // Some stores repeat the access key.
  return { status, body: `<Error><Code>${code}</Code><Message>The key KEY: no</Message></Error>` }
}

function toResponse({ status, headers = {}, body = '' }: Reply, isBroken = false): Response {
  const bytes = new Uint8Array(Buffer.from(body))
  if (!isBroken) return new Response(bytes, { status, headers })
  let pulls = 0
  const stream = new ReadableStream<Uint8Array>({
    pull(controller) {
      if (pulls++ > 0) controller.error(new TypeError('terminated'))
      else controller.enqueue(bytes.subarray(0, bytes.length >> 1))
    },
  })
  return new Response(stream, { status, headers })
}
