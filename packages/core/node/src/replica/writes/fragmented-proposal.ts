import { freeBuffer } from '@quorumlite/runtime'
import { encodeEntryPayload } from '@quorumlite/wire'
import type { EncodedFragment } from '@quorumlite/sql'
import type { FragmentSource } from '../raft/proposals.ts'
import { encodeCommit, type CommitEntry } from './commit-entries.ts'

export interface FragmentedProposalOptions {
  readonly commit: CommitEntry
  readonly commitId: number
  /**
   * This many fragments may be in the log without being applied. The limit bounds the memory, and
   * how long other databases wait.
   */
  readonly inFlightMax: number
  /** Requests the next fragment. `respond` gets undefined if the speculative commit was aborted. */
  readonly requestNext: (
    respond: (next: Pick<EncodedFragment, 'fragment' | 'header'> | undefined) => void,
  ) => void
  /** Returns the time for the last entry, which may be encoded long after the first. */
  readonly timeMs: () => number
  /** Called when `peek` may be able to return another entry. */
  readonly onReady: () => void
}

const NO_BYTES = new Uint8Array(0)

/**
 * Proposes a commit that is larger than one entry. Each fragment is encoded when the log has room
 * for it.
 */
export class FragmentedProposal implements FragmentSource {
  readonly #options: FragmentedProposalOptions
  #next: { readonly payload: Uint8Array; readonly last: boolean } | undefined
  #isRequesting = false
  #proposed = 0
  #inFlight = 0

  constructor(options: FragmentedProposalOptions) {
    this.#options = options
  }

  peek(): { readonly payload: Uint8Array; readonly last: boolean } | undefined {
    if (this.#next) return this.#next
    if (!this.#isRequesting && this.#inFlight < this.#options.inFlightMax) this.#request()
    return undefined
  }

  onProposed(): void {
    const { last } = this.#next!
    this.#next = undefined
    if (last) return
    this.#proposed++
    this.#inFlight++
  }

  onFragmentApplied(): void {
    this.#inFlight--
    this.#options.onReady()
  }

  #request(): void {
    this.#isRequesting = true
    this.#options.requestNext((next) => {
      this.#isRequesting = false
      this.#next = next?.fragment
        ? { payload: this.#encodeFragment(next.fragment), last: false }
        : { payload: this.#encodeEnd(next?.header), last: true }
      this.#options.onReady()
    })
  }

  #encodeFragment(pages: Uint8Array): Uint8Array {
    const { commit, commitId } = this.#options
    const { logClockMs, database, term } = commit
    const value = { database, term, commitId, ordinal: this.#proposed, pages }
    const payload = encodeEntryPayload({ logClockMs, body: { kind: 'fragment', value } })
    freeBuffer(pages)
    return payload
  }

  /**
   * Encodes the last entry. A missing `header` means that the commit was aborted. The entry then
   * counts one fragment more than the log has, so all nodes reject it and discard the fragments.
   */
  #encodeEnd(header: Uint8Array | undefined): Uint8Array {
    const { commit, commitId } = this.#options
    const fragments = this.#proposed + (header ? 0 : 1)
    const timeMs = this.#options.timeMs()
    return encodeCommit({ ...commit, timeMs }, header ?? NO_BYTES, { fragments, commitId })
  }
}
