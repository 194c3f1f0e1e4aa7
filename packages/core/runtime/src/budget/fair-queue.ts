import type { Account } from './account.ts'

/** The thread time that an account gets in each round of the round robin. */
export const QUANTUM_MS = 1

interface Level<T> {
  /** The accounts below this one that have waiting items, in the order in which they are served. */
  readonly below: Map<Account, Level<T>>
  readonly items: T[]
  /** The account below this one that had the last quantum. */
  last?: Account
}

/**
 * A queue that is fair among accounts. Each item waits under the path of its account. Principals
 * are served round-robin, as are the addresses of each principal, and the holdings of each address.
 * So a client that floods the queue delays only its own items.
 */
export class FairQueue<T> {
  size = 0
  readonly #top: Level<T> = { below: new Map(), items: [] }
  readonly #usesCredit: boolean

  /**
   * @param usesCredit whether the queue is a deficit round robin, in which an account is served
   * until its `creditMs` is spent. Otherwise it gets one item in each round
   */
  constructor(usesCredit: boolean) {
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

  /** Removes and returns the next item. Skips the items of principals that `mayRun` rejects. */
  take(mayRun: (party: Account) => boolean = () => true): T | undefined {
    for (const party of this.#top.below.keys())
      if (mayRun(party)) return this.#takeFrom(this.#top, mayRun)
    return undefined
  }

  #takeFrom(level: Level<T>, mayRun?: (account: Account) => boolean): T {
    if (level.items.length > 0) {
      this.size--
      return level.items.shift()!
    }
    // An account is served until its credit is spent. This also holds if its work is a chain
    // of short steps, between which it has no item in the queue.
    const { last } = level
    const resumed = this.#usesCredit && last && last.creditMs > 0 && level.below.get(last)
    if (resumed && (!mayRun || mayRun(last))) {
      const item = this.#takeFrom(resumed)
      if (isEmpty(resumed)) level.below.delete(last)
      return item
    }
    // The iterator of a Map also visits the entries that this loop moves to the end.
    for (const [account, next] of level.below) {
      if (mayRun && !mayRun(account)) continue
      if (this.#usesCredit && account.creditMs <= 0) account.creditMs += QUANTUM_MS
      const isServed = !this.#usesCredit || account.creditMs > 0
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

function isEmpty<T>({ below, items }: Level<T>): boolean {
  return below.size === 0 && items.length === 0
}
