import type { OverlayChanges, PageStore, PinnedVersion } from '@quorumlite/sqlite'
import { COMMIT_HEADER, type Failure, pageNumbersOf, readCommitHeader } from '@quorumlite/wire'
import { diverged } from '../../execution/errors.ts'
import { transferable } from '../../execution/result-encoding.ts'
import type { SendReport } from '../../protocol/messages.ts'
import type { DraftPart, EncodeDraftPartCommand } from '../../protocol/replication-messages.ts'
import type { CompleteDraft } from '../../protocol/request-messages.ts'
import type { WriteThread } from '../write-threads.ts'

export interface DraftChanges {
  readonly thread: WriteThread
  readonly requestId: number
  readonly changes: OverlayChanges
  /** The version on which the thread has written. */
  readonly base: PinnedVersion
}

/**
 * Hands the pages of a write thread to the replica, which replicates them to a draft. The replica asks
 * for one part at a time, and its request waits until there is something to answer.
 */
export class DraftSender {
  readonly number: number
  readonly isBlank: boolean
  /** Set with the first request, and up to date whenever the replica has waited for all parts. */
  store: PageStore | undefined
  readonly #database: number
  readonly #report: SendReport
  #id = 0
  #hasParts = false
  #checksum = ''
  #request: number | undefined
  #onRequest: (() => void) | undefined

  constructor(database: number, number: number, isBlank: boolean, report: SendReport) {
    this.#database = database
    this.number = number
    this.isBlank = isBlank
    this.#report = report
  }

  onRequest({ requestId, draft }: EncodeDraftPartCommand, store: PageStore): void {
    this.#id = draft
    this.#checksum ||= store.checksum
    this.store = store
    this.#request = requestId
    const listener = this.#onRequest
    this.#onRequest = undefined
    listener?.()
  }

  /** Calls `done` when the replica has proposed all parts, or with the reason why it cannot. */
  send({ thread, requestId, changes, base }: DraftChanges, done: (why?: Failure) => void): void {
    const onBlank = this.isBlank && !this.#hasParts
    this.#hasParts = true
    const progress = { request: requestId, pagesTotal: changes.pages }
    const next = (isFirst: boolean): void =>
      this.#whenRequested(() =>
        thread.ask({ kind: 'encode', requestId, onBlank }, ({ pages, failure }) => {
          if (!pages) return done(failure)
          this.#verify(base, pages, isFirst && !onBlank ? changes.pageCount + 1 : Infinity)
          this.#checksum = readCommitHeader(pages)!.checksumAfter
          this.#answer({ pages, ...(isFirst && { progress }) })
          next(false)
        }),
      )
    next(true)
  }

  /** Calls `done` when `store` has all parts. */
  settle(done: () => void): void {
    this.#whenRequested(() => {
      this.#answer({})
      this.#whenRequested(done)
    })
  }

  /** Call this after `send` or `settle`. The write's outcome has to follow at once. */
  complete(): CompleteDraft {
    this.#answer({ isComplete: true })
    return { id: this.#id, checksum: this.#checksum }
  }

  /** Makes the replica drop the draft, unless it is complete. */
  end(why: Failure): void {
    const requestId = this.#request
    this.#request = this.#onRequest = undefined
    if (requestId !== undefined) this.#report({ kind: 'refused', requestId, failure: why })
  }

  #whenRequested(listener: () => void): void {
    if (this.#request === undefined) this.#onRequest = listener
    else listener()
  }

  #answer(part: Omit<DraftPart, 'kind' | 'requestId'>): void {
    const requestId = this.#request!
    this.#request = undefined
    this.#report({ kind: 'draftPart', requestId, ...part }, part.pages && transferable(part.pages))
  }

  /**
   * Verifies the pages that a part changes or removes. The thread computes deltas and checksums from the
   * pages that it has read. If one of them were corrupt, every node would find that the committed part
   * does not apply.
   */
  #verify(base: PinnedVersion, part: Uint8Array, removedFrom: number): void {
    const verify = (pgno: number, count: number): void => {
      const [corrupt] = pgno > base.pageCount ? [] : base.verify(pgno, count).corrupt
      if (corrupt) throw diverged(this.#database, `page ${corrupt} does not match its hash`)
    }
    verify(removedFrom, base.pageCount)
    for (const pgno of pageNumbersOf(part, COMMIT_HEADER.bytes)) verify(pgno, 1)
  }
}
