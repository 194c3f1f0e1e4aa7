// The SQL worker's part of running other writes beside a long write: docs/internals/long-writes.md

import { type PinnedVersion, shareVersion } from '@quorumlite/sqlite'
import { type Failure, PAGE_BYTES } from '@quorumlite/wire'
import { failure } from '../../execution/errors.ts'
import type { Concluded, DraftRound, TableLocks } from '../write-thread-messages.ts'
import type { WriteThread } from '../write-threads.ts'
import { CatchUpPace } from './catch-up-pace.ts'
import type { DraftSender } from './draft-sender.ts'
import type { LongWriteLock } from './long-write-lock.ts'
import type { LongWriteHost } from './long-write-host.ts'
import { RowJournal } from './row-journal.ts'

export interface ConcurrentWritesOptions {
  readonly host: LongWriteHost
  readonly lock: LongWriteLock
  readonly thread: WriteThread
  /** Called if the write cannot catch up. */
  readonly onGap: (why: Failure) => void
}

/** Other writes stop before the version that the write reads would be closed for its size. */
const HELD_RATIO = 3 / 4
const HELD_CHECK_COMMITS = 16

/** Follows the commits beside a long write, from the version on which it runs. */
export class ConcurrentWrites implements Disposable {
  readonly journal: RowJournal
  readonly #options: ConcurrentWritesOptions
  readonly #pace = new CatchUpPace()
  readonly #kept = new DisposableStack()
  #base: PinnedVersion | undefined
  #commits = 0

  /** The write lock must be held. */
  constructor(options: ConcurrentWritesOptions, locks: TableLocks) {
    const { host, thread } = options
    this.#options = options
    this.journal = new RowJournal(locks, (keys) => thread.ask({ kind: 'note', keys }, () => {}))
    this.#base = host.store.pin()
    this.#kept.use(host.services.snapshots.keepRemote(host.store))
  }

  /** The version on which the thread's present pages are based. */
  get base(): PinnedVersion {
    return this.#base!
  }

  /** Makes other writes wait until the end. */
  stopWrites(): void {
    this.#pace.isOverrun = true
  }

  /** Lets other writes continue, unless they have been stopped. */
  release(): void {
    if (!this.#pace.isOverrun) this.#options.lock.release()
  }

  onCommit(speculation: number): void {
    const { host, lock } = this.#options
    const pace = this.#pace
    this.journal.onCommit(speculation)
    pace.onBacklog(this.journal.backlog)
    if (++this.#commits % HELD_CHECK_COMMITS === 0) {
      const heldBytes = host.store.info().heldPages * PAGE_BYTES
      pace.isOverrun ||= heldBytes > host.services.limits.snapshotBytesMax * HELD_RATIO
    }
    if (pace.isOverrun && !lock.isWanted) lock.acquire(() => {})
    else lock.pause(pace.pauseMs)
  }

  /** Replays the backlog within the open transaction of the thread. */
  catchUpInTransaction(requestId: number, done: () => void): void {
    if (this.journal.backlog === 0) done()
    else this.#askRound(requestId, undefined, done)
  }

  /**
   * Replays the backlog on the draft, in rounds. Calls `done` with the write lock held, when the replica
   * has all parts.
   */
  catchUp(requestId: number, draft: DraftSender, done: (last: Concluded) => void): void {
    const { host, lock, thread, onGap } = this.#options
    const { journal } = this
    const round = (isLast: boolean): void => {
      host.services.running.signals.setPhase(requestId, isLast ? 'committing' : 'catching up')
      if (!isLast) this.#pace.onRound(journal.backlog)
      this.#base?.[Symbol.dispose]()
      const base = (this.#base = draft.store!.pin())
      this.#askRound(requestId, { store: draft.store!.address, isLast }, (answer) => {
        const sent = (why?: Failure): void => (why ? onGap(why) : isLast ? done(answer) : next())
        const { changes } = answer
        if (changes) draft.send({ thread, requestId, changes, base }, sent)
        else sent()
      })
    }
    const next = (): void =>
      draft.settle(() => {
        if (!this.#pace.mayEnd(journal.backlog)) return round(false)
        lock.acquire(() => {
          // The last holder of the lock may have changed much.
          const isLast = this.#pace.mayEnd(journal.backlog / 2)
          if (!isLast) this.release()
          round(isLast)
        })
      })
    this.#kept.use(host.services.snapshots.keepRemote(draft.store!))
    next()
  }

  [Symbol.dispose](): void {
    this.#base?.[Symbol.dispose]()
    this.#base = undefined
    this.#kept.dispose()
  }

  #askRound(
    requestId: number,
    draft: DraftRound | undefined,
    done: (answer: Concluded) => void,
  ): void {
    const { host, thread, onGap } = this.#options
    const { store } = host
    const version = shareVersion(store, store.committedVersion, thread.reader)
    if (!version) return onGap(failure('SNAPSHOT_TOO_OLD', 'too many snapshots are open'))
    this.journal.cut()
    thread.ask({ kind: 'catchUp', requestId, version, draft }, (answer) =>
      'gap' in answer ? onGap(answer.gap) : done(answer),
    )
  }
}
