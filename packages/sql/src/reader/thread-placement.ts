// A running statement cannot be paused, so only the operating system can share the time between
// long reads: they need different threads. Each scope may use more threads than those within it. So
// no stream, database or principal can occupy all threads that the others may use.

import type { FromStream, RequestOwner } from '../protocol/request-messages.ts'

/** On whose behalf a read runs. */
export type ReadOwner = RequestOwner & FromStream

export interface ThreadLoad {
  /** Its reads and open transactions. */
  readonly load: number
  /** Set while one statement has been running for long. */
  readonly blockedBy: ReadOwner | undefined
  hasOwner(matches: (owner: ReadOwner) => boolean): boolean
}

type Scope = (a: ReadOwner, b: ReadOwner) => boolean

const isSamePrincipal: Scope = (a, b) => (a.principal ?? 0) === (b.principal ?? 0)

/** From the widest to the narrowest, with how often each gets the reserve. */
const SCOPES: readonly (readonly [Scope, reserves: number])[] = [
  [() => true, 3],
  [isSamePrincipal, 2],
  [(a, b) => isSamePrincipal(a, b) && a.database === b.database, 1],
  [(a, b) => a.stream === b.stream, 1],
  [(a, b) => a.stream === b.stream && a.database === b.database, 0],
]

/** Returns the thread for a new read, or undefined if another one is to be started. `base`: the threads of the narrowest scope. */
export function placeRead<Thread extends ThreadLoad>(
  threads: readonly Thread[],
  owner: ReadOwner,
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
    // A stream may have all its threads for another database.
    allowed = (both.length > 0 ? both : occupied).slice(0, threadsMax)
    mayStart = false
  }
  const unblocked = allowed.filter(({ blockedBy }) => !blockedBy)
  const [best] = (unblocked.length > 0 ? unblocked : allowed).toSorted((a, b) => a.load - b.load)
  return mayStart && best?.load !== 0 ? undefined : best
}

/** Reads that wait behind the statement of another owner do not count: further ones would have to wait there, too. */
function isOccupied(thread: ThreadLoad, matches: (owner: ReadOwner) => boolean): boolean {
  const { blockedBy } = thread
  return blockedBy ? matches(blockedBy) : thread.hasOwner(matches)
}
