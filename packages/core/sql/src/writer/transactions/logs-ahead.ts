import type { Failure } from '@quorumlite/wire'

/**
 * The beginning of the logs of a grant's next commit, which the leader has replayed while the client ran
 * later transactions. The commit still contains all logs, so a part that is lost or late costs only time.
 */
export class LogsAhead {
  bytes = 0
  /** The mismatch in these logs, which their commit reports. */
  mismatch: Failure | undefined
  readonly #parts: { readonly logs: Uint8Array; readonly count: () => void }[] = []

  /** `count` adds the statements of the part to the statistics of the commit. */
  add(logs: Uint8Array, count: () => void): void {
    this.#parts.push({ logs, count })
    this.bytes += logs.length
  }

  /** Returns the logs of the commit that have yet to run; undefined if it begins with other logs. */
  restOf(all: Uint8Array): Uint8Array | undefined {
    let rest = all
    for (const { logs, count } of this.#parts) {
      if (Buffer.compare(logs, rest.subarray(0, logs.length)) !== 0) return undefined
      rest = rest.subarray(logs.length)
      count()
    }
    return rest
  }
}
