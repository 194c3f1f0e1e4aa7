import type { Clock } from '@quorumlite/runtime'

const CURRENT = 0
const WALL_CURRENT = 1
const NEVER = -(2 ** 52)
const ALWAYS = 2 ** 52

/** When a node last knew that its data was current, in memory that the host thread shares. */
export class Freshness {
  static readonly BYTES: number = 2 * BigInt64Array.BYTES_PER_ELEMENT
  readonly #words: BigInt64Array
  #currentMs = NEVER
  #wallCurrentMs = NEVER

  constructor(memory: SharedArrayBuffer, byteOffset: number) {
    this.#words = new BigInt64Array(memory, byteOffset, 2)
  }

  /** The replica calls this. The data of an only member stays current, even if its threads stop. */
  update(clock: Clock, stalenessMs: number, isAlone: boolean): void {
    const currentMs = Math.floor(clock.nowMs() - stalenessMs)
    // A leader that has just stepped down has never heard from another one.
    if (currentMs > this.#currentMs) {
      this.#currentMs = currentMs
      this.#wallCurrentMs = Math.floor(clock.wallMs() - stalenessMs)
    }
    Atomics.store(this.#words, CURRENT, BigInt(isAlone ? ALWAYS : this.#currentMs))
    Atomics.store(this.#words, WALL_CURRENT, BigInt(this.#wallCurrentMs))
  }

  /**
   * Both clocks must agree, because the wall clock can jump, and in some runtimes the monotonic
   * clock of a worker starts later than that of the host thread.
   */
  isOlderThan(clock: Clock, ageMs: number): boolean {
    return (
      clock.nowMs() - Number(Atomics.load(this.#words, CURRENT)) > ageMs &&
      clock.wallMs() - Number(Atomics.load(this.#words, WALL_CURRENT)) > ageMs
    )
  }
}
