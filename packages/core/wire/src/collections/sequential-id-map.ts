/** The bounds for the number of slots in the table, which is always a power of two. */
const SLOTS_MAX = 1024
const SLOTS_MIN = 16
const FREE = -1

/**
 * A map for ascending ids with short-lived values, for example the requests in flight on a stream.
 *
 * The built-in Map allocates a new table after a number of insertions and deletions, and the old
 * table refers to the new one. When one of them is in V8's old generation, all later values are
 * promoted to it too, which makes each request several times as expensive.
 */
export class SequentialIdMap<Value> {
  #ids: number[] = slots(SLOTS_MIN, FREE)
  #values: (Value | undefined)[] = slots(SLOTS_MIN, undefined)
  /** Entries whose slot is occupied by an older one. */
  readonly #others = new Map<number, Value>()
  #size = 0

  get size(): number {
    return this.#size
  }

  has(id: number): boolean {
    return this.#ids[this.#slotOf(id)] === id || (this.#others.size > 0 && this.#others.has(id))
  }

  get(id: number): Value | undefined {
    const slot = this.#slotOf(id)
    if (this.#ids[slot] === id) return this.#values[slot]
    return this.#others.size > 0 ? this.#others.get(id) : undefined
  }

  set(id: number, value: Value): void {
    if (this.has(id)) this.delete(id)
    if (++this.#size * 2 > this.#ids.length && this.#ids.length < SLOTS_MAX) this.#grow()
    this.#put(id, value)
  }

  /** Removes an entry, and returns whether it existed. */
  delete(id: number): boolean {
    const slot = this.#slotOf(id)
    if (this.#ids[slot] === id) {
      this.#ids[slot] = FREE
      this.#values[slot] = undefined
    } else if (this.#others.size === 0 || !this.#others.delete(id)) {
      return false
    }
    this.#size--
    return true
  }

  clear(): void {
    this.#ids.fill(FREE)
    this.#values.fill(undefined)
    this.#others.clear()
    this.#size = 0
  }

  /** The current entries, by ascending id. */
  entries(): [id: number, value: Value][] {
    const entries = [...this.#others]
    for (let slot = 0; slot < this.#ids.length; slot++) {
      const id = this.#ids[slot]!
      if (id !== FREE) entries.push([id, this.#values[slot] as Value])
    }
    return entries.sort(([a], [b]) => a - b)
  }

  #slotOf(id: number): number {
    return id % this.#ids.length
  }

  #put(id: number, value: Value): void {
    const slot = this.#slotOf(id)
    if (this.#ids[slot] === FREE) {
      this.#ids[slot] = id
      this.#values[slot] = value
    } else {
      this.#others.set(id, value)
    }
  }

  #grow(): void {
    const entries = this.entries()
    const size = this.#ids.length * 2
    this.#ids = slots(size, FREE)
    this.#values = slots(size, undefined)
    this.#others.clear()
    for (const [id, value] of entries) this.#put(id, value)
  }
}

function slots<T>(size: number, content: T): T[] {
  return Array.from({ length: size }, () => content)
}
