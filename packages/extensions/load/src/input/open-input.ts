import { createReadStream, existsSync, statSync } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { isUint8Array } from 'node:util/types'
import { createGunzip } from 'node:zlib'
import { type FileContent, readCommitted, TemporaryFile } from '@quorumlite/sqlite-files'
import { QuorumliteError } from '@quorumlite/wire'

/** The path of a file, its bytes, or a stream of them. It may be compressed with gzip. */
export type InputSource = string | URL | Uint8Array | AsyncIterable<Uint8Array | string>

/** A file that can be read any number of times, with the same result. */
export interface Input extends Disposable {
  /** What errors call the file. */
  readonly name: string
  readonly content: FileContent
}

/** The text of a chunk stays below the size for which V8 allocates outside its young generation. */
const CHUNK_BYTES = 48 * 1024
const GZIP_SIGNATURE = Buffer.from([0x1f, 0x8b, 0x08])

/**
 * Opens a file. Pipes, streams and the content of a gzip file are copied to a temporary file.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, DISK_FULL
 */
export async function openInput(given: InputSource, signal?: AbortSignal): Promise<Input> {
  const source = given instanceof URL ? fileURLToPath(given) : given
  const name = typeof source === 'string' ? source : 'the input'
  const input = await openRaw(source, name, signal)
  if (!GZIP_SIGNATURE.equals(input.content.read(0, GZIP_SIGNATURE.length))) return input
  using compressed = input
  return await copy(name, signal, (write) =>
    pipeline(chunksOf(compressed.content), createGunzip({ chunkSize: CHUNK_BYTES }), write, {
      signal,
    }),
  )
}

export function* chunksOf(content: FileContent): Generator<Uint8Array, void> {
  for (let at = 0; at < content.size; at += CHUNK_BYTES) yield content.read(at, CHUNK_BYTES)
}

async function openRaw(
  source: Exclude<InputSource, URL>,
  name: string,
  signal: AbortSignal | undefined,
): Promise<Input> {
  const opened = (content: FileContent): Input => ({ name, content, [Symbol.dispose]() {} })
  if (isUint8Array(source)) {
    const read = (offset: number, length: number): Buffer =>
      Buffer.from(source.subarray(offset, offset + length))
    return opened({ size: source.length, read })
  }
  if (typeof source === 'string' && !(existsSync(source) && statSync(source).isFIFO()))
    return opened(await readCommitted(source))
  const stream = typeof source === 'string' ? createReadStream(source) : source
  return copy(name, signal, (write) => pipeline(stream, write, { signal }))
}

type Write = (chunks: AsyncIterable<Uint8Array | string>) => Promise<void>

async function copy(
  name: string,
  signal: AbortSignal | undefined,
  fill: (write: Write) => Promise<void>,
): Promise<Input> {
  const file = new TemporaryFile()
  let size = 0
  try {
    await fill(async (chunks) => {
      for await (const chunk of chunks) {
        const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
        file.write(bytes, size)
        size += bytes.length
      }
    })
  } catch (cause) {
    file.close()
    if (cause instanceof QuorumliteError) throw cause
    if (signal?.aborted) throw interrupted()
    const { code, message } = cause as NodeJS.ErrnoException
    const why = code?.startsWith('Z_') ? 'is a damaged or incomplete gzip file' : 'cannot be read'
    throw new QuorumliteError('INVALID_ARGUMENT', `${name} ${why}: ${message}`, { cause })
  }
  return { name, content: file.content(size), [Symbol.dispose]: () => file.close() }
}

export function interrupted(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'the load was interrupted')
}
