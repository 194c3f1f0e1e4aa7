// Chooses the reader thread for a read. A running statement cannot be paused, so only the operating
// system can share the time between long reads, and they need different threads.
//
// Each scope (a stream, a database, a principal, the whole node) may use more threads than the
// scopes within it. So no stream, database or principal can occupy all threads that the others may
// use.

import type { RequestOwner } from '../protocol/request-messages.ts'

export interface ThreadLoad {
  /** The number of reads and open transactions in the thread. */
  readonly load: number
  /** The owner of the thread's current statement, if that has been running for a long time. */
  readonly blockedBy: RequestOwner | undefined
  hasOwner(matches: (owner: RequestOwner) => boolean): boolean
}

type Scope = (a: RequestOwner, b: RequestOwner) => boolean

const isSamePrincipal: Scope = (a, b) => (a.principal ?? 0) === (b.principal ?? 0)

/**
 * The scopes from the widest to the narrowest. Each may use the base number of threads, plus
 * `reserves` times the reserve.
 */
const SCOPES: readonly (readonly [Scope, reserves: number])[] = [
  [() => true, 3],
  [isSamePrincipal, 2],
  [(a, b) => isSamePrincipal(a, b) && a.database === b.database, 1],
  [(a, b) => a.stream === b.stream, 1],
  [(a, b) => a.stream === b.stream && a.database === b.database, 0],
]

/**
 * Returns the thread for a new read, or undefined if a new thread should be started. `base` is the
 * number of threads that the narrowest scope may use.
 */
export function chooseThread<Thread extends ThreadLoad>(
  threads: readonly Thread[],
  owner: RequestOwner,
  base: number,
  reserve: number,
): Thread | undefined {
  let allowed = threads
  let mayStart = true
  for (const [isSame, reserves] of SCOPES) {
    const threadsMax = base + reserves * reserve
    const occupied = threads.filter((thread) => isOccupied(thread, (other) => isSame(owner, other)))
    if (occupied.length < threadsMax) continue
    const both = occupied.filter((thread) => allowed.includes(thread))
    // The two sets may have no thread in common, if a stream uses all its threads for another
    // database. The narrower scope then decides.
    allowed = (both.length > 0 ? both : occupied).slice(0, threadsMax)
    mayStart = false
  }
  const unblocked = allowed.filter(({ blockedBy }) => !blockedBy)
  const [best] = (unblocked.length > 0 ? unblocked : allowed).toSorted((a, b) => a.load - b.load)
  return mayStart && best?.load !== 0 ? undefined : best
}

/**
 * Whether a scope occupies the thread. A blocked thread counts only for the owner of the long
 * statement, and not for the reads that wait behind it. Otherwise their owners' further reads would
 * have to wait there, too.
 */
function isOccupied(thread: ThreadLoad, matches: (owner: RequestOwner) => boolean): boolean {
  const { blockedBy } = thread
  return blockedBy ? matches(blockedBy) : thread.hasOwner(matches)
}
