// Signed requests to one bucket, with time limits and retries.

import { createHash } from 'node:crypto'
import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import aws4 from 'aws4'
import type { S3Credentials, StoreOptions } from '../api/options.ts'
import { checkSignal, pause, Scope } from '../waiting.ts'

export interface Bucket {
  readonly name: string
  readonly region: string
  /** Undefined: AWS. */
  readonly endpoint: URL | undefined
  /** The name is in the path, not in the host. */
  readonly isPathStyle: boolean
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** With the path of the archive; `''` for the bucket. */
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** Error codes of S3 that are results. */
  readonly expected?: readonly string[]
}

export interface S3Response {
  /** One of `expected`; undefined after a success. */
  readonly code: string | undefined
  readonly headers: Headers
  readonly text: string
}

const ATTEMPTS = 5
const FIRST_PAUSE_MS = 50
/** For a response, and for each chunk of its body. */
const TIMEOUT_MS = 10_000
/** An upload gets more time: enough for 64 KB/s. */
const UPLOAD_BYTES_PER_MS = 64
/** S3 sends them with a status below 500. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'BadDigest',
  'ConditionalRequestConflict',
  'IncompleteBody',
  'InternalError',
  'OperationAborted',
  'RequestTimeout',
  'SlowDown',
])

export class S3Requests {
  readonly #bucket: Bucket
  readonly #options: StoreOptions
  readonly #clock: Clock
  readonly #signal: AbortSignal
  #region: string

  constructor(bucket: Bucket, options: StoreOptions, clock: Clock, signal: AbortSignal) {
    this.#bucket = bucket
    this.#options = options
    this.#clock = clock
    this.#signal = signal
    this.#region = bucket.region
  }

  /** For a request with a short response. */
  async send(request: S3Request): Promise<S3Response> {
    for (let attempt = 1; ; attempt++) {
      try {
        using scope = new Scope(this.#signal)
        const response = await this.#fetch(request, scope)
        const text = await this.#await(request, scope, TIMEOUT_MS, response.text())
        return { code: this.#check(request, response, text), headers: response.headers, text }
      } catch (error) {
        await this.#pauseOrThrow(error, attempt)
      }
    }
  }

  /** Yields the bytes from `offset` to before `end`, and continues after a broken connection. Returns false if the object is missing. */
  async *download(key: string, offset: number, end: number): AsyncGenerator<Uint8Array, boolean> {
    for (let attempt = 1; offset < end; attempt++) {
      const isWhole = offset === 0 && end === Infinity
      const range = `bytes=${offset}-${end === Infinity ? '' : end - 1}`
      const expected = ['NoSuchKey', 'InvalidRange']
      const request: S3Request = { method: 'GET', key, headers: isWhole ? {} : { range }, expected }
      try {
        using scope = new Scope(this.#signal)
        const response = await this.#fetch(request, scope)
        if (!response.ok) {
          const text = await this.#await(request, scope, TIMEOUT_MS, response.text())
          return this.#check(request, response, text) !== 'NoSuchKey'
        }
        const reader = (response.body as ReadableStream<Uint8Array> | null)?.getReader()
        while (reader) {
          const { done, value } = await this.#await(request, scope, TIMEOUT_MS, reader.read())
          if (done) break
          offset += value.length
          attempt = 1
          yield value
        }
        break
      } catch (error) {
        await this.#pauseOrThrow(error, attempt)
      }
    }
    return true
  }

  async #fetch(request: S3Request, scope: Scope): Promise<Response> {
    checkSignal(this.#signal)
    const { method, key, query = {}, body } = request
    const { name, endpoint, isPathStyle } = this.#bucket
    const base = endpoint ?? new URL(`https://s3.${this.#region}.amazonaws.com`)
    const host = isPathStyle ? base.host : `${name}.${base.host}`
    const parameters = Object.entries(query).map((pair) => pair.map(escape).join('='))
    const path =
      base.pathname.replace(/\/$/, '') +
      (isPathStyle ? `/${name}/` : '/') +
      key.split('/').map(escape).join('/') +
      (parameters.length > 0 ? `?${parameters.join('&')}` : '')
    const headers = {
      ...request.headers,
      'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD',
      // The store verifies it. Buckets with Object Lock demand it.
      ...(body && { 'content-md5': createHash('md5').update(body).digest('base64') }),
    }
    const credentials = await this.#await(request, scope, TIMEOUT_MS, this.#credentials())
    const unsigned = { service: 's3', region: this.#region, method, host, path, headers }
    const { Host: _, ...signed } = aws4.sign(unsigned, credentials).headers!
    const response = (this.#options.fetch ?? fetch)(`${base.protocol}//${host}${path}`, {
      method,
      headers: signed as Record<string, string>,
      body: body ?? null,
      redirect: 'manual',
      signal: scope.signal,
    })
    const timeoutMs = TIMEOUT_MS + (body?.length ?? 0) / UPLOAD_BYTES_PER_MS
    return this.#await(request, scope, timeoutMs, response)
  }

  async #credentials(): Promise<aws4.Credentials> {
    const { credentials = fromEnvironment } = this.#options
    let given: S3Credentials | undefined
    try {
      given = typeof credentials === 'function' ? await credentials() : credentials
    } catch (cause) {
      const message = `the function for the credentials of the archive has failed: ${String(cause)}`
      throw new QuorumliteError('ARCHIVE_REFUSED', message, { cause })
    }
    const [accessKeyId, secretAccessKey, sessionToken] = [
      given?.accessKeyId,
      given?.secretAccessKey,
      given?.sessionToken,
    ].map((text) => text?.trim() ?? '') as [string, string, string]
    // The error of fetch for an invalid header would repeat it.
    if (!accessKeyId || !secretAccessKey || /[^ -~]/.test(accessKeyId + sessionToken)) {
      const message = `there are no valid credentials for s3://${this.#bucket.name}`
      const hint = 'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the option `credentials`.'
      throw new QuorumliteError('ARCHIVE_REFUSED', message, { hint })
    }
    return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
  }

  /** Waits for a step of a request. Its scope then ends the request. */
  #await<Result>(
    request: S3Request,
    { signal }: Scope,
    timeoutMs: number,
    step: Promise<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel()
        signal.removeEventListener('abort', abort)
      }
      const fail = (cause: unknown): void => {
        end()
        if (cause instanceof QuorumliteError) return reject(cause)
        // fetch says only "fetch failed".
        const inner = ((cause as Error).cause ?? cause) as NodeJS.ErrnoException
        const message = `${this.#describe(request)} has failed: ${inner.message?.trim() || inner.code}`
        reject(new QuorumliteError('ARCHIVE_UNAVAILABLE', message))
      }
      const abort = (): void => fail(new Error('aborted'))
      const timer = this.#clock.setTimer(timeoutMs, () =>
        fail(new Error(`no response within ${Math.round(timeoutMs)} ms`)),
      )
      signal.addEventListener('abort', abort)
      if (signal.aborted) abort()
      step.then((result) => {
        end()
        resolve(result)
      }, fail)
    })
  }

  /** Returns an expected code. The message of the store is left out, as some repeat the access key in it. */
  #check(request: S3Request, { ok, status, headers }: Response, text: string): string | undefined {
    // The completion of a multipart upload can fail after its status 200.
    if (ok && !text.includes('<Error>')) return undefined
    const code = elementsOf(text, 'Code')[0] ?? (status === 412 ? 'PreconditionFailed' : '')
    if (request.expected?.includes(code)) return code
    const region = headers.get('x-amz-bucket-region') ?? elementsOf(text, 'Region')[0]
    const hasMoved = !!region && /^[\w-]+$/.test(region) && region !== this.#region
    if (hasMoved) this.#region = region
    const isTransient =
      hasMoved || TRANSIENT_CODES.has(code) || [408, 429].includes(status) || status >= 500
    const message = `${this.#describe(request)} was answered with ${status} ${code}`.trim()
    const isRefusal = !isTransient || status === 501
    throw new QuorumliteError(isRefusal ? 'ARCHIVE_REFUSED' : 'ARCHIVE_UNAVAILABLE', message)
  }

  async #pauseOrThrow(error: unknown, attempt: number): Promise<void> {
    checkSignal(this.#signal)
    if (attempt >= ATTEMPTS || (error as QuorumliteError).code !== 'ARCHIVE_UNAVAILABLE')
      throw error
    await pause(FIRST_PAUSE_MS * 2 ** (attempt - 1), this.#clock, this.#signal)
  }

  #describe({ method, key, query }: S3Request): string {
    const { name, endpoint } = this.#bucket
    const what = `${query?.['list-type'] ? 'LIST' : method} s3://${name}/${query?.['prefix'] ?? key}`
    return endpoint ? `${what} at ${endpoint.origin}` : what
  }
}

/** The texts of the elements with this name. The responses of S3 have no attributes or CDATA in them. */
export function elementsOf(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'))].map(([, text]) =>
    text!.replaceAll(/&(#?\w+);/g, (all, entity: string) =>
      entity.startsWith('#')
        ? String.fromCodePoint(Number(`0${entity.slice(1)}`))
        : (ENTITIES[entity] ?? all),
    ),
  )
}

const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

function fromEnvironment(): S3Credentials {
  const { AWS_ACCESS_KEY_ID = '', AWS_SECRET_ACCESS_KEY = '', AWS_SESSION_TOKEN } = process.env
  return {
    accessKeyId: AWS_ACCESS_KEY_ID,
    secretAccessKey: AWS_SECRET_ACCESS_KEY,
    sessionToken: AWS_SESSION_TOKEN,
  }
}

/** RFC 3986, as the signature demands. */
function escape(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
