import { watchCommits } from '@quorumlite/client/internal'
import { Wakeup } from '@quorumlite/runtime'
import { throwIfAborted } from '@quorumlite/wire'
import type { Source } from './retrying-source.ts'

/**
 * If a consumer leaves a notice unread for this long, its subscription ends until it waits again.
 */
const UNREAD_MS = 1000

/**
 * Waits for a commit of a database that a read may have missed. It subscribes at the first wait.
 */
export class CommitWaiter implements Disposable {
  readonly #source: Source
  readonly #news: Wakeup
  #watch: Disposable | undefined
  #hasNews = false
  #failure: { readonly error: unknown } | undefined

  constructor(source: Source) {
    this.#source = source
    this.#news = new Wakeup(source.clock)
  }

  /** Forgets the notices so far. Call it before each read of the database. */
  clear(): void {
    this.#hasNews = false
  }

  /**
   * Resolves with true if something may have been committed since `clear`, or with false after
   * `timeoutMs`.
   */
  async wait(timeoutMs: number = Infinity): Promise<boolean> {
    throwIfAborted(this.#source.signal)
    this.#watch ??= this.#subscribe()
    if (!this.#hasNews && !this.#failure) await this.#news.wait(timeoutMs, this.#source.signal)
    throwIfAborted(this.#source.signal)
    if (this.#failure) throw this.#failure.error
    return this.#hasNews
  }

  [Symbol.dispose](): void {
    this.#watch?.[Symbol.dispose]()
    this.#watch = undefined
  }

  #subscribe(): Disposable {
    let newsAtMs = this.#source.clock.nowMs()
    const report = (): void => {
      const nowMs = this.#source.clock.nowMs()
      if (!this.#hasNews) newsAtMs = nowMs
      else if (nowMs - newsAtMs > UNREAD_MS) this[Symbol.dispose]()
      this.#hasNews = true
      this.#news.wake()
    }
    // A commit may have come between the last read and this subscription.
    this.#hasNews = true
    return watchCommits(this.#source.given, {
      notice: report,
      gap: report,
      failed: (error) => {
        this.#failure = { error }
        this.#news.wake()
      },
    })
  }
}
