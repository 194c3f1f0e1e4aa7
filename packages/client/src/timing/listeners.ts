/**
 * Callbacks in the order in which they were added. Adding and removing take constant time, also for
 * thousands.
 *
 * A removed entry refers to no other entry. Otherwise one entry in the old generation of the
 * garbage collector would keep all later ones alive; the tables of a `Set` have this problem (see
 * `SequentialIdMap` in packages/wire).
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

/** The callbacks of one signal, and the single event listener that calls them. */
interface SignalListener {
  readonly calls: Set<() => void>
  readonly onAbort: () => void
}

const signalListeners = new WeakMap<AbortSignal, SignalListener>()

/**
 * Calls `call` when the signal aborts; returns a function that removes the callback. All callbacks
 * of a signal share one event listener, because Node.js warns of a leak when a signal has more than
 * ten.
 */
export function onAbort(signal: AbortSignal, call: () => void): () => void {
  const listener = signalListeners.get(signal) ?? listenTo(signal)
  listener.calls.add(call)
  return () => {
    if (!listener.calls.delete(call) || listener.calls.size > 0) return
    signal.removeEventListener('abort', listener.onAbort)
    signalListeners.delete(signal)
  }
}

function listenTo(signal: AbortSignal): SignalListener {
  const calls = new Set<() => void>()
  const onAbort = (): void => {
    for (const call of calls) call()
  }
  const listener = { calls, onAbort }
  signalListeners.set(signal, listener)
  signal.addEventListener('abort', onAbort, { once: true })
  return listener
}
