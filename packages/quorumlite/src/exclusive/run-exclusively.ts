import type { Database, SqlStatement } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { AbortScope, type Clock, settlesWithin, sleep, systemRandom } from '@quorumlite/runtime'
import { checkOption, checkOptions, QuorumliteError, rule } from '@quorumlite/wire'
import { LeaseRow, type LeaseState } from './lease-row.ts'

/** What the function of `runExclusively` gets. */
export interface Exclusivity {
  /**
   * Aborts when the function has to stop: the lease could not be renewed in time or has passed to
   * another instance (LEASE_LOST), the client is closing (CLOSED), or the option `signal` has aborted.
   */
  readonly signal: AbortSignal
  /**
   * A number that is higher for each new holder. Give it to other systems, which can then refuse a
   * former holder. After a restore, that relies on the clocks of the nodes not having gone back.
   */
  readonly token: number
  /**
   * A statement that fails with CONSTRAINT_CHECK once the lease has passed to another holder, and
   * changes nothing otherwise. Put it first in each batch or transaction of this database that only
   * the holder may commit. The signal alone is not enough, because a process can pause at any line.
   */
  readonly fence: SqlStatement
}

export interface ExclusiveOptions {
  /**
   * How long other instances wait for a holder that has stopped renewing its lease. Choose more than
   * the longest pause of your event loop, and than the longest transaction in this database, for which
   * a renewal has to wait. The holder writes one row in each third of this time.
   * Default: 15,000 ms.
   */
  readonly leaseMs?: number
  /** Ends the wait for the lease, and aborts the signal of the function. */
  readonly signal?: AbortSignal
}

const OPTIONS_RULE = rule.object<ExclusiveOptions>({
  leaseMs: rule.integer(100, 86_400_000),
  signal: rule.signal,
})
const LEASE_MS = 15_000
/** A waiting instance reads the row this often, which is a local read where a node is embedded. */
const POLL_MS = 250
/** A client that closes without a drain still waits this long for the release. */
const RELEASE_MS = 1_000
const RENEWALS_PER_LEASE = 3
/**
 * The holder gives up this much earlier than others may begin, because clocks run at different
 * rates.
 */
const HELD_RATIO = 0.9

/**
 * Runs a function on one instance at a time. It waits until this instance has the lease `name`, calls
 * `work` once, releases the lease, and resolves with the result. If the holder dies, a waiting
 * instance goes on after `leaseMs`; if it calls `close()`, at once. It waits through failovers and
 * outages. The leases are rows of the table `quorumlite_lease`, which it creates.
 *
 * This is a lease with fencing tokens, as in "Designing Data-Intensive Applications", chapter 8. No
 * clocks are compared: each instance measures with its own how long the row stays unchanged.
 *
 * @throws the error of `work`; QuorumliteError LEASE_LOST if the lease was lost before `work` ended,
 *   CLOSED or ABORTED while it waits, INVALID_ARGUMENT, and errors that no retry mends, such as
 *   PERMISSION_DENIED
 * @example
 * await runExclusively(db, 'billing', async ({ signal, fence }) => {
 *   const due = await db.query<{ id: number }>('select id from invoice where not sent', [], { signal })
 *   for (const { id } of due) await db.batch([fence, sql`update invoice set sent = 1 where id = ${id}`])
 * })
 */
export async function runExclusively<Result>(
  db: Database,
  name: string,
  work: (exclusivity: Exclusivity) => Result | Promise<Result>,
  options: ExclusiveOptions = {},
): Promise<Result> {
  const { clock, beforeClose } = originOf(db)
  checkOption('name', name, rule.required(rule.text))
  checkOption('work', work, rule.required(rule.callback))
  checkOptions(options, OPTIONS_RULE)
  const { leaseMs = LEASE_MS } = options
  const row = new LeaseRow(db, name, Buffer.from(systemRandom.bytes(16)).toString('hex'))
  const ending = new AbortController()
  const scope = new AbortScope(options.signal, ending.signal)
  const { signal } = scope
  const run = async (): Promise<Result> => {
    try {
      const { token, sinceMs } = await acquire(row, leaseMs, clock, signal)
      using held = new AbortScope()
      let lost: QuorumliteError | undefined
      void keepRenewing(row, leaseMs, sinceMs, clock, held.signal).then((why) => {
        if (held.signal.aborted) return
        ending.abort((lost = new QuorumliteError('LEASE_LOST', `the lease '${name}' ${why}`)))
      })
      const outcome = Promise.resolve().then(() => work({ signal, token, fence: row.fence }))
      await outcome.catch(() => undefined)
      if (lost) throw lost
      return await outcome
    } finally {
      scope.detach()
      // This also frees a lease whose acquisition had an unknown outcome. If it fails, the lease expires.
      if (row.mayBeHeld) await row.release({ timeoutMs: leaseMs }).catch(() => undefined)
    }
  }
  const running = run()
  using _closing = beforeClose(async (drainMs) => {
    ending.abort(new QuorumliteError('CLOSED', 'the client is closing'))
    await settlesWithin(clock, Math.max(drainMs, RELEASE_MS), running)
  })
  return await running
}

/** Waits for the lease. `sinceMs` is a time at which it was certainly not held yet. */
async function acquire(
  row: LeaseRow,
  leaseMs: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<{ token: number; sinceMs: number }> {
  let last: { state: LeaseState | undefined; seenMs: number } | undefined
  while (!signal.aborted) {
    try {
      const state = await row.read({ signal })
      const isSame =
        last?.state?.holder === state?.holder && last?.state?.revision === state?.revision
      if (!last || !isSame) last = { state, seenMs: clock.nowMs() }
      const sinceMs = clock.nowMs()
      if (!state?.holder || row.isOwn(state) || sinceMs - last.seenMs >= state.leaseMs) {
        const token = await row.take(state, leaseMs, { signal })
        // If the answer has taken long, the lease may be over already. It is then taken again.
        const isFresh = clock.nowMs() - sinceMs < leaseMs / 2
        if (token !== undefined && isFresh && !signal.aborted) return { token, sinceMs }
      }
    } catch (error) {
      if (!signal.aborted && !isTransient(error)) throw error
    }
    await sleep(clock, Math.min(POLL_MS, leaseMs / RENEWALS_PER_LEASE), signal)
  }
  if (signal.reason instanceof QuorumliteError) throw signal.reason
  throw new QuorumliteError('ABORTED', 'the wait for the lease was aborted', {
    cause: signal.reason,
  })
}

/** Renews the lease until `signal` aborts. If it resolves before that, it says how the lease was lost. */
async function keepRenewing(
  row: LeaseRow,
  leaseMs: number,
  sinceMs: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<string> {
  let renewedMs = sinceMs
  let lastError = ''
  let pauseMs = leaseMs / RENEWALS_PER_LEASE
  const leftMs = (): number => renewedMs + leaseMs * HELD_RATIO - clock.nowMs()
  for (;;) {
    await sleep(clock, Math.min(pauseMs, leftMs()), signal)
    if (signal.aborted || leftMs() <= 0) return `could not be renewed in time${lastError}`
    const sentMs = clock.nowMs()
    const renewal = row
      .renew({ timeoutMs: Math.ceil(leftMs()) })
      .catch((error: Error) => void (lastError = `: ${error.message}`))
    // A write can outlast its time limit, while the driver finds out its outcome.
    const isHeld = (await settlesWithin(clock, leftMs(), renewal, signal))
      ? await renewal
      : undefined
    if (isHeld === false) return 'has passed to another holder'
    if (isHeld) [renewedMs, lastError] = [sentMs, '']
    pauseMs = isHeld
      ? sentMs + leaseMs / RENEWALS_PER_LEASE - clock.nowMs()
      : Math.min(POLL_MS, leaseMs / 10)
  }
}

/** Whether the same call may succeed later, for a caller whose writes can be repeated safely. */
function isTransient(error: unknown): boolean {
  return error instanceof QuorumliteError && (error.retryable || error.code === 'OUTCOME_UNKNOWN')
}
