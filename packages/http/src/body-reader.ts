import { isUtf8 } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { systemClock } from '@quorumlite/runtime'
import * as v from 'valibot'
import { badRequest, HttpError } from './http-error.ts'
import type { GatewayLimits } from './options.ts'

/** Bytes of bodies that are in memory: of the gateway, or of one token. */
export interface BodyAccount {
  bodyBytes: number
}

/**
 * Reads the body of one request within the limits. Its bytes count until the request is answered.
 * All methods throw an HttpError with status 400, 408, 413 or 429.
 */
export class BodyReader {
  readonly #request: Request
  readonly #incoming: IncomingMessage | undefined
  readonly #limits: GatewayLimits
  readonly #ofGateway: BodyAccount
  readonly #ofToken: BodyAccount
  #bytes = 0

  constructor(
    request: Request,
    incoming: IncomingMessage | undefined,
    limits: GatewayLimits,
    ofGateway: BodyAccount,
    ofToken: BodyAccount,
  ) {
    this.#request = request
    this.#incoming = incoming
    this.#limits = limits
    this.#ofGateway = ofGateway
    this.#ofToken = ofToken
  }

  /** The body as JSON of this shape. The content type is ignored: some clients send none. */
  async json<Schema extends v.GenericSchema>(schema: Schema): Promise<v.InferOutput<Schema>> {
    const parsed = v.safeParse(schema, parseJson(await this.text()), { abortEarly: true })
    if (parsed.success) return parsed.output
    const [issue] = parsed.issues
    throw badRequest(`${v.getDotPath(issue) ?? 'the body'}: ${issue.message}`.slice(0, 500))
  }

  async text(): Promise<string> {
    const declared = this.#incoming?.headers['content-length']
    if (Number(declared) > this.#limits.bodyBytesMax) throw this.#tooLarge()
    return toText(await this.#collect(this.#open()))
  }

  /** As `text`, for a caller that has begun to read `chunks()`. */
  async textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
    return toText(await this.#collect(Readable.from(chunks)))
  }

  /** What this request counts: its body, and what `hold` has added. */
  get heldBytes(): number {
    return this.#bytes
  }

  /** Whether the other requests of the token and the gateway are within their limits. */
  get hasRoom(): boolean {
    return this.#fits(-this.#bytes)
  }

  /** After the body is read: counts more memory, until the request is answered. */
  hold(bytes: number): void {
    this.#charge(bytes)
  }

  /** Counts a response until the returned function is called. Undefined without `hasRoom`. */
  holdResponse(bytes: number): (() => void) | undefined {
    if (!this.hasRoom) return undefined
    const charge = (amount: number): void => {
      this.#ofGateway.bodyBytes += amount
      this.#ofToken.bodyBytes += amount
    }
    charge(bytes)
    return () => charge(-bytes)
  }

  /** A body of any size, for a consumer that keeps little of it. The time limit applies to each chunk. */
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    const chunks = this.#open().iterator({ destroyOnReturn: false })
    for (;;) {
      const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        const timer = systemClock.setTimer(this.#limits.bodyTimeoutMs, () =>
          reject(this.#tooSlow()),
        )
        void chunks
          .next()
          .then(resolve, () => reject(incomplete()))
          .finally(() => timer.cancel())
      })
      if (next.done) return
      yield next.value
    }
  }

  release(): void {
    this.#charge(-this.#bytes)
  }

  #open(): Readable {
    if (this.#incoming?.readableEnded) {
      const hint = 'Mount the gateway before any middleware that parses bodies.'
      throw badRequest('the server has consumed the body before the gateway got it', hint)
    }
    if (this.#incoming?.destroyed) throw incomplete()
    const body = this.#incoming ? undefined : (this.#request.body as ReadableStream | null)
    return this.#incoming ?? (body ? Readable.fromWeb(body) : Readable.from([]))
  }

  /** With events, because an async iterator takes several times as long for a small body. */
  #collect(source: Readable): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = []
      const recent: Buffer[] = []
      const fail = (error: HttpError): void => {
        timer.cancel()
        chunks.length = recent.length = 0
        source.off('data', onData).pause()
        reject(error)
      }
      const onData = (chunk: Buffer): void => {
        const refusal = this.#refusalOf(chunk.length)
        if (refusal) return fail(refusal)
        this.#charge(chunk.length)
        // Each chunk is an object: a body that arrives byte by byte would take a hundred times its size.
        if (recent.push(chunk) === CHUNKS_JOINED) chunks.push(Buffer.concat(recent.splice(0)))
      }
      const timer = systemClock.setTimer(this.#limits.bodyTimeoutMs, () => fail(this.#tooSlow()))
      source.on('data', onData)
      source.on('error', (error) => fail(error instanceof HttpError ? error : incomplete()))
      source.on('end', () => {
        timer.cancel()
        chunks.push(...recent)
        resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
      })
    })
  }

  #refusalOf(bytes: number): HttpError | undefined {
    if (this.#bytes + bytes > this.#limits.bodyBytesMax) return this.#tooLarge()
    return this.#bytes + bytes <= SMALL_BODY_BYTES || this.#fits(bytes)
      ? undefined
      : tooManyBodies()
  }

  #fits(bytes: number): boolean {
    const totalMax = Math.max(this.#limits.bodiesBytesMax, 2 * this.#limits.bodyBytesMax)
    const [ofGateway, ofToken] = [this.#ofGateway.bodyBytes, this.#ofToken.bodyBytes]
    return ofGateway + bytes <= totalMax && ofToken + bytes <= totalMax / 2
  }

  #charge(bytes: number): void {
    this.#bytes += bytes
    this.#ofGateway.bodyBytes += bytes
    this.#ofToken.bodyBytes += bytes
  }

  #tooLarge(): HttpError {
    const message = `the body has more than ${this.#limits.bodyBytesMax} bytes (limit bodyBytesMax)`
    return new HttpError(413, 'FRAME_TOO_LARGE', message, 'Send less at once, or raise the limit.')
  }

  #tooSlow(): HttpError {
    const message = `the body has not arrived within ${this.#limits.bodyTimeoutMs} ms (limit bodyTimeoutMs)`
    return new HttpError(408, 'TIMEOUT', message, 'Send the request again. It had no effect.')
  }
}

const CHUNKS_JOINED = 1024
/** Such bodies are always accepted: the number of connections bounds their memory. */
export const SMALL_BODY_BYTES: number = 16 * 1024

export function tooManyBodies(): HttpError {
  const message =
    'unanswered requests and unread responses take too much memory (limit bodiesBytesMax)'
  return new HttpError(429, 'TOO_MANY_REQUESTS', message, 'Send fewer large requests at once.')
}

function toText(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw badRequest('the body is not UTF-8')
  return bytes.toString()
}

function incomplete(): HttpError {
  return badRequest('the connection has ended within the body')
}

/** @throws HttpError 400 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw badRequest(`the body is not JSON: ${(error as Error).message}`)
  }
}
