import { type Clock, onAbort, type Timer } from '@quorumlite/runtime'
import { abortedBy, QuorumliteError } from '@quorumlite/wire'
import { Listeners } from './listeners.ts'

export interface DeadlineOptions {
  readonly clock: Clock
  /** The timeout from now on. If it is absent or Infinity, there is none. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** When the parent ends, this deadline ends with the same reason. */
  readonly parent?: Deadline | undefined
  /** For a gateway: the IP address of the HTTP client whose operation this is. Default: that of the parent. */
  readonly forwardedFor?: string | undefined
}

/**
 * The timeout and cancellation of an operation. A deadline ends when its time is over, its
 * signal is aborted or its parent ends, whichever comes first. It must be disposed after the
 * operation, to remove its timer and its listeners.
 */
export class Deadline implements Disposable {
  readonly clock: Clock
  /** Sent with each request of the operation. */
  readonly forwardedFor: string | undefined
  /** Whether admission control may still refuse the operation, also on a node. */
  isSheddable = false
  readonly #timeoutMs: number
  #atMs: number
  readonly #listeners = new Listeners()
  readonly #signalListener: Disposable | undefined
  readonly #unsubscribeParent: (() => void) | undefined
  #timer: Timer | undefined
  #unsubscribeOther: (() => void) | undefined
  #reason: QuorumliteError | undefined

  constructor({ clock, timeoutMs, signal, parent, forwardedFor }: DeadlineOptions) {
    this.clock = clock
    this.forwardedFor = forwardedFor ?? parent?.forwardedFor
    this.#timeoutMs = timeoutMs ?? Infinity
    this.#atMs = timeoutMs === undefined ? Infinity : clock.nowMs() + timeoutMs
    if (parent?.reason) {
      this.#reason = parent.reason
      return
    }
    if (signal?.aborted) {
      this.#reason = abortedBy(signal)
      return
    }
    this.#unsubscribeParent = parent?.onEnd(() => this.end(parent.reason as QuorumliteError))
    if (signal) this.#signalListener = onAbort(signal, () => this.end(abortedBy(signal)))
    if (timeoutMs !== undefined && timeoutMs !== Infinity) {
      this.#timer = clock.setTimer(timeoutMs, () => this.end(timedOut(timeoutMs)))
    }
  }

  /** Why the deadline has ended, for example TIMEOUT, ABORTED or CLOSED; undefined until then. */
  get reason(): QuorumliteError | undefined {
    return this.#reason
  }

  /** Whether the deadline has no child deadlines and no other listeners. */
  get isUnused(): boolean {
    return this.#listeners.isEmpty
  }

  whenUnused(): Promise<void> {
    return this.#listeners.whenEmpty()
  }

  /** The remaining time, which is never negative. It is Infinity without a timeout. */
  get remainingMs(): number {
    return Math.max(0, this.#atMs - this.clock.nowMs())
  }

  /** The remaining time as requests encode it. */
  get requestTimeoutMs(): number {
    return toRequestTimeout(this.remainingMs)
  }

  /** Restarts the timeout. An operation calls this when it has made progress. */
  renew(): void {
    if (this.#reason || !this.#timer) return
    this.#timer.cancel()
    this.#atMs = this.clock.nowMs() + this.#timeoutMs
    this.#timer = this.clock.setTimer(this.#timeoutMs, () => this.end(timedOut(this.#timeoutMs)))
  }

  end(reason: QuorumliteError): void {
    if (this.#reason) return
    this.#reason = reason
    const listeners = this.#listeners.removeAll()
    this[Symbol.dispose]()
    for (const listener of listeners) listener()
  }

  /**
   * Makes this deadline end with another one as well, in addition to its parent. It replaces
   * the one of an earlier call.
   */
  endWith(other: Deadline): void {
    this.#unsubscribeOther?.()
    this.#unsubscribeOther = undefined
    const end = (): void => this.end(other.reason as QuorumliteError)
    if (other.reason) return end()
    this.#unsubscribeOther = other.onEnd(end)
  }

  /**
   * Calls `listener` when the deadline ends, but not if it has ended already. Returns a function
   * that removes the listener.
   */
  onEnd(listener: () => void): () => void {
    return this.#listeners.add(listener)
  }

  /** @throws the reason if the deadline has ended, with `cause` as its cause */
  throwIfEnded(cause?: unknown): void {
    if (this.#reason) throw withCause(this.#reason, cause)
  }

  /** Settles as `promise` does, or rejects with the reason if the deadline ends first. */
  race<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const unsubscribe = this.#reason
        ? undefined
        : this.onEnd(() => reject(this.#reason as QuorumliteError))
      promise.then(
        (value) => {
          unsubscribe?.()
          resolve(value)
        },
        (error: unknown) => {
          unsubscribe?.()
          reject(error as Error)
        },
      )
      if (this.#reason) reject(this.#reason)
    })
  }

  /** As `race`, for a resource. If that arrives after the deadline has ended, it is released. */
  acquire<T>(resource: T | Promise<T>, release: (late: T) => unknown): T | Promise<T> {
    if (!(resource instanceof Promise)) return resource
    return this.race(resource).catch((error: unknown) => {
      resource.then(release).catch(() => undefined)
      throw error
    })
  }

  /**
   * Waits for `durationMs`.
   *
   * @throws the deadline's reason if it ends first, with `cause` as its cause
   */
  async sleep(durationMs: number, cause?: unknown): Promise<void> {
    this.throwIfEnded(cause)
    let timer: Timer | undefined
    try {
      await this.race(
        new Promise<void>((resolve) => {
          timer = this.clock.setTimer(durationMs, resolve)
        }),
      )
    } catch (reason) {
      throw withCause(reason as QuorumliteError, cause)
    } finally {
      timer?.cancel()
    }
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#unsubscribeParent?.()
    this.#unsubscribeOther?.()
    this.#signalListener?.[Symbol.dispose]()
    this.#listeners.removeAll()
  }
}

/** A duration as requests encode it: whole milliseconds, at least 1; 0 means no limit. */
export function toRequestTimeout(timeoutMs: number): number {
  return timeoutMs > Number.MAX_SAFE_INTEGER ? 0 : Math.max(1, Math.ceil(timeoutMs))
}

function timedOut(timeoutMs: number): QuorumliteError {
  return new QuorumliteError('TIMEOUT', `the request timed out after ${timeoutMs} ms`)
}

/**
 * Returns a copy of a deadline's `reason` with a cause, which says why the operation did not finish
 * in time. The message of the cause is appended.
 */
export function withCause(reason: QuorumliteError, cause: unknown): QuorumliteError {
  if (!(cause instanceof Error) || cause === reason) return reason
  // If the cause is this same reason with a cause appended, a nested operation has done the work
  // already.
  const isSameReason = cause instanceof QuorumliteError && cause.code === reason.code
  if (isSameReason && cause.message.startsWith(`${reason.message}: `)) return cause
  // During an outage the error takes the hint of its cause, because a longer timeout does not help
  // while nodes are down.
  const isOutage =
    cause instanceof QuorumliteError && (cause.code === 'NO_LEADER' || cause.code === 'UNAVAILABLE')
  return new QuorumliteError(reason.code, `${reason.message}: ${cause.message}`, {
    cause,
    details: reason.details,
    hint: isOutage && reason.code === 'TIMEOUT' ? cause.hint : reason.hint,
  })
}
