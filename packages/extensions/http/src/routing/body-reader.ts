import { isAscii, isUtf8 } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { StringDecoder } from 'node:string_decoder'
import { UPLOAD_KEPT_BYTES_MAX } from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import type * as v from 'valibot'
import type { Exchange, Steps } from '../exchange/exchange.ts'
import { badRequest, HttpError } from '../exchange/http-error.ts'
import { parseJson } from '../json/parse-json.ts'
import { validate, validateInSteps } from '../json/validate.ts'
import type { GatewayLimits } from '../options.ts'

/**
 * A body is in memory three times: once as parsed values, and twice more while the driver encodes
 * and sends them.
 */
export const BODY_COPIES = 3
/**
 * A body up to this size is parsed with `JSON.parse`, which then takes less than one quantum of the
 * thread, and at most `SMALL_BODY_COPIES` times the body's size in memory.
 */
const SMALL_BODY_BYTES = 8 * 1024
const SMALL_BODY_COPIES = 32
const CHUNKS_JOINED = 64
const DECODED_BYTES_PER_STEP = 128 * 1024

/**
 * Reads the body of one request within the limits of size and time. The body's memory is charged to
 * the exchange until that ends.
 *
 * All methods throw an HttpError with status 400, 408 or 413, and the errors of `Exchange.hold`.
 */
export class BodyReader {
  readonly #request: Request
  readonly #incoming: IncomingMessage | undefined
  readonly #limits: GatewayLimits
  readonly #exchange: Exchange

  constructor(
    request: Request,
    incoming: IncomingMessage | undefined,
    limits: GatewayLimits,
    exchange: Exchange,
  ) {
    this.#request = request
    this.#incoming = incoming
    this.#limits = limits
    this.#exchange = exchange
  }

  /**
   * Parses the body as JSON and validates it against `schema`. The content type is ignored, because
   * some clients send none.
   */
  async json<Schema extends v.GenericSchema>(schema: Schema): Promise<v.InferOutput<Schema>> {
    const bytes = await this.#collect(this.#open(), this.#declaredBytes())
    return parseBody(schema, bytes, this.#exchange)
  }

  async text(): Promise<string> {
    return this.#exchange.run(toText(await this.#collect(this.#open(), this.#declaredBytes())))
  }

  /** As `text`, for a caller that has begun to read `chunks()`. */
  async textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
    return this.#exchange.run(toText(await this.#collect(Readable.from(chunks), 0)))
  }

  /**
   * Yields a body of any size in chunks, for a consumer that keeps little of it in memory. The time
   * limit applies to each chunk.
   */
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    const chunks = this.#open().iterator({ destroyOnReturn: false })
    // While the iterator listens, the server cannot discard the rest of an abandoned body, and so
    // would never reach the next request of the connection.
    this.#exchange.onEnd(() => void chunks.return?.())
    for (;;) {
      this.#exchange.isReceiving = true
      const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        const timer = systemClock.setTimer(this.#limits.bodyTimeoutMs, () =>
          reject(this.#tooSlow()),
        )
        void chunks
          .next()
          .then(resolve, () => reject(incomplete()))
          .finally(() => timer.cancel())
      }).finally(() => (this.#exchange.isReceiving = false))
      if (next.done) return
      yield next.value
    }
  }

  /**
   * Passes the chunks of a file on to the driver. The driver keeps the beginning of the file in
   * case the upload has to start again, so that memory is charged to the exchange.
   */
  async *toUpload(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    const exchange = this.#exchange
    let [bytes, heldBytes] = [0, 0]
    for await (const chunk of chunks) {
      if (exchange.isDue) await exchange.nextQuantum()
      bytes += chunk.length
      const keptBytes = bytes > UPLOAD_KEPT_BYTES_MAX ? 0 : heldBytes + chunk.length + 256
      if (keptBytes > 0) exchange.hold(keptBytes - heldBytes)
      else exchange.release(heldBytes)
      heldBytes = keptBytes
      yield chunk
    }
  }

  #declaredBytes(): number {
    const bytes = Number(this.#incoming?.headers['content-length'] ?? 0)
    if (bytes > this.#limits.bodyBytesMax) throw this.#tooLarge()
    return bytes
  }

  #open(): Readable {
    if (this.#incoming?.readableEnded) {
      const hint = 'Mount the gateway before any body-parsing middleware.'
      throw badRequest('the request body was consumed before it reached the gateway', hint)
    }
    if (this.#incoming?.destroyed) throw incomplete()
    const body = this.#incoming ? undefined : (this.#request.body as ReadableStream | null)
    return this.#incoming ?? (body ? Readable.fromWeb(body) : Readable.from([]))
  }

  /**
   * Reads the whole body into one buffer. It listens to events, because an async iterator takes
   * several times as long for a small body.
   */
  #collect(source: Readable, declaredBytes: number): Promise<Buffer> {
    const exchange = this.#exchange
    // The declared size is reserved at once. Otherwise several large bodies could each get a part
    // of the memory, and none would complete.
    exchange.hold(declaredBytes * BODY_COPIES)
    exchange.isReceiving = true
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = []
      const recent: Buffer[] = []
      let bytes = 0
      const end = (): Buffer[] => {
        timer.cancel()
        exchange.isReceiving = false
        return chunks.splice(0).concat(recent.splice(0))
      }
      const fail = (error: Error): void => {
        end()
        source.off('data', onData).pause()
        reject(error)
      }
      const onData = (chunk: Buffer): void => {
        bytes += chunk.length
        if (bytes > this.#limits.bodyBytesMax) return fail(this.#tooLarge())
        try {
          if (bytes > declaredBytes) exchange.hold(chunk.length * BODY_COPIES)
        } catch (error) {
          return fail(error as Error)
        }
        // Chunks are joined in groups, because each is an object: a body that arrives byte by byte
        // would take a hundred times its size.
        if (recent.push(chunk) === CHUNKS_JOINED) chunks.push(Buffer.concat(recent.splice(0)))
      }
      const timer = systemClock.setTimer(this.#limits.bodyTimeoutMs, () => fail(this.#tooSlow()))
      source.on('data', onData)
      source.on('error', (error) => fail(error instanceof HttpError ? error : incomplete()))
      source.on('end', () => {
        const all = end()
        resolve(all.length === 1 ? all[0]! : Buffer.concat(all))
      })
    })
  }

  #tooLarge(): HttpError {
    const message = `the request body exceeds ${this.#limits.bodyBytesMax} bytes (limit bodyBytesMax)`
    return new HttpError(
      413,
      'FRAME_TOO_LARGE',
      message,
      'Send smaller requests, or increase the limit.',
    )
  }

  #tooSlow(): HttpError {
    const message = `timed out after ${this.#limits.bodyTimeoutMs} ms waiting for the request body (limit bodyTimeoutMs)`
    return new HttpError(408, 'TIMEOUT', message, 'The request had no effect, so you can retry it.')
  }
}

/**
 * Parses a body or a message of a WebSocket as JSON, and validates it against `schema`.
 *
 * @throws HttpError 400, and the errors of `Exchange.hold`
 */
export async function parseBody<Schema extends v.GenericSchema>(
  schema: Schema,
  bytes: Buffer,
  exchange: Exchange,
): Promise<v.InferOutput<Schema>> {
  if (bytes.length > SMALL_BODY_BYTES) return exchange.run(parseInSteps(schema, bytes, exchange))
  if (exchange.isDue) await exchange.nextQuantum()
  exchange.hold(bytes.length * SMALL_BODY_COPIES)
  return validate(schema, parseSmall(checkUtf8(bytes).toString()))
}

function* parseInSteps<Schema extends v.GenericSchema>(
  schema: Schema,
  bytes: Buffer,
  exchange: Exchange,
): Steps<v.InferOutput<Schema>> {
  return yield* validateInSteps(schema, yield* parseJson(yield* toText(bytes), exchange))
}

/** Most parts of this size are ASCII, which is decoded many times faster. */
const DECODED_PART_BYTES = 1024

function* toText(bytes: Buffer): Steps<string> {
  if (isAscii(bytes)) return bytes.toString('latin1')
  checkUtf8(bytes)
  const decoder = new StringDecoder()
  const parts: string[] = []
  for (let at = 0; at < bytes.length; at += DECODED_PART_BYTES) {
    const part = bytes.subarray(at, at + DECODED_PART_BYTES)
    parts.push(isAscii(part) ? part.toString('latin1') : decoder.write(part))
    if (at % DECODED_BYTES_PER_STEP === 0) yield
  }
  return parts.join('')
}

function checkUtf8(bytes: Buffer): Buffer {
  if (!isUtf8(bytes)) throw badRequest('the request body is not valid UTF-8')
  return bytes
}

function parseSmall(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw badRequest(`the request body is not valid JSON: ${(error as Error).message}`)
  }
}

function incomplete(): HttpError {
  return badRequest('the connection closed before the request body was complete')
}
