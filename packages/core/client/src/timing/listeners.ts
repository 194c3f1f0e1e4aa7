/**
 * Callbacks in the order in which they were added. Adding and removing take constant time, also for
 * thousands.
 *
 * A removed entry refers to no other entry. Otherwise one entry in the old generation of the
 * garbage collector would keep all later ones alive; the tables of a `Set` have this problem (see
 * `SequentialIdMap` in packages/core/wire).
 */
export class Listeners {
  #first: Listener | undefined
  #last: Listener | undefined
  #emptyWaiters: (() => void)[] | undefined

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  async whenEmpty(): Promise<void> {
    if (!this.isEmpty)
      await new Promise<void>((resolve) => (this.#emptyWaiters ??= []).push(resolve))
  }

  /** Returns a function that removes the listener. */
  add(call: () => void): () => void {
    const listener: Listener = { call, previous: this.#last, next: undefined, isRemoved: false }
    if (this.#last) this.#last.next = listener
    else this.#first = listener
    this.#last = listener
    return () => this.#remove(listener)
  }

  /** Removes and returns all listeners. */
  removeAll(): (() => void)[] {
    const calls: (() => void)[] = []
    while (this.#first) {
      calls.push(this.#first.call)
      this.#remove(this.#first)
    }
    return calls
  }

  #remove(listener: Listener): void {
    if (listener.isRemoved) return
    listener.isRemoved = true
    const { previous, next } = listener
    if (previous) previous.next = next
    else this.#first = next
    if (next) next.previous = previous
    else this.#last = previous
    listener.previous = undefined
    listener.next = undefined
    if (this.#emptyWaiters && this.isEmpty)
      for (const resolve of this.#emptyWaiters.splice(0)) resolve()
  }
}

interface Listener {
  readonly call: () => void
  previous: Listener | undefined
  next: Listener | undefined
  isRemoved: boolean
}
