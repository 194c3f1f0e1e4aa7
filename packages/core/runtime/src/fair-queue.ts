/** The thread time that an account gets in each round of the round robin. */
export const QUANTUM_MS = 1

/** An account in a deficit round robin. */
interface Credited {
  creditMs: number
}

interface Level<T, Account> {
  /** The accounts below this one that have waiting items, in the order in which they are served. */
  readonly below: Map<Account, Level<T, Account>>
  readonly items: T[]
  /** The account below this one that had the last quantum. */
  last?: Account
}

/**
 * A queue that is fair among accounts. Each item waits under a path of accounts, the widest first,
 * such as a principal, an address and a connection. The accounts at each level are served
 * round-robin, so a client that floods the queue delays only its own items.
 */
export class FairQueue<T, Account = unknown> {
  size = 0
  readonly #top: Level<T, Account> = { below: new Map(), items: [] }
  readonly #usesCredit: boolean

  /**
   * @param usesCredit whether the queue is a deficit round robin, in which an account is served
   * until its `creditMs` is spent. Otherwise it gets one item in each round, and can be any value
   */
  constructor(usesCredit: Account extends Credited ? boolean : false) {
    this.#usesCredit = usesCredit
  }

  add(path: readonly Account[], item: T): void {
    let level = this.#top
    for (const account of path) {
      let next = level.below.get(account)
      if (!next) level.below.set(account, (next = { below: new Map(), items: [] }))
      level = next
    }
    level.items.push(item)
    this.size++
  }

  /** Does nothing if the item has been taken. */
  remove(path: readonly Account[], item: T): void {
    const levels = [this.#top]
    for (const account of path) {
      const next = levels.at(-1)!.below.get(account)
      if (!next) return
      levels.push(next)
    }
    const { items } = levels.at(-1)!
    if (!items.includes(item)) return
    items.splice(items.indexOf(item), 1)
    this.size--
    for (let i = path.length; i > 0 && isEmpty(levels[i]!); i--)
      levels[i - 1]!.below.delete(path[i - 1]!)
  }

  /** Removes and returns the next item. Skips the widest accounts that `mayRun` rejects. */
  take(mayRun: (party: Account) => boolean = () => true): T | undefined {
    for (const party of this.#top.below.keys())
      if (mayRun(party)) return this.#takeFrom(this.#top, mayRun)
    return undefined
  }

  #takeFrom(level: Level<T, Account>, mayRun?: (account: Account) => boolean): T {
    if (level.items.length > 0) {
      this.size--
      return level.items.shift()!
    }
    // An account is served until its credit is spent. This also holds if its work is a chain
    // of short steps, between which it has no item in the queue.
    const { last } = level
    const resumed =
      this.#usesCredit && last && (last as Account & Credited).creditMs > 0 && level.below.get(last)
    if (resumed && (!mayRun || mayRun(last))) {
      const item = this.#takeFrom(resumed)
      if (isEmpty(resumed)) level.below.delete(last)
      return item
    }
    // The iterator of a Map also visits the entries that this loop moves to the end.
    for (const [account, next] of level.below) {
      if (mayRun && !mayRun(account)) continue
      const credited = this.#usesCredit ? (account as Account & Credited) : undefined
      if (credited && credited.creditMs <= 0) credited.creditMs += QUANTUM_MS
      const isServed = !credited || credited.creditMs > 0
      const item = isServed ? this.#takeFrom(next) : undefined
      level.below.delete(account)
      if (!isEmpty(next)) level.below.set(account, next)
      if (!isServed) continue
      level.last = account
      return item!
    }
    throw new Error('a level of the queue is empty')
  }
}

function isEmpty<T, Account>({ below, items }: Level<T, Account>): boolean {
  return below.size === 0 && items.length === 0
}
