/** Amounts by key. Only keys with a positive amount take memory. */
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

  /** `amount` is negative to subtract. */
  add(key: Key, amount: number): void {
    const sum = this.of(key) + amount
    if (sum > 0) this.#amounts.set(key, sum)
    else this.#amounts.delete(key)
    this.#total += amount
  }

  /** An equal part of `whole`, if it is divided between `key` and all keys that have an amount. */
  shareOf(key: Key, whole: number): number {
    return whole / (this.#amounts.size + (this.#amounts.has(key) ? 0 : 1))
  }
}
