// Waiting on a device. The equivalents in @quorumlite/runtime import from Node.

/** The part of the `Clock` of @quorumlite/runtime that a device needs, so that tests can pass one. */
export interface DeviceClock {
  setTimer(delayMs: number, callback: () => void): { cancel(): void }
}

export const deviceClock: DeviceClock = {
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

/** Lets tasks wait until another one has news for them. */
export class Wakeup {
  readonly #waiters = new Set<() => void>()

  /** Resolves at the next call of `wake`, or when one of the signals has aborted. */
  wait(...signals: (AbortSignal | undefined)[]): Promise<void> {
    return new Promise((resolve) => {
      if (signals.some((it) => it?.aborted)) return resolve()
      const end = (): void => {
        this.#waiters.delete(end)
        for (const stop of stops) stop()
        resolve()
      }
      const stops = signals.map((it) => onAbort(it, end))
      this.#waiters.add(end)
    })
  }

  readonly wake: () => void = () => {
    for (const end of this.#waiters) end()
  }
}

/** Calls `callback` when the signal aborts. Returns a function that removes it. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  signal?.addEventListener('abort', callback)
  return () => signal?.removeEventListener('abort', callback)
}
