// The streams that `Database.stream` and `Database.export` return. They decode the chunks of a
// `ChunkStream` into rows or bytes, and count what was delivered for their errors.

import {
  type ExportChunk,
  malformed,
  type LogPosition,
  OneTimeStream,
  QuorumliteError,
  type Rows as RowsChunk,
} from '@quorumlite/wire'
import {
  type ExportHead,
  type ExportStream,
  type RowStream,
  StreamError,
  type StreamHead,
} from '../api/stream-types.ts'
import { formatRows, type RowFormat, toColumnTypes } from '../encoding/decode-result.ts'
import type { CallSpan } from '../tracing/open-telemetry-tracer.ts'
import type { ChunkStream } from './chunk-stream.ts'

/** Records the position of an answer and returns it. */
type ObservePosition = (position: LogPosition | undefined) => LogPosition

/** What streams of rows and of bytes have in common. */
abstract class RemoteStream<
  Chunk extends RowsChunk | ExportChunk,
  Head,
  Item,
> extends OneTimeStream<Item> {
  protected readonly chunks: ChunkStream<Chunk>
  protected headOfStream: Head | undefined
  /** The number of rows or bytes that the caller has received. */
  protected delivered = 0
  readonly #observe: ObservePosition
  readonly #unit: 'rows' | 'bytes'

  constructor(chunks: ChunkStream<Chunk>, observe: ObservePosition, unit: 'rows' | 'bytes') {
    super()
    this.chunks = chunks
    this.#observe = observe
    this.#unit = unit
  }

  protected abstract toHead(chunk: Chunk, position: LogPosition): Head

  async head(): Promise<Head> {
    if (!this.headOfStream) await this.peek()
    return this.headOfStream as Head
  }

  close(): Promise<void> {
    this.chunks.close()
    return Promise.resolve()
  }

  protected async peek(): Promise<Chunk | undefined> {
    try {
      const chunk = await this.chunks.peek()
      if (chunk) this.headOfStream ??= this.toHead(chunk, this.#observe(chunk.position))
      return chunk
    } catch (error) {
      throw this.toStreamError(error)
    }
  }

  protected toStreamError(error: unknown): unknown {
    if (!(error instanceof QuorumliteError)) return error
    return new StreamError(error, this.delivered, this.#unit)
  }
}

export class RemoteRowStream<T>
  extends RemoteStream<RowsChunk, StreamHead, T>
  implements RowStream<T>
{
  readonly #format: RowFormat
  readonly #withStatement: (error: unknown) => unknown
  readonly #startSpan: () => CallSpan | undefined
  /** The tracing span, which lasts from the first read to the end of the stream. */
  #span: CallSpan | undefined

  constructor(
    chunks: ChunkStream<RowsChunk>,
    format: RowFormat,
    observe: ObservePosition,
    withStatement: (error: unknown) => unknown,
    startSpan: () => CallSpan | undefined,
  ) {
    super(chunks, observe, 'rows')
    this.#format = format
    this.#withStatement = withStatement
    this.#startSpan = startSpan
  }

  batches(): AsyncIterable<T[], undefined> {
    this.startReading()
    return this.#batches()
  }

  override close(): Promise<void> {
    this.#span?.end()
    return super.close()
  }

  protected override peek(): Promise<RowsChunk | undefined> {
    this.#span ??= this.#startSpan()
    return super.peek()
  }

  protected toHead({ columns, columnTypes, nodeId }: RowsChunk, position: LogPosition): StreamHead {
    const types = columnTypes && { columnTypes: toColumnTypes(columnTypes) }
    return { columns, ...types, nodeId, position }
  }

  protected override toStreamError(error: unknown): unknown {
    this.#span?.fail(error)
    this.#span?.end()
    return this.#withStatement(super.toStreamError(error))
  }

  protected async *read(): AsyncGenerator<T, undefined> {
    try {
      for (let batch = await this.#next(); batch; batch = await this.#next()) {
        for (const row of batch) {
          const { reason } = this.chunks
          if (reason) throw this.toStreamError(reason)
          this.delivered++
          yield row
        }
      }
    } finally {
      void this.close()
    }
    return undefined
  }

  async *#batches(): AsyncGenerator<T[], undefined> {
    try {
      for (let batch = await this.#next(); batch; batch = await this.#next()) {
        if (batch.length === 0) continue
        this.delivered += batch.length
        yield batch
      }
    } finally {
      void this.close()
    }
    return undefined
  }

  async #next(): Promise<T[] | undefined> {
    const chunk = await this.peek()
    if (!chunk) return undefined
    try {
      const rows = formatRows(chunk, this.headOfStream?.columns ?? [], this.#format) as T[]
      this.chunks.consume()
      return rows
    } catch (error) {
      throw this.toStreamError(error)
    }
  }
}

export class RemoteExportStream
  extends RemoteStream<ExportChunk, ExportHead, Uint8Array>
  implements ExportStream
{
  #started: Promise<void> | undefined

  constructor(chunks: ChunkStream<ExportChunk>, observe: ObservePosition) {
    super(chunks, observe, 'bytes')
  }

  protected toHead({ bytesTotal, nodeId }: ExportChunk, position: LogPosition): ExportHead {
    return { bytesTotal, nodeId, position }
  }

  protected override async peek(): Promise<ExportChunk | undefined> {
    await (this.#started ??= this.#skipProgress())
    return super.peek()
  }

  /** The size of the file is final only in the first chunk that has data. */
  async #skipProgress(): Promise<void> {
    const isProgress = (chunk?: ExportChunk): boolean => chunk?.data.length === 0 && !chunk.last
    try {
      while (isProgress(await this.chunks.peek())) this.chunks.consume()
    } catch (error) {
      throw this.toStreamError(error)
    }
  }

  protected async *read(): AsyncGenerator<Uint8Array, undefined> {
    try {
      for (let chunk = await this.peek(); chunk; chunk = await this.peek()) {
        this.#checkOffset(chunk)
        this.chunks.consume()
        this.delivered += chunk.data.length
        // An empty chunk only shows that the node is making progress.
        if (chunk.data.length > 0) yield chunk.data
      }
    } finally {
      this.chunks.close()
    }
    return undefined
  }

  /**
   * Checks that a chunk continues exactly where the last one ended. SQLite would open a file with
   * missing bytes, and return wrong rows.
   */
  #checkOffset({ offset, data, last, bytesTotal }: ExportChunk): void {
    const end = offset + data.length
    const isNext = offset === this.delivered && bytesTotal === this.headOfStream?.bytesTotal
    if (isNext && (last ? end === bytesTotal : end < bytesTotal)) return
    const expected = `a chunk starting at offset ${this.delivered}`
    throw this.toStreamError(
      malformed(
        `invalid export chunk: expected ${expected}, got bytes ${offset} to ${end} of ${bytesTotal}`,
      ),
    )
  }
}
