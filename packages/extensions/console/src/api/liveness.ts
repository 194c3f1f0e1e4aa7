// A frozen process keeps its connections open, so a request to it never fails. A long statement is
// just as silent, which is why a timeout alone cannot tell the two apart.

/** The health of the gateway is checked when a request has been silent for this long. */
const CHECK_AFTER_MS = 2_000
const CHECK_TIMEOUT_MS = 6_000

/** Ends the wait for a gateway that has stopped responding. */
export class Liveness {
  readonly #healthUrl: URL
  /** The number of responses and chunks that have arrived, for any request. */
  #arrivals = 0
  #check: Promise<boolean> | undefined

  constructor(healthUrl: URL) {
    this.#healthUrl = healthUrl
  }

  /**
   * Waits for the next step of a request, such as its headers or a chunk. It rejects after
   * `timeoutMs`, or sooner if the gateway does not respond to a health check either.
   */
  async wait<T>(step: Promise<T>, timeoutMs: number): Promise<T> {
    let timer: ReturnType<typeof setInterval> | undefined
    let waitedMs = 0
    const silence = new Promise<never>((_, reject) => {
      const check = async (): Promise<void> => {
        waitedMs += CHECK_AFTER_MS
        if (waitedMs >= timeoutMs || (await this.#isFrozen())) reject(new Error('timeout'))
      }
      timer = setInterval(() => void check(), CHECK_AFTER_MS)
    })
    try {
      const result = await Promise.race([step, silence])
      this.#arrivals++
      return result
    } finally {
      clearInterval(timer)
    }
  }

  /**
   * Only a timeout counts. A gateway that refuses new connections may be shutting down gracefully,
   * and then still completes its requests.
   */
  #isFrozen(): Promise<boolean> {
    if (this.#check) return this.#check
    const arrivals = this.#arrivals
    const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS)
    this.#check = fetch(this.#healthUrl, { method: 'HEAD', signal })
      .then(
        () => false,
        () => signal.aborted && arrivals === this.#arrivals,
      )
      .finally(() => (this.#check = undefined))
    return this.#check
  }
}
