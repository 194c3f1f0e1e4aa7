import assert from 'node:assert'
import type { CommitFragments, EncodedCommit, PageStore } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'

interface SpeculativeCommit {
  readonly speculation: number
  readonly bytes: number
  readonly fragments: CommitFragments | undefined
}

/** The largest record of one page in an encoded commit. */
const PAGE_RECORD_BYTES = 8 + PAGE_BYTES

/** The commits of one database that wait for their quorum. Numbers are never used twice. */
export class SpeculativeCommits {
  readonly #store: PageStore
  #inFlight: SpeculativeCommit[] = []
  #bytes = 0
  #lastNumber = 0

  constructor(store: PageStore) {
    this.#store = store
  }

  get isEmpty(): boolean {
    return this.#inFlight.length === 0
  }

  /** The total encoded size of the waiting commits. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Encodes the last commit of the writer. Returns undefined if it changed no page. A commit is
   * fragmented if it is larger than `bytesMax`, or if there is no memory to encode it whole.
   */
  take(
    bytesMax: number,
  ): { readonly speculation: number; readonly commit: EncodedCommit } | undefined {
    const commit = this.#store.takeCommit(bytesMax)
    if (!commit) return undefined
    assert(commit.version === this.#store.speculativeVersion, 'a request makes at most one commit')
    const speculation = ++this.#lastNumber
    const { fragments } = commit
    const bytes = fragments ? fragments.pagesWritten * PAGE_RECORD_BYTES : commit.bytes.length
    this.#inFlight.push({ speculation, bytes, fragments })
    this.#bytes += bytes
    return { speculation, commit }
  }

  /** The fragments of a commit; undefined if it is not waiting any more. */
  fragmentsOf(speculation: number): CommitFragments | undefined {
    return this.#inFlight.find((commit) => commit.speculation === speculation)?.fragments
  }

  publish(speculation: number): void {
    const lowest = this.#inFlight.shift()
    assert(
      lowest?.speculation === speculation,
      `commit ${speculation} was published out of order: expected ${lowest?.speculation ?? 'none'}`,
    )
    this.#bytes -= lowest.bytes
    this.#store.publish(1)
  }

  /** Forgets all speculative commits, after they were aborted. */
  reset(): void {
    this.#inFlight = []
    this.#bytes = 0
  }
}
