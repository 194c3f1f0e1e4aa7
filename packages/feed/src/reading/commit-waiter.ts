import { watchCommits } from '../commit-watch.ts'
import type { Source } from './source.ts'

/**
 * If a consumer leaves a notice unread for this long, its subscription ends until it waits again.
 */
const UNREAD_MS = 1000

/**
 * Waits for a commit of a database that a read may have missed. It subscribes at the first wait.
 */
export class CommitWaiter implements Disposable {
  readonly #source: Source
  #watch: Disposable | undefined
  #hasNews = false
  #failure: { readonly error: unknown } | undefined
  #wake: (() => void) | undefined

  constructor(source: Source) {
    this.#source = source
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
    this.#source.throwIfAborted()
    this.#watch ??= this.#subscribe()
    if (!this.#hasNews && !this.#failure)
      await this.#source.wait(timeoutMs, (end) => (this.#wake = end))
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
      this.#wake?.()
    }
    // A commit may have come between the last read and this subscription.
    this.#hasNews = true
    return watchCommits(this.#source.given, {
      notice: report,
      gap: report,
      failed: (error) => {
        this.#failure = { error }
        this.#wake?.()
      },
    })
  }
}
