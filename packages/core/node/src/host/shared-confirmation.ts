import type { Clock } from '@quorumlite/runtime'

/** The round for which the host thread is blocked; 0 if it is not. */
const AWAITED = 0
const INDEX = 1

/** Hands the answer to a round of `ReadConfirmations` to a host thread that is blocked for it. */
export class SharedConfirmation {
  /** The shared memory, which the other thread passes to its own `SharedConfirmation`. */
  readonly memory: SharedArrayBuffer
  readonly #words: BigInt64Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(16)) {
    this.memory = memory
    this.#words = new BigInt64Array(memory)
  }

  /** Calls `request`, and blocks until the answer has come. Returns undefined after the timeout. */
  wait(round: number, request: () => void, timeoutMs: number, clock: Clock): number | undefined {
    const words = this.#words
    const awaited = BigInt(round)
    const endMs = clock.nowMs() + timeoutMs
    Atomics.store(words, AWAITED, awaited)
    request()
    // The notification of the previous round may come late, and wake this one.
    while (Atomics.wait(words, AWAITED, awaited, endMs - clock.nowMs()) === 'ok');
    return Atomics.exchange(words, AWAITED, 0n) === 0n
      ? Number(Atomics.load(words, INDEX))
      : undefined
  }

  /** Returns false if the host thread is not blocked for this round, and so needs a message. */
  answer(round: number, index: number): boolean {
    const words = this.#words
    const awaited = BigInt(round)
    // The host thread may not have loaded the index of another round yet.
    if (Atomics.load(words, AWAITED) !== awaited) return false
    Atomics.store(words, INDEX, BigInt(index))
    if (Atomics.compareExchange(words, AWAITED, awaited, 0n) !== awaited) return false
    Atomics.notify(words, AWAITED)
    return true
  }
}
