/** Keeps an amount for each key, and their total. Only keys with a positive amount take memory. */
export class Tally<Key> {
  readonly #amounts = new Map<Key, number>()
  #total = 0

  get total(): number {
    return this.#total
  }

  /** The largest amount of a key. */
  get most(): number {
    return [...this.#amounts.values()].reduce((a, b) => Math.max(a, b), 0)
  }

  entries(): Iterable<[Key, number]> {
    return this.#amounts.entries()
  }

  of(key: Key): number {
    return this.#amounts.get(key) ?? 0
  }

  /** Adds `amount` to the key's amount. A negative amount subtracts. */
  add(key: Key, amount: number): void {
    const sum = this.of(key) + amount
    if (sum > 0) this.#amounts.set(key, sum)
    else this.#amounts.delete(key)
    this.#total += amount
  }

  /**
   * Returns the fair share of `whole` for `key`: an equal part when `whole` is divided between it
   * and all other keys that have an amount.
   */
  shareOf(key: Key, whole: number): number {
    return whole / (this.#amounts.size + (this.#amounts.has(key) ? 0 : 1))
  }
}
