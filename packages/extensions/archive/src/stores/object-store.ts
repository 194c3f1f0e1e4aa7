import { QuorumliteError } from '@quorumlite/wire'
import { damaged, unlessDamaged } from '../api/archive-error.ts'

export type ObjectBody = Uint8Array | AsyncIterable<Uint8Array>

export interface CreateOptions {
  /** The time of the object for Litestream, in milliseconds since 1970. */
  readonly timeMs?: number
  /** For a body that is a stream, an estimate of its greatest possible length. */
  readonly bytesMax?: number
  /**
   * Overwrites an existing object atomically. Readers rely on objects that never change, so this is
   * only for heartbeats, and for repairs whose content means what the old content did, or should have.
   */
  readonly replace?: boolean
}

export interface ByteRange {
  readonly offset: number
  readonly length: number
}

/**
 * A store of immutable objects, whose keys are paths with slashes. It is opened with a signal,
 * which aborts its calls. All calls can throw ARCHIVE_UNAVAILABLE, ARCHIVE_REFUSED and ABORTED.
 */
export interface ObjectStore {
  readonly kind: 'directory' | 's3'
  /** How many calls should run at once. */
  readonly concurrency: number
  /** Set if the objects are computed from other files, so that no other program can read them. */
  readonly isView?: boolean
  /**
   * Returns the URL of an object, or of the store itself for the key `''`. The URL contains no
   * credentials.
   */
  urlOf(key: string): string
  /**
   * Creates an object, which appears completely or not at all, and is durable then. Resolves with
   * false if it exists, which may be due to an earlier attempt of this call. A stream is read to
   * its end, and its errors pass through.
   *
   * A store without conditional writes or hard links refuses this, unless it was opened with
   * `singleArchiver`. It then looks for the object before it writes, so that of two processes that
   * create a key at the same moment both may succeed, and either content may remain.
   */
  create(key: string, body: ObjectBody, options?: CreateOptions): Promise<boolean>
  /**
   * Reads an object, or a range of it. A range beyond the end of the object is cut short.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED if the object is missing
   */
  read(key: string, range?: ByteRange): AsyncIterable<Uint8Array>
  /**
   * The names under a prefix that sort after `after`, ascending. Prefixes end with a slash; the root is
   * `''`.
   */
  list(prefix: string, after?: string): AsyncIterable<string>
  /** Deletes objects, in any order. Missing ones are ignored. */
  delete(keys: readonly string[]): Promise<void>
  /**
   * Checks that a holder of the keys has written an object. Only an encrypted store has this
   * method. An attacker can add any name to a listing, so a name whose object is not read has to be
   * authenticated before a decision rests on it.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED if the object is missing, or no holder of the keys has
   *   written it
   */
  authenticate?(key: string): Promise<void>
  /** Describes the store's settings that would harm an archive over time, if it can read them. */
  findWarnings?(): Promise<string[]>
}

export type ObjectSource = Pick<ObjectStore, 'read'>

/**
 * The longest object that `readBytes` reads whole. No catalog is longer, and other long objects are
 * read in ranges or as streams.
 */
const WHOLE_BYTES_MAX = 64 << 20

/** @throws ArchiveError ARCHIVE_DAMAGED, also if the store sends more than was asked for */
export async function readBytes(
  store: ObjectSource,
  key: string,
  range?: ByteRange,
): Promise<Buffer> {
  const bytesMax = range?.length ?? WHOLE_BYTES_MAX
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of store.read(key, range)) {
    bytes += chunk.length
    if (bytes > bytesMax) throw damaged(key, `is larger than ${bytesMax} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/**
 * Whether a listed name can be trusted. A store without encryption cannot check that, and trusts
 * every name.
 */
export async function isAuthentic(
  store: Pick<ObjectStore, 'authenticate'>,
  key: string,
): Promise<boolean> {
  if (!store.authenticate) return true
  return (await store.authenticate(key).then(() => true, unlessDamaged)) ?? false
}

/** Creates the error for a store that has no atomic create-if-absent operation. */
export function needsSingleArchiver(message: string, cause?: unknown): QuorumliteError {
  const hint =
    'On this storage, two archivers could overwrite parts of the log. If nothing else writes to this URL, set the `singleArchiver` option (--single-archiver). One-time backups do not require this option.'
  return new QuorumliteError('ARCHIVE_REFUSED', message, { hint, ...(!!cause && { cause }) })
}
