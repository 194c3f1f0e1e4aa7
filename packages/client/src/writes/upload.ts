import { isUint8Array } from 'node:util/types'
import { QuorumliteError } from '@quorumlite/wire'
import type { ImportSource } from '../api/client.ts'
import type { NodeConnection } from '../connections/node-connection.ts'
import type { UploadSlots } from '../connections/upload-slots.ts'
import { UPLOAD_CHUNK_BYTES, UPLOAD_CHUNKS_IN_FLIGHT } from '../limits.ts'
import type { Deadline } from '../timing/deadline.ts'

const NO_BYTES = new Uint8Array(0)

export interface UploadOptions {
  readonly connection: NodeConnection
  readonly purpose: keyof UploadSlots
  readonly source: RereadableSource
  readonly deadline: Deadline
}

/**
 * Uploads all bytes of the source, then calls `use` with the id of the upload, to send the request
 * that refers to it. An upload belongs to its connection: a request that is sent again on another
 * one needs another upload.
 */
export function withUpload<T>(
  { connection, purpose, source, deadline }: UploadOptions,
  use: (upload: number) => Promise<T>,
): Promise<T> {
  return connection.uploads[purpose].run(async (id) => {
    try {
      // The race ends the upload even if the source never returns.
      await deadline.race(sendChunks(connection, id, source, deadline))
      return await use(id)
    } catch (error) {
      // An upload that starts again frees what the node has of it. Its memory for uploads is shared
      // by all clients.
      connection.send({ kind: 'importChunk', value: { upload: id, offset: 0, data: NO_BYTES } })
      throw error
    }
  }, deadline)
}

/** The node acknowledges each chunk. Only a few are in flight, which bounds the memory on both sides. */
async function sendChunks(
  connection: NodeConnection,
  id: number,
  source: RereadableSource,
  deadline: Deadline,
): Promise<void> {
  const inFlight = new Set<Promise<void>>()
  let failure: { readonly error: unknown } | undefined
  let offset = 0
  for await (const data of splitChunks(source.open())) {
    const value = { upload: id, offset, data }
    offset += data.length
    // Waits until this chunk is sent: on a congested connection a later one could otherwise be sent
    // first.
    await new Promise<void>((resolve) => {
      const acknowledged = connection
        .request({ kind: 'importChunk', value }, 'done', deadline, { onSent: () => resolve() })
        .then(
          () => void inFlight.delete(acknowledged),
          (error: unknown) => {
            failure ??= { error }
            resolve()
          },
        )
      inFlight.add(acknowledged)
    })
    if (inFlight.size >= UPLOAD_CHUNKS_IN_FLIGHT) await Promise.race(inFlight)
    if (failure) break
  }
  await Promise.all(inFlight)
  if (failure) throw failure.error
}

/** Bytes that can be read from the beginning any number of times, by one reader at a time. */
export interface RereadableSource {
  open(): AsyncIterable<Uint8Array>
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function toRereadable(source: ImportSource): RereadableSource {
  if (typeof source === 'function') return { open: source }
  if (isUint8Array(source)) return { open: () => once(source) }
  if (typeof source?.[Symbol.asyncIterator] !== 'function') {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'a database is imported from a Uint8Array, an async iterable of them, or a function that returns one',
    )
  }
  return new BufferedSource(source)
}

/** Keeps the bytes of an iterable that can be read only once. */
class BufferedSource implements RereadableSource {
  readonly #rest: AsyncIterator<Uint8Array>
  readonly #chunks: Uint8Array[] = []

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#rest = source[Symbol.asyncIterator]()
  }

  async *open(): AsyncIterable<Uint8Array> {
    yield* this.#chunks
    for (;;) {
      const { done, value } = await this.#rest.next()
      if (done) return
      // A copy, because many sources use one buffer for all of their chunks.
      this.#chunks.push(new Uint8Array(value))
      yield value
    }
  }
}

async function* once(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield bytes
}

/** Splits chunks that are larger than `UPLOAD_CHUNK_BYTES`. An empty source results in one empty chunk. */
async function* splitChunks(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let isEmpty = true
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += UPLOAD_CHUNK_BYTES) {
      isEmpty = false
      yield chunk.subarray(at, at + UPLOAD_CHUNK_BYTES)
    }
  }
  if (isEmpty) yield NO_BYTES
}
