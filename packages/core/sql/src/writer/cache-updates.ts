import type { PageStore } from '@quorumlite/sqlite'
import {
  type CacheUpdate,
  COMMIT_FLAG_FRAGMENTED,
  COMMIT_HEADER,
  pageNumbersOf,
} from '@quorumlite/wire'
import { changedPages, describeCommit, type RecentCommit } from '../execution/recent-commits.ts'
import type { WriterServices } from './writer-services.ts'

/**
 * An update includes the latest commits up to this size, and only the page numbers of earlier ones.
 * The client already holds the write lock while it receives the update.
 */
const UPDATE_BYTES_MAX = 1024 * 1024
/** Stands for the speculation number of a commit that another node has executed. */
export const REPLICATED = 0

/** The part of a commit that is known before the commit is published. */
interface PendingCommit {
  readonly fragmentPages: number[]
  commit?: RecentCommit
}

/**
 * Records the commits of one database, and computes from them the updates for the page caches of
 * drivers. It keeps no state for any driver.
 */
export class CacheUpdates {
  readonly #services: WriterServices
  readonly #database: number
  readonly #store: PageStore
  /** By speculation number. A commit of another node has the number `REPLICATED`. */
  readonly #pending = new Map<number, PendingCommit>()
  /** Commits are copied only after a driver with a cache has asked for an update. */
  #isWanted = false

  constructor(services: WriterServices, database: number, store: PageStore) {
    this.#services = services
    this.#database = database
    this.#store = store
  }

  onFragment(speculation: number, fragment: Uint8Array): void {
    const pending = this.#pending.get(speculation) ?? { fragmentPages: [] }
    this.#pending.set(speculation, pending)
    for (const pgno of pageNumbersOf(fragment, 0)) pending.fragmentPages.push(pgno)
  }

  /** `encoded` is a whole commit, or the header that follows its fragments. */
  onEncoded(speculation: number, encoded: Uint8Array): void {
    const fragmentPages = this.#pending.get(speculation)?.fragmentPages
    const commit = describeCommit(encoded, 0, fragmentPages)
    if (this.#isWanted && !fragmentPages) commit.encoded = new Uint8Array(encoded)
    this.#pending.set(speculation, { fragmentPages: fragmentPages ?? [], commit })
  }

  /** Must be called just before the store publishes the commit. */
  beforePublish(speculation: number): void {
    const commit = this.#pending.get(speculation)?.commit
    this.#pending.delete(speculation)
    if (!commit) return
    commit.pageCountBefore = this.#store.pageCount
    this.#services.recentCommits.add(this.#database, commit)
  }

  /** Must be called just before the store applies a commit of another node, or its final header. */
  beforeApply(encoded: Uint8Array): void {
    if (!(encoded[COMMIT_HEADER.flags]! & COMMIT_FLAG_FRAGMENTED)) this.onStagingDiscarded()
    this.onEncoded(REPLICATED, encoded)
    this.beforePublish(REPLICATED)
  }

  /** Must be called just before the store adopts the content of a draft. */
  beforeAdopt(draft: number, { checksum: after, pageCount }: PageStore): void {
    const { recentCommits } = this.#services
    const { checksum: before, pageCount: pageCountBefore } = this.#store
    // The draft of an import does not begin as a copy of this database, and replaces all pages.
    const commits = recentCommits.between(draft, before, after)
    if (!commits) return
    const pageNumbers = changedPages(commits)
    const commit = { before, after, pageCountBefore, pageCount, pageNumbers, encoded: undefined }
    recentCommits.add(this.#database, commit)
  }

  onSpeculationAborted(): void {
    for (const speculation of this.#pending.keys())
      if (speculation !== REPLICATED) this.#pending.delete(speculation)
  }

  onStagingDiscarded(): void {
    this.#pending.delete(REPLICATED)
  }

  /** Returns the update that brings a cache from the version `from` to the committed version. */
  since(from: string): CacheUpdate {
    this.#isWanted = true
    const { recentCommits, overriddenFunctions } = this.#services
    const { checksum, pageCount } = this.#store
    const known = recentCommits.between(this.#database, from, checksum)
    const commits = known ?? []
    let bytes = 0
    const lastOmitted = commits.findLastIndex(
      ({ encoded }) => !encoded || (bytes += encoded.length) > UPDATE_BYTES_MAX,
    )
    const included = commits.slice(lastOmitted + 1)
    return {
      from: known ? from : '',
      dropped: [...new Set(changedPages(commits.slice(0, lastOmitted + 1)))],
      baseChecksum: included[0]?.before ?? checksum,
      basePageCount: included[0]?.pageCountBefore ?? pageCount,
      // The copy has its own buffer, which can be transferred.
      commits: new Uint8Array(Buffer.concat(included.map(({ encoded }) => encoded!))),
      overriddenFunctions,
    }
  }
}
