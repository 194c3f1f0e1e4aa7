/** The thread time that an account gets in each round of the round robin. */
export const QUANTUM_MS = 1

/** An account in a deficit round robin. */
interface Credited {
  creditMs: number
}

/** An item's place in a `FairQueue`. */
export interface Place<T, Account = unknown> {
  readonly item: T
  readonly weight: number
  /** Undefined once the item has left the queue. */
  level: Level<T, Account> | undefined
  previous: Place<T, Account> | undefined
  next: Place<T, Account> | undefined
}

/** The items of one account, and the accounts below it. */
class Level<T, Account> {
  readonly parent: Level<T, Account> | undefined
  readonly account: Account | undefined
  /** The accounts below this one that have waiting items, in the order in which they are served. */
  below: Map<Account, Level<T, Account>> | undefined
  head: Place<T, Account> | undefined
  tail: Place<T, Account> | undefined
  /** The weight of all items at this level and below. */
  size = 0
  /** The account below this one that had the last quantum. */
  last: Account | undefined

  constructor(parent?: Level<T, Account>, account?: Account) {
    this.parent = parent
    this.account = account
  }
}

/**
 * A queue that is fair among accounts. Each item waits under a path of accounts, the widest first,
 * such as a principal, an address and a connection. The accounts at each level are served
 * round-robin, so a client that floods the queue delays only its own items.
 */
export class FairQueue<T, Account = unknown> {
  readonly #top = new Level<T, Account>()
  readonly #usesCredit: boolean

  /**
   * @param usesCredit whether the queue is a deficit round robin, in which an account is served
   * until its `creditMs` is spent. Otherwise it gets one item in each round, and can be any value
   */
  constructor(usesCredit: Account extends Credited ? boolean : false) {
    this.#usesCredit = usesCredit
  }

  get size(): number {
    return this.#top.size
  }

  /** @param weight the positive number of items that this one counts as */
  add(path: readonly Account[], item: T, weight: number = 1): Place<T, Account> {
    let level = this.#top
    level.size += weight
    for (const account of path) {
      const below = (level.below ??= new Map<Account, Level<T, Account>>())
      let next = below.get(account)
      if (!next) below.set(account, (next = new Level(level, account)))
      level = next
      level.size += weight
    }
    const place = { item, weight, level, previous: level.tail, next: undefined }
    if (level.tail) level.tail.next = place
    else level.head = place
    return (level.tail = place)
  }

  /** Returns false if the item has already left the queue. */
  remove(place: Place<T, Account>): boolean {
    const { level, previous, next, weight } = place
    if (!level) return false
    if (previous) previous.next = next
    else level.head = next
    if (next) next.previous = previous
    else level.tail = previous
    place.level = place.previous = place.next = undefined
    for (let each: typeof level | undefined = level; each; each = each.parent) {
      each.size -= weight
      if (each.size === 0) each.parent?.below!.delete(each.account!)
    }
    return true
  }

  /** An upper bound on the items that the round robin serves before a new one with this path. */
  ahead(path: readonly Account[]): number {
    return aheadIn(this.#top, path, 0)
  }

  /** Removes and returns the next item. Skips the widest accounts that `mayRun` rejects. */
  take(mayRun?: (party: Account) => boolean): T | undefined {
    const top = this.#top
    if (top.size === 0 || (mayRun && !top.head && !hasRunnable(top, mayRun))) return undefined
    const place = this.#choose(top, mayRun)
    this.remove(place)
    return place.item
  }

  #choose(level: Level<T, Account>, mayRun?: (account: Account) => boolean): Place<T, Account> {
    if (level.head) return level.head
    // An account is served until its credit is spent. This also holds if its work is a chain
    // of short steps, between which it has no item in the queue.
    const { last } = level
    const below = level.below!
    const resumed =
      this.#usesCredit && last && (last as Account & Credited).creditMs > 0 && below.get(last)
    if (resumed && (!mayRun || mayRun(last))) return this.#choose(resumed)
    // The iterator of a Map also visits the entries that this loop moves to the end.
    for (const [account, next] of below) {
      if (mayRun && !mayRun(account)) continue
      const credited = this.#usesCredit ? (account as Account & Credited) : undefined
      if (credited && credited.creditMs <= 0) credited.creditMs += QUANTUM_MS
      below.delete(account)
      below.set(account, next)
      if (credited && credited.creditMs <= 0) continue
      level.last = account
      return this.#choose(next)
    }
    throw new Error('a level of the queue is empty')
  }
}

function hasRunnable<T, Account>(
  { below }: Level<T, Account>,
  mayRun: (account: Account) => boolean,
): boolean {
  for (const account of below!.keys()) if (mayRun(account)) return true
  return false
}

function aheadIn<T, Account>(
  { size, below }: Level<T, Account>,
  path: readonly Account[],
  depth: number,
): number {
  if (depth === path.length || !below) return size
  const own = below.get(path[depth]!)
  const rounds = 1 + (own ? aheadIn(own, path, depth + 1) : 0)
  return Math.min(size, rounds * (below.size + (own ? 0 : 1)) - 1)
}
