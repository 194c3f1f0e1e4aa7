// Pauses, conditions and bounded concurrency. All waits end with ABORTED when their signal aborts.

import { setMaxListeners } from 'node:events'
import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new QuorumliteError('ABORTED', 'the work on the archive was aborted')
}

/**
 * Lets tasks wait for conditions on shared state. The code that changes the state calls `notify`
 * after each change.
 */
export class Condition {
  readonly #clock: Clock
  readonly #signal: AbortSignal
  readonly #checks = new Set<() => void>()

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock
    this.#signal = signal
  }

  notify(): void {
    for (const check of this.#checks) check()
  }

  /** Resolves when the condition holds, or the time is over. */
  async until(holds: () => boolean, timeoutMs: number = Infinity): Promise<void> {
    const signal = this.#signal
    if (!signal.aborted && !holds()) {
      await new Promise<void>((resolve) => {
        const end = (): void => {
          timer?.cancel()
          this.#checks.delete(check)
          signal.removeEventListener('abort', end)
          resolve()
        }
        const check = (): void => (holds() ? end() : undefined)
        const timer =
          timeoutMs === Infinity ? undefined : this.#clock.setTimer(Math.max(timeoutMs, 0), end)
        this.#checks.add(check)
        signal.addEventListener('abort', end)
      })
    }
    checkSignal(signal)
  }
}

export function pause(delayMs: number, clock: Clock, signal: AbortSignal): Promise<void> {
  return new Condition(clock, signal).until(() => false, delayMs)
}

/** Lets the event loop run, between pieces of synchronous work. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.setImmediate(resolve))
}

/**
 * Owns an abort signal. The signal aborts when the parent signal does, when `abort` is called, or
 * when the scope is disposed of.
 */
export class Scope implements Disposable {
  readonly #controller = new AbortController()
  readonly #parent: AbortSignal | undefined
  readonly signal: AbortSignal = this.#controller.signal

  constructor(parent: AbortSignal | undefined) {
    this.#parent = parent
    // Each request in flight adds a listener, so the limit is lifted. The value 0 would mean the
    // same, but makes Node 20 throw when undici reads the limit.
    setMaxListeners(Infinity, this.signal)
    parent?.addEventListener('abort', this.abort)
    if (parent?.aborted) this.abort()
  }

  readonly abort: () => void = () => {
    this.#parent?.removeEventListener('abort', this.abort)
    this.#controller.abort()
  };

  [Symbol.dispose](): void {
    this.abort()
  }
}

/**
 * Maps the items with up to `count` concurrent calls, and yields the results in the order of the
 * items.
 */
export async function* mapAhead<Item, Result>(
  items: Iterable<Item> | AsyncIterable<Item>,
  count: number,
  map: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: Promise<Result>[] = []
  for await (const item of items) {
    const result = map(item)
    // This prevents an unhandled rejection. A failure is thrown when its result is due, or never if
    // the consumer stops before.
    result.catch(() => undefined)
    running.push(result)
    if (running.length >= count) yield await running.shift()!
  }
  while (running.length > 0) yield await running.shift()!
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}
