import { QuorumliteError } from '@quorumlite/wire'
import { damaged, unlessDamaged } from '../api/archive-error.ts'

export type ObjectBody = Uint8Array | AsyncIterable<Uint8Array>

export interface CreateOptions {
  /** The time of the object for Litestream, in milliseconds since 1970. */
  readonly timeMs?: number
  /** For a stream: about how long it can be at most. */
  readonly bytesMax?: number
  /**
   * Overwrites an existing object in one step. The new content has to mean what the old one did, or
   * should have: this is for repairs, since readers rely on objects that never change.
   */
  readonly replace?: boolean
}

export interface ByteRange {
  readonly offset: number
  readonly length: number
}

/**
 * Immutable objects under keys with slashes. A store is opened with a signal, which ends its calls.
 * They throw ARCHIVE_UNAVAILABLE, ARCHIVE_REFUSED and ABORTED.
 */
export interface ObjectStore {
  readonly kind: 'directory' | 's3'
  /** How many calls should run at once. */
  readonly concurrency: number
  /** The URL of a key, or with `''` of the store. It has no credentials. */
  urlOf(key: string): string
  /**
   * The object appears completely or not at all, and is durable then. Resolves with false if it
   * exists, which may be due to an earlier attempt of this call. A stream is read to its end, and its
   * errors pass through.
   *
   * A store without conditional writes or hard links refuses this, unless it was opened with
   * `singleArchiver`. It then looks for the object before it writes, so that of two processes that
   * create a key at the same moment both may succeed, and either content may remain.
   */
  create(key: string, body: ObjectBody, options?: CreateOptions): Promise<boolean>
  /** A range ends early where the object does. @throws ArchiveError ARCHIVE_DAMAGED if it is missing */
  read(key: string, range?: ByteRange): AsyncIterable<Uint8Array>
  /** The names in a folder that sort after `after`, ascending. Folders end with a slash; the root is `''`. */
  list(folder: string, after?: string): AsyncIterable<string>
  /** Missing objects are ignored. */
  delete(keys: readonly string[]): Promise<void>
  /**
   * Only an encrypted store has it. A stranger can add any name to a listing, so a name whose object
   * is not read has to be authenticated before a decision rests on it.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED if the object is missing, or no holder of the keys has written it
   */
  authenticate?(key: string): Promise<void>
}

/** No catalog is longer, and other long objects are read in ranges or as streams. */
const WHOLE_BYTES_MAX = 64 << 20

/** @throws ArchiveError ARCHIVE_DAMAGED, also if the store sends more than was asked for */
export async function readBytes(
  store: ObjectStore,
  key: string,
  range?: ByteRange,
): Promise<Buffer> {
  const bytesMax = range?.length ?? WHOLE_BYTES_MAX
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of store.read(key, range)) {
    bytes += chunk.length
    if (bytes > bytesMax) throw damaged(key, `is longer than ${bytesMax} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** Whether a listed name can be believed. Without keys, every name has to be. */
export async function isAuthentic(store: ObjectStore, key: string): Promise<boolean> {
  if (!store.authenticate) return true
  return (await store.authenticate(key).then(() => true, unlessDamaged)) ?? false
}

/** The error of a store that cannot create an object only if its key is free. */
export function needsSingleArchiver(message: string, cause?: unknown): QuorumliteError {
  const hint =
    'Two archivers could overwrite parts of the log there. If nothing else writes to this URL, set the option `singleArchiver` (--single-archiver). A backup needs no option.'
  return new QuorumliteError('ARCHIVE_REFUSED', message, { hint, ...(!!cause && { cause }) })
}
