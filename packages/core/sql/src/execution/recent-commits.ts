import { checksumAt, COMMIT_HEADER, pageNumbersOf, readCommitField } from '@quorumlite/wire'

/** A change from one version of a database to another. Versions are identified by their checksums. */
export interface RecentCommit {
  readonly before: string
  readonly after: string
  pageCountBefore: number
  readonly pageCount: number
  /** The pages that were written. Those that a truncation has removed are not listed. */
  readonly pageNumbers: readonly number[]
  /** The encoded commit, if it is still kept. */
  encoded: Uint8Array | undefined
}

interface Link {
  readonly database: number
  /** Undefined once it is evicted. */
  commit: RecentCommit | undefined
  previous: Link | undefined
}

const COMMITS_MAX = 8_192
/** Enough for a commit of 512 MiB. */
const PAGE_NUMBERS_MAX = 131_072
/**
 * The last commit of a database is never evicted if it is this small. A cache always lacks its own
 * last commit, so the cache of an idle database would otherwise be lost to the writes of others.
 */
const LAST_COMMIT_PAGES_MAX = 64
const ENCODED_BYTES_MAX = 4 * 1024 * 1024

/**
 * Remembers which pages the latest commits have changed, so that a page cache can keep all other
 * pages. The limits apply to all databases together.
 */
export class RecentCommits {
  readonly #newest = new Map<number, Link>()
  /** The oldest is first, as in `#withEncoding`. */
  readonly #links: Link[] = []
  readonly #withEncoding: RecentCommit[] = []
  #pageNumbers = 0
  #encodedBytes = 0

  add(database: number, commit: RecentCommit): void {
    if (weightOf(commit) > PAGE_NUMBERS_MAX) return this.forget(database)
    const link = { database, commit, previous: this.#newest.get(database) }
    this.#newest.set(database, link)
    this.#links.push(link)
    this.#pageNumbers += weightOf(commit)
    if (commit.encoded) {
      this.#withEncoding.push(commit)
      this.#encodedBytes += commit.encoded.length
    }
    while (this.#encodedBytes > ENCODED_BYTES_MAX) this.#dropOldestEncoding()
    while (this.#links.length > COMMITS_MAX || this.#pageNumbers > PAGE_NUMBERS_MAX)
      this.#evictOldest()
  }

  /** The commits that lead from a version to the current one. Undefined unless all are known. */
  between(database: number, from: string, current: string): RecentCommit[] | undefined {
    const commits: RecentCommit[] = []
    let link = this.#newest.get(database)
    for (let version = current; version !== from; link = link.previous) {
      if (link?.commit?.after !== version) return undefined
      commits.push(link.commit)
      version = link.commit.before
    }
    return commits.reverse()
  }

  forget(database: number): void {
    this.#newest.delete(database)
  }

  /** Forgets the contents of all commits, which may include deleted rows. */
  dropEncodings(): void {
    while (this.#withEncoding.length > 0) this.#dropOldestEncoding()
  }

  #dropOldestEncoding(): void {
    const commit = this.#withEncoding.shift()!
    this.#encodedBytes -= commit.encoded!.length
    commit.encoded = undefined
  }

  #evictOldest(): void {
    const link = this.#links.shift()!
    if (link.commit!.encoded) this.#dropOldestEncoding()
    this.#pageNumbers -= weightOf(link.commit!)
    link.previous = undefined
    const isNewest = this.#newest.get(link.database) === link
    if (!isNewest || weightOf(link.commit!) > LAST_COMMIT_PAGES_MAX) link.commit = undefined
  }
}

/** Describes an encoded commit, without keeping a reference to it. */
export function describeCommit(
  encoded: Uint8Array,
  pageCountBefore: number,
  pageNumbers: readonly number[] = pageNumbersOf(encoded, COMMIT_HEADER.bytes),
): RecentCommit {
  return {
    before: checksumAt(encoded, COMMIT_HEADER.checksumBefore),
    after: checksumAt(encoded, COMMIT_HEADER.checksumAfter),
    pageCountBefore,
    pageCount: readCommitField(encoded, COMMIT_HEADER.pageCount),
    pageNumbers,
    encoded: undefined,
  }
}

/** The pages that the commits have written or removed. A page may be listed several times. */
export function changedPages(commits: readonly RecentCommit[]): number[] {
  const changed: number[] = []
  for (const { pageNumbers, pageCountBefore, pageCount } of commits) {
    for (const pgno of pageNumbers) changed.push(pgno)
    for (let pgno = pageCount + 1; pgno <= pageCountBefore; pgno++) changed.push(pgno)
  }
  return changed
}

/** The given pages, without those that the commits have changed. */
export function unchangedPages(
  pageNumbers: readonly number[],
  commits: readonly RecentCommit[],
): Set<number> {
  const unchanged = new Set(pageNumbers)
  for (const pgno of changedPages(commits)) unchanged.delete(pgno)
  return unchanged
}

/** The length of the commit's `changedPages`. */
function weightOf({ pageNumbers, pageCountBefore, pageCount }: RecentCommit): number {
  return pageNumbers.length + Math.max(0, pageCountBefore - pageCount)
}
