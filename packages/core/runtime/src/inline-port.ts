import type { Clock } from './clock.ts'
import type { Port } from './port.ts'

/**
 * Returns the delay of a batch in milliseconds; 0 for the end of the turn of the event loop. The
 * simulator draws random delays.
 */
export type PortDelay = () => number

/**
 * Creates two ends of a port in one thread, for `threads: 'inline'`. Messages arrive in order, in
 * batches and after a delay, never within the call that posts them. So tests find the same races as
 * with threads.
 */
export function createInlinePorts<A, B>(
  clock: Clock,
  delayMs: PortDelay = () => 0,
): [Port<A, B>, Port<B, A>] {
  const left = new InlinePort<A, B>(clock, delayMs)
  const right = new InlinePort<B, A>(clock, delayMs)
  left.connect(right)
  right.connect(left)
  return [left, right]
}

class InlinePort<Out, In> implements Port<Out, In> {
  readonly #clock: Clock
  readonly #delayMs: PortDelay
  #peer: InlinePort<In, Out> | undefined
  /** Messages that were posted and not delivered. They arrive as one batch. */
  #outgoing: Out[] = []
  #isScheduled = false
  /** Batches that arrived before a listener was set. */
  readonly #undelivered: (readonly In[])[] = []
  #listener: ((batch: readonly In[]) => void) | undefined
  #onClosed: ((cause: Error) => void) | undefined
  #closed = false
  /** Whether this end was closed locally. The other end is informed after the last batch. */
  #closing = false

  constructor(clock: Clock, delayMs: PortDelay) {
    this.#clock = clock
    this.#delayMs = delayMs
  }

  connect(peer: InlinePort<In, Out>): void {
    this.#peer = peer
  }

  post(message: Out): void {
    if (this.#closed) return
    this.#outgoing.push(message)
    this.#schedule()
  }

  onBatch(listener: (batch: readonly In[]) => void): void {
    this.#listener = listener
    if (this.#undelivered.length > 0) this.#clock.setImmediate(() => this.#deliverWaiting())
  }

  onClosed(listener: (cause: Error) => void): void {
    this.#onClosed = listener
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#closing = true
    this.#schedule()
  }

  peerClosed(): void {
    if (this.#closed) return
    this.#closed = true
    this.#onClosed?.(new Error('the other end of the port was closed'))
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    const deliver = (): void => {
      this.#isScheduled = false
      const batch = this.#outgoing
      this.#outgoing = []
      if (batch.length > 0) this.#peer?.deliver(batch)
      if (this.#closing) this.#peer?.peerClosed()
    }
    const delay = this.#delayMs()
    if (delay > 0) this.#clock.setTimer(delay, deliver)
    else this.#clock.setImmediate(deliver)
  }

  deliver(batch: readonly In[]): void {
    if (this.#closed) return
    // A batch is queued if earlier batches still wait, which keeps them in order.
    if (this.#listener && this.#undelivered.length === 0) this.#listener(batch)
    else this.#undelivered.push(batch)
  }

  #deliverWaiting(): void {
    for (let batch = this.#undelivered[0]; batch; batch = this.#undelivered[0]) {
      if (!this.#closed) this.#listener?.(batch)
      this.#undelivered.shift()
    }
  }
}
