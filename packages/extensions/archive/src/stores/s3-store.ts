import { isUint8Array } from 'node:util/types'
import { QuorumliteError } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { damaged, isDamage } from '../api/archive-error.ts'
import type { WriterOptions } from '../api/options.ts'
import { collect, mapAhead } from '../waiting.ts'
import {
  needsSingleArchiver,
  readBytes,
  type ByteRange,
  type CreateOptions,
  type ObjectBody,
  type ObjectStore,
} from './object-store.ts'
import { foreignResponseError } from './s3-errors.ts'
import { findLifecycleProblems } from './s3-lifecycle.ts'
import { ORDER_KEYS_MIN, S3Listing } from './s3-listing.ts'
import { UNSUPPORTED_CODES, type S3Request, type S3Requests } from './s3-requests.ts'
import type { Bucket, BucketLocation } from './store-location.ts'

type Condition = { readonly IfNoneMatch?: '*' }
type Metadata = Record<string, string>

const PART_BYTES_MIN = 8 << 20
/**
 * S3 allows 10,000 parts in an upload. Fewer are planned, because the size of a stream is only an
 * estimate.
 */
const PARTS_PLANNED_MAX = 9_000
const PARTS_IN_FLIGHT = 3
/** Completing an upload can take minutes, during which not every store sends whitespace. */
const COMPLETION_TIMEOUT_MS = 600_000
const ONLY_IF_NEW: Condition = { IfNoneMatch: '*' }
const EXISTS = 'PreconditionFailed'
/**
 * The prefix of the empty objects with which a writer tests the store. Its name contains every kind
 * of character that the archive's keys use.
 */
const PROBE_PREFIX = 'nodes/Check_1.0-a~1/'
/** The number of test objects that exceeds the usual listing page of 1,000 keys. */
const PAGE_PROBES = 1_001
/**
 * The most unsettled uploads that are remembered. The one that was tried longest ago is forgotten
 * first. That is not a pending segment, which is tried again every few seconds.
 */
const UNSETTLED_MAX = 32

/**
 * Objects in a bucket of S3, or of a store with its API. The first `create` checks what the store
 * can do.
 */
export class S3Store implements ObjectStore {
  readonly kind = 's3'
  readonly concurrency = 8
  readonly #requests: S3Requests
  readonly #listing: S3Listing
  readonly #location: BucketLocation
  readonly #prefix: string
  readonly #isSingleArchiver: boolean
  /** Resolves with whether the store has conditional writes. */
  #checked: Promise<boolean> | undefined
  /**
   * For a store without conditional writes, the uploads by key that are under way or have failed,
   * and so may still arrive.
   */
  readonly #unsettled = new LRUCache<string, S3Request>({ max: UNSETTLED_MAX })

  constructor(location: BucketLocation, requests: S3Requests, options: WriterOptions) {
    this.#requests = requests
    this.#location = location
    this.#prefix = location.prefix
    this.#listing = new S3Listing(requests, this.#prefix, this.#prefix + PROBE_PREFIX)
    this.#isSingleArchiver = options.singleArchiver ?? false
  }

  urlOf(key: string): string {
    const { bucket, search } = this.#location
    const path = (this.#prefix + key).replaceAll(/[%#?]/g, (char) => encodeURIComponent(char))
    return `s3://${bucket.name}/${path}`.replace(/\/$/, '') + search
  }

  async create(name: string, body: ObjectBody, options: CreateOptions = {}): Promise<boolean> {
    const { timeMs, bytesMax = 0, replace = false } = options
    const isConditional = !replace && (await this.#check())
    const condition = isConditional ? ONLY_IF_NEW : {}
    const metadata: Metadata =
      timeMs === undefined ? {} : { 'litestream-timestamp': new Date(timeMs).toISOString() }
    if (!isUint8Array(body)) {
      const partBytes = Math.max(PART_BYTES_MIN, Math.ceil(bytesMax / PARTS_PLANNED_MAX))
      const parts = toParts(body, partBytes)
      const first = (await parts.next()).value!
      if (first.length === partBytes)
        return this.#createInParts(name, nonEmpty(first, parts), { metadata, condition, replace })
      body = first
    }
    const request = this.#put(name, condition, body, metadata)
    if (!isConditional && !replace) return this.#createUnconditionally(name, request)
    return (await this.#requests.send(request)).code === undefined
  }

  async *read(key: string, range?: ByteRange): AsyncGenerator<Uint8Array> {
    const { offset = 0, length = Infinity } = range ?? {}
    const exists = yield* this.#requests.download(this.#prefix + key, offset, offset + length)
    if (!exists) throw damaged(key, 'is missing')
  }

  list(prefix: string, after = ''): AsyncGenerator<string> {
    return this.#listing.names(this.#prefix + prefix, after)
  }

  /**
   * Deletes each key with a request of its own, so that no failure is hidden in the response to a
   * bulk delete.
   */
  async delete(keys: readonly string[]): Promise<void> {
    const remove = (name: string): Promise<unknown> => {
      const Key = this.#prefix + name
      return this.#requests.send({
        name: ['DELETE', Key],
        command: (sdk, Bucket) => new sdk.DeleteObjectCommand({ Bucket, Key }),
        expected: ['NoSuchKey'],
      })
    }
    await collect(mapAhead(keys, this.concurrency, remove))
  }

  findWarnings(): Promise<string[]> {
    return findLifecycleProblems(this.#requests, this.#location)
  }

  #put(
    name: string,
    condition: Condition,
    Body: Uint8Array = new Uint8Array(0),
    Metadata: Metadata = {},
  ): S3Request {
    const Key = this.#prefix + name
    const input = { Key, Body, Metadata, ...condition, ...this.#encryption() }
    return {
      name: ['PUT', Key],
      command: (sdk, Bucket) => new sdk.PutObjectCommand({ Bucket, ...input }),
      expected: condition.IfNoneMatch ? [EXISTS] : [],
    }
  }

  #encryption(): { ServerSideEncryption: Bucket['sse']; SSEKMSKeyId: string | undefined } {
    const { sse, sseKmsKeyId } = this.#location.bucket
    return { ServerSideEncryption: sse, SSEKMSKeyId: sseKmsKeyId }
  }

  #check(): Promise<boolean> {
    this.#checked ??= this.#probe().catch((error: unknown) => {
      this.#checked = undefined
      throw error
    })
    return this.#checked
  }

  /**
   * Tests the store's writes and listings, and resolves with whether it has conditional writes. The
   * test objects are not deleted, because the credentials may lack that permission.
   */
  async #probe(): Promise<boolean> {
    const name = PROBE_PREFIX + probeName(0)
    const request = { ...this.#put(name, ONLY_IF_NEW), expected: [EXISTS, ...UNSUPPORTED_CODES] }
    const code =
      (await this.#requests.send(request)).code ?? (await this.#requests.send(request)).code
    const isConditional = code === EXISTS
    // The request is repeated without If-None-Match. If that fails too, the header was not the
    // cause.
    if (code && !isConditional) await this.#requests.send(this.#put(name, {}))
    if (!isConditional && !this.#isSingleArchiver) {
      const how = code
        ? `rejects If-None-Match with ${code}`
        : 'ignores If-None-Match and overwrites existing objects'
      throw needsSingleArchiver(`${this.urlOf('')} does not support conditional writes: it ${how}`)
    }
    const condition = isConditional ? ONLY_IF_NEW : {}
    await this.#probeListing(ORDER_KEYS_MIN, condition)
    // A store that cannot list from a given key has to prove now that it can list more than one
    // page. Otherwise it would fail only when the log has grown that long.
    if (!this.#listing.canSeek) await this.#probeListing(PAGE_PROBES, condition)
    return isConditional
  }

  /** Checks that the store lists this many objects at once under the names that they were given. */
  async #probeListing(count: number, condition: Condition): Promise<void> {
    const names = Array.from({ length: count }, (_, i) => probeName(i))
    const unlisted = async (from: number): Promise<string[]> => {
      const listing = this.#listing.names(this.#prefix + PROBE_PREFIX, names[from - 1] ?? '', true)
      const listed = new Set(await collect(listing))
      return names.slice(from).filter((name) => !listed.has(name))
    }
    let missing = await unlisted(0)
    if (missing.length > 0) {
      const put = (name: string): Promise<unknown> =>
        this.#requests.send(this.#put(PROBE_PREFIX + name, condition))
      // The objects are created in reverse order, so that a store which lists in the order of
      // creation is noticed.
      await collect(mapAhead(missing.toReversed(), this.concurrency, put))
      missing = await unlisted(0)
    }
    if (missing.length === 0) missing = await unlisted(1)
    if (missing.length === 0) return
    const message = `${this.urlOf('')} did not list ${missing.length} of ${count} uploaded test objects: the object store truncates listings, is slow to update them, or renames keys`
    throw new QuorumliteError('ARCHIVE_REFUSED', message, {
      hint: 'Restores require complete listings. Try an archive URL whose path contains only letters, digits and single slashes. Otherwise, upgrade the object store or use a different one.',
    })
  }

  /**
   * Creates an object in a store without conditional writes. A failed earlier upload of the same
   * key may still arrive, and would overwrite different content. So that earlier upload is repeated
   * instead, and the caller is told that the object exists.
   */
  async #createUnconditionally(name: string, request: S3Request): Promise<boolean> {
    const first = this.#unsettled.get(name) ?? request
    this.#unsettled.set(name, first)
    const exists = await this.#exists(name)
    if (!exists) await this.#requests.send(first)
    this.#unsettled.delete(name)
    return !exists && first === request
  }

  #exists(name: string): Promise<boolean> {
    return readBytes(this, name, { offset: 0, length: 1 }).then(
      () => true,
      (error: unknown) => (isDamage(error) ? false : Promise.reject(error)),
    )
  }

  async #createInParts(
    name: string,
    bodies: AsyncIterable<Buffer>,
    how: { readonly metadata: Metadata; readonly condition: Condition; readonly replace: boolean },
  ): Promise<boolean> {
    const Key = this.#prefix + name
    const input = { Key, Metadata: how.metadata, ...this.#encryption() }
    const { output } = await this.#requests.send({
      name: ['POST', Key],
      command: (sdk, Bucket) => new sdk.CreateMultipartUploadCommand({ Bucket, ...input }),
      root: '\\w+MultipartUpload\\w*',
    })
    const UploadId = output?.UploadId
    if (!UploadId)
      throw foreignResponseError(this.#requests.describe(['POST', Key]), 'no upload ID')
    let isComplete = false
    try {
      let count = 0
      // The parts and the completion are patient, because a failure discards all parts.
      const upload = async (Body: Buffer): Promise<{ PartNumber: number; ETag?: string }> => {
        const PartNumber = ++count
        const part = { Key, UploadId, PartNumber, Body }
        const { output } = await this.#requests.send({
          name: ['PUT', Key],
          command: (sdk, Bucket) => new sdk.UploadPartCommand({ Bucket, ...part }),
          isPatient: true,
        })
        return { PartNumber, ETag: output?.ETag ?? '' }
      }
      const parts = await collect(mapAhead(bodies, PARTS_IN_FLIGHT, upload))
      // Some stores support conditions for PUT, but ignore or reject them when a multipart upload
      // is completed. So this looks for the object first. Only LTX files are uploaded in parts, and
      // two of the same name lead to the same state, so a race does no harm. Nor does a failure of
      // the lookup: under some policies, AWS answers 403 for a missing key.
      if (!how.replace && (await this.#exists(name).catch(() => false))) return false
      const completion = { Key, UploadId, MultipartUpload: { Parts: parts } }
      const complete = (condition: Condition, expected: readonly string[]) =>
        this.#requests.send({
          name: ['POST', Key],
          command: (sdk, Bucket) =>
            new sdk.CompleteMultipartUploadCommand({ Bucket, ...completion, ...condition }),
          expected: ['NoSuchUpload', ...expected],
          root: 'CompleteMultipartUploadResult',
          timeoutMs: COMPLETION_TIMEOUT_MS,
          isPatient: true,
        })
      let { code } = await complete(how.condition, [EXISTS, ...UNSUPPORTED_CODES])
      if (code && UNSUPPORTED_CODES.includes(code)) ({ code } = await complete({}, []))
      isComplete = code === undefined
      // An earlier attempt may have completed the upload, which shows in the object's existence.
      // With `replace` that proves nothing, since it could be the old object.
      if (isComplete || (!how.replace && (await this.#exists(name)))) return isComplete
      const message = `the multipart upload of ${this.urlOf(name)} was not confirmed: the completion request returned ${code}`
      throw new QuorumliteError('ARCHIVE_UNAVAILABLE', message)
    } finally {
      // The upload is aborted. If the credentials lack that permission, a lifecycle rule of the bucket
      // has to delete the parts.
      const abort: S3Request = {
        name: ['DELETE', Key],
        command: (sdk, Bucket) => new sdk.AbortMultipartUploadCommand({ Bucket, Key, UploadId }),
        isPatient: false,
      }
      if (!isComplete) await this.#requests.send(abort).catch(() => {})
    }
  }
}

function probeName(number: number): string {
  return String(number).padStart(4, '0')
}

/**
 * Cuts a stream into the parts of an upload. All but the last have exactly `partBytes`, as
 * Cloudflare R2 requires. The last part is shorter, and may be empty.
 */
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
