// Lists a prefix of a bucket completely and in order, or fails. A restore that took a part of a
// listing for all of it would return an older state without an error. Readers may have no right to
// write, so each listing has to prove its end by reading alone:
//
// - A page that names a next page is followed by a request for that page.
// - Any other page is followed by a request for the keys after the greatest one so far. The listing
//   ends when there are none, whatever the page said about itself.
// - Some stores cannot be asked that, because they ignore both `start-after` and `marker`, or do
//   not sort. The last page of such a store is accepted only if the store has been seen to send a
//   longer one, or to mark one of that length as truncated.
//
// A store that does not sort would skip wanted keys if a listing began after a given key, and the
// few keys that remain can be in order by chance. So listings begin at the start of their prefix
// until the store has shown that it sorts.

import { unescape } from 'node:querystring'
import { QuorumliteError } from '@quorumlite/wire'
import { foreignResponseError } from './s3-errors.ts'
import { UNSUPPORTED_CODES, type S3Requests } from './s3-requests.ts'

/** The input of ListObjectsV2, or without `isVersion2` that of ListObjects. */
interface Query {
  readonly isVersion2?: boolean
  readonly Prefix: string
  readonly Delimiter?: string
  readonly StartAfter?: string
  readonly ContinuationToken?: string
  readonly Marker?: string
}

/** What both versions of the API return. */
interface Output {
  readonly Contents?: { Key?: string | undefined; LastModified?: Date | undefined }[] | undefined
  readonly CommonPrefixes?: { Prefix?: string | undefined }[] | undefined
  readonly EncodingType?: string | undefined
  readonly IsTruncated?: boolean | undefined
  readonly NextContinuationToken?: string | undefined
  readonly NextMarker?: string | undefined
}

interface Page {
  /** The keys of the page's objects and prefixes, ascending. */
  readonly keys: readonly string[]
  /** Whether the store has sent the keys in ascending order. */
  readonly isSorted: boolean
  readonly isTruncated: boolean
  /** The query for the next page, if the store has named one. */
  readonly next: Partial<Query> | undefined
  /** Whether the page answers a request for the keys after a given one. */
  readonly isAfterKey: boolean
  /**
   * When the page was sent and when its last object was written, by the clock of the store. NaN if
   * it does not say.
   */
  readonly sentMs: number
  readonly lastWrittenMs: number
}

/**
 * The query parameter with which a store continues a listing after a key: `start-after` in version
 * 2 of the API, `marker` in version 1, or undefined if it supports neither.
 */
type Cursor = 'start-after' | 'marker' | undefined

const VERSION_2: Partial<Query> = { isVersion2: true }
/**
 * Names are held back until the listing ends or has this many, so that a store which does not sort
 * is noticed first.
 */
const HELD_NAMES_MAX = 5_000
/** A listing fails after this many pages in a row that end with the same key. */
const REPEATED_PAGES_MAX = 1_000
/**
 * A versioned bucket sends any number of empty pages while it passes delete markers. A listing that
 * gets nothing else for this long fails, because the store may be inventing its tokens.
 */
const EMPTY_PAGES_MS_MAX = 3_600_000
/** This many keys are in order by chance once in 20 trillion listings. */
export const ORDER_KEYS_MIN = 16
/** The header `Date` has whole seconds. */
const DATE_PRECISION_MS = 1_000

export class S3Listing {
  readonly #requests: S3Requests
  readonly #longListings: readonly Query[]
  readonly #probes: string
  #version = VERSION_2
  #cursor: Cursor = 'start-after'
  #hasShownOrder = false
  #hasTriedProbes = false
  /** The store is known not to cut a listing off silently at this many keys, or fewer. */
  #trustedLength = 0

  /**
   * `root` is the prefix of the archive, and `probes` that of the objects with which writers check
   * the store.
   */
  constructor(requests: S3Requests, root: string, probes: string) {
    this.#requests = requests
    this.#probes = probes
    this.#longListings = [{ Prefix: root }, { Prefix: probes }]
  }

  /** False once the store has shown that it cannot continue a sorted listing after a given key. */
  get canSeek(): boolean {
    return this.#cursor !== undefined
  }

  /**
   * Lists a prefix as `ObjectStore.list` does. With `isProbe`, the caller knows which names to
   * expect, so the listing need not prove that its last page is complete.
   */
  async *names(prefix: string, after: string, isProbe = false): AsyncGenerator<string> {
    if (after && this.canSeek && !this.#hasShownOrder) {
      await this.#checkOrder(prefix)
      // In a versioned bucket, the first page may be empty. No delete markers precede the probes.
      if (this.canSeek && !this.#hasShownOrder && !this.#hasTriedProbes) {
        await this.#checkOrder(this.#probes)
        this.#hasTriedProbes = true
      }
    }
    const start = after && this.#hasShownOrder ? prefix + after : ''
    const held = new Set<string>()
    let last = after
    let hasYielded = false
    function* release(): Generator<string> {
      // A store that ignores the delimiter sends all objects below a prefix.
      const names = [...held].map((key) => /^[^/]*\/?/.exec(key.slice(prefix.length))![0])
      held.clear()
      for (const name of names.toSorted()) if (name > last) yield (last = name)
    }
    let greatest = start
    const expectsOrder = this.canSeek
    for await (const { keys, isSorted } of this.#pages(prefix, start, isProbe)) {
      const isInOrder = keys.every((key) => key >= greatest || key <= start || held.has(key))
      if (!isSorted || !isInOrder) {
        if (hasYielded)
          throw this.#refusal(prefix, 'returned the pages of a long listing out of order')
        if (expectsOrder) {
          // The store does not sort, so it may have skipped wanted keys when it began at `start`.
          // The listing begins again without that parameter.
          this.#cursor = undefined
          return yield* this.names(prefix, after, isProbe)
        }
      }
      for (const key of keys) if (key > start) held.add(key)
      if (keys.length > 0 && keys.at(-1)! > greatest) greatest = keys.at(-1)!
      if (held.size < HELD_NAMES_MAX || !this.canSeek) continue
      hasYielded = true
      yield* release()
    }
    yield* release()
  }

  /**
   * Yields pages that together contain all keys after `start`. They may overlap, and may contain
   * earlier keys too.
   */
  async *#pages(prefix: string, start: string, isProbe: boolean): AsyncGenerator<Page> {
    const baseQuery = { Prefix: prefix, Delimiter: '/' }
    let page =
      (start && (await this.#pageAfter(baseQuery, start))) || (await this.#firstPage(baseQuery))
    const beganMs = page.sentMs
    const followed = new Set<string>()
    const { clock } = this.#requests
    let [greatest, previous, repeats, progressMs] = [start, '', 0, clock.nowMs()]
    for (;;) {
      yield page
      const { keys, isTruncated, next } = page
      const last = keys.at(-1) ?? previous
      if (last !== previous) [repeats, progressMs] = [0, clock.nowMs()]
      else if (keys.length > 0) repeats++
      if (repeats > REPEATED_PAGES_MAX || clock.nowMs() - progressMs > EMPTY_PAGES_MS_MAX)
        throw this.#refusal(prefix, 'keeps returning pages without making progress')
      const hasAdvanced = last > greatest
      previous = last
      if (hasAdvanced) greatest = last
      // Unlike a token, a marker is a key: in a store that does not sort, it would skip smaller
      // ones.
      if (next && (this.canSeek || !next.Marker) && !followed.has(JSON.stringify(next))) {
        followed.add(JSON.stringify(next))
        page = await this.#request({ ...baseQuery, ...next })
        continue
      }
      // An archiver may add objects faster than they are listed. So the listing may end at a page
      // whose last object was written after the listing began.
      const isPresent = page.lastWrittenMs > beganMs + DATE_PRECISION_MS
      if (isPresent && !isTruncated && this.canSeek) return
      // Even a page that only repeated known keys is followed by a request for the keys after the
      // greatest one, unless it was the answer to such a request.
      const mayHaveMore = hasAdvanced || (!page.isAfterKey && greatest !== '')
      const following = mayHaveMore && (await this.#pageAfter(baseQuery, greatest))
      if (following) page = following
      else if (isTruncated)
        throw this.#refusal(prefix, 'truncated the listing and cannot continue it')
      else return isProbe ? undefined : await this.#checkLength(prefix, keys.length)
    }
  }

  /**
   * Checks whether the first page of a prefix is long and sorted, and whether the store can then
   * continue after a key that no object has. A store that lists in the order of creation may pass
   * the first test, because most names of an archive are created in ascending order.
   */
  async #checkOrder(prefix: string): Promise<void> {
    const baseQuery = { Prefix: prefix, Delimiter: '/' }
    const { keys, isSorted } = await this.#firstPage(baseQuery)
    if (!isSorted || keys.length < ORDER_KEYS_MIN) return
    const page = await this.#pageAfter(baseQuery, `${keys.at(-2)!}!`)
    if (page?.keys[0] === keys.at(-1)) this.#hasShownOrder = true
  }

  async #firstPage(baseQuery: Query): Promise<Page> {
    const page = await this.#request({ ...baseQuery, ...this.#version }, UNSUPPORTED_CODES)
    if (page) return page
    this.#version = {}
    if (this.#cursor === 'start-after') this.#cursor = 'marker'
    return this.#request(baseQuery)
  }

  /** Requests the page after a key. Resolves with undefined if the store does not support that. */
  async #pageAfter(baseQuery: Query, key: string): Promise<Page | undefined> {
    for (let cursor = this.#cursor; cursor; cursor = this.#cursor) {
      // AWS rejects a request that mixes the parameters of both API versions.
      const from = cursor === 'marker' ? { Marker: key } : { ...VERSION_2, StartAfter: key }
      const page = await this.#request({ ...baseQuery, ...from }, UNSUPPORTED_CODES)
      // Some stores repeat the given key in the page, especially the key of a prefix. If a store
      // has only that key, this cannot be told from ignoring the parameter.
      const mayRepeat = key.endsWith('/') || this.#trustedLength > 0
      if (page?.keys.every((each) => each > key || (each === key && mayRepeat)))
        return { ...page, isAfterKey: true }
      if (this.#cursor === cursor) this.#cursor = cursor === 'marker' ? undefined : 'marker'
    }
    return undefined
  }

  async #checkLength(prefix: string, length: number): Promise<void> {
    for (const query of this.#longListings)
      if (length > this.#trustedLength)
        await this.#request({ ...query, ...this.#version }, UNSUPPORTED_CODES)
    if (length <= this.#trustedLength) return
    const problem = `may have truncated the listing after ${length} ${length === 1 ? 'key' : 'keys'}, and provides no way to request the rest`
    throw this.#refusal(prefix, problem)
  }

  #request(query: Query): Promise<Page>
  /**
   * Requests a page. Resolves with undefined if the store answers with one of the `expected` error
   * codes.
   */
  #request(query: Query, expected: readonly string[]): Promise<Page | undefined>
  async #request(query: Query, expected: readonly string[] = []): Promise<Page | undefined> {
    const { isVersion2, ...input } = query
    const prefix = input.Prefix
    const name = ['LIST', prefix] as const
    const { output, response } = await this.#requests.send({
      name,
      command: (sdk, Bucket) =>
        isVersion2
          ? new sdk.ListObjectsV2Command({ Bucket, ...input })
          : new sdk.ListObjectsCommand({ Bucket, ...input }),
      expected,
      root: 'ListBucketResult',
    })
    if (!output) return undefined
    const page = toPage(output, prefix, Date.parse(response.headers['date'] ?? ''))
    if (page.keys.includes(''))
      throw foreignResponseError(this.#requests.describe(name), 'an entry without a key')
    if (!page.keys.every((key) => key.startsWith(prefix)))
      throw this.#refusal(
        prefix,
        'returned keys that are outside the requested prefix or have been renamed',
      )
    const length = page.keys.length - (page.isTruncated ? 0 : 1)
    this.#trustedLength = Math.max(this.#trustedLength, length)
    return page
  }

  #refusal(prefix: string, problem: string): QuorumliteError {
    const what = this.#requests.describe(['LIST', prefix])
    return new QuorumliteError('ARCHIVE_REFUSED', `${what} failed: the object store ${problem}`, {
      hint: "Restores require complete listings. Upgrade the object store, or use a different one. To restore this archive, first copy it to a directory with the object store's own tools.",
    })
  }
}

function toPage(output: Output, prefix: string, sentMs: number): Page {
  const { Contents = [], CommonPrefixes = [], IsTruncated, NextMarker } = output
  const decode = (key: string): string => decodeKey(key, prefix, output.EncodingType === 'url')
  const objects = Contents.map(({ Key = '' }) => decode(Key))
  const prefixes = CommonPrefixes.flatMap(({ Prefix }) => Prefix ?? [])
    .map(decode)
    .map((key) => (!key || key.endsWith('/') ? key : `${key}/`))
  const keys = [...new Set([...objects, ...prefixes])].toSorted()
  const next = output.NextContinuationToken
    ? { ...VERSION_2, ContinuationToken: output.NextContinuationToken }
    : NextMarker && IsTruncated !== false
      ? { Marker: decode(NextMarker) }
      : undefined
  return {
    keys,
    isSorted: [objects, prefixes].every((all) => all.every((key, i) => key >= (all[i - 1] ?? ''))),
    isTruncated: IsTruncated ?? !!next,
    next,
    isAfterKey: false,
    sentMs,
    lastWrittenMs: Contents.at(-1)?.LastModified?.getTime() ?? Number.NaN,
  }
}

/**
 * Decodes a listed key. Some stores URL-encode keys without being asked, and not all of them say
 * so. The archive's own names contain no '%' or '+', so only the prefix tells which decoding is
 * right.
 */
function decodeKey(text: string, prefix: string, isEncoded: boolean): string {
  const decoded = [text, text.replaceAll('+', ' ')].map((each) => unescape(each))
  const isRaw = !isEncoded && text.startsWith(prefix)
  if (isRaw)
    return prefix + text.slice(prefix.length).replaceAll(/%(7E|2F)/gi, (it) => unescape(it))
  return decoded.find((key) => key.startsWith(prefix)) ?? text
}
