import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Problem } from './service-process.ts'

/** What a caller may be told while processes fail. KILLED and the last two come from the soak. */
const EXPECTED_IN_FAULTS =
  /^(ABORTED|ARCHIVE_INCOMPLETE|CLOSED|NO_LEADER|NOT_EXECUTED|OUTCOME_UNKNOWN|TIMEOUT|TRANSACTION_LOST|TRANSACTION_TIMEOUT|UNAVAILABLE|DELIVERY_DELAYED|LEASE_LOST|KILLED|NETWORK)$/
/** After these errors, a write may have been committed. */
const LEAVES_OPEN = /^(OUTCOME_UNKNOWN|KILLED|NETWORK)$/
/** Calls that began during a fault may still fail for this long after it. */
const AFTERMATH_MS = 10_000

/** What has happened in a soak. All of it is also written to `soak.log`. */
export class Journal {
  readonly violations: string[] = []
  readonly counts: Record<string, number> = {}
  readonly faults: { readonly atMs: number; readonly name: string }[] = []
  /** In milliseconds, since the last sample. */
  readonly latencies: Record<'write' | 'read', number[]> = { write: [], read: [] }
  readonly startMs: number = performance.now()
  readonly directory: string
  #calmFromMs = 0

  constructor(directory: string) {
    this.directory = directory
  }

  note(text: string): void {
    appendFileSync(join(this.directory, 'soak.log'), `${new Date().toISOString()} ${text}\n`)
  }

  count(what: string, amount = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + amount
  }

  violate(text: string): void {
    this.note(`VIOLATION ${text}`)
    this.violations.push(text)
  }

  /** Notes a failed call, which only a fault excuses. Returns whether its write may be committed. */
  fail(work: string, error: unknown): boolean {
    const { code = 'UNKNOWN', message } = error as Partial<Problem>
    const text = `${work}: ${code}: ${message ?? String(error)}`
    if (performance.now() < this.#calmFromMs && EXPECTED_IN_FAULTS.test(code)) {
      if (code !== 'KILLED') this.note(text)
      this.count(`error ${code}`)
    } else this.violate(text)
    return LEAVES_OPEN.test(code)
  }

  async during(name: string, fault: () => Promise<unknown>): Promise<void> {
    this.note(`fault: ${name}`)
    this.faults.push({ atMs: performance.now() - this.startMs, name })
    this.#calmFromMs = Infinity
    await fault()
    this.#calmFromMs = performance.now() + AFTERMATH_MS
    this.note('the fault is over')
  }
}
