import { Freshness } from '../reads/freshness.ts'
import { RequiredIndexes } from './required-indexes.ts'

/** When a lease ends: as soon as either of the two clocks has reached its time. */
export interface LeaseEnd {
  /** The time of the monotonic clock, which may stand still while the machine is suspended. */
  readonly ms: number
  readonly wallMs: number
}

const END = 0
const WALL_END = 1
const LAST_READ = 2
const IS_ALONE = 3
const WORDS = 4
const WORD_BYTES = WORDS * BigInt64Array.BYTES_PER_ELEMENT
const HEADER_BYTES = WORD_BYTES + Freshness.BYTES

/**
 * The read lease of a node, in memory that the replica worker shares with the host thread. All
 * monotonic times in it are those of the host thread, in whole milliseconds.
 */
export class SharedLease {
  /** The shared memory, which the other thread passes to its own `SharedLease`. */
  readonly memory: SharedArrayBuffer
  readonly required: RequiredIndexes
  readonly freshness: Freshness
  readonly #words: BigInt64Array

  constructor(
    memory: SharedArrayBuffer = new SharedArrayBuffer(HEADER_BYTES + RequiredIndexes.BYTES),
  ) {
    this.memory = memory
    this.required = new RequiredIndexes(memory, HEADER_BYTES)
    this.freshness = new Freshness(memory, WORD_BYTES)
    this.#words = new BigInt64Array(memory, 0, WORDS)
  }

  /** Whether the lease is still valid. Both clocks must be sampled after the read has begun. */
  isValid(nowMs: number, wallMs: number): boolean {
    return nowMs < this.#load(END) && wallMs < this.#load(WALL_END)
  }

  /** Sets the end of the lease; undefined ends it now. */
  setEnd(end: LeaseEnd | undefined): void {
    this.#store(END, end?.ms ?? 0)
    this.#store(WALL_END, end?.wallMs ?? 0)
  }

  /** Whether the lease is that of the only voter, which no election can replace during a pause. */
  get isOfOnlyVoter(): boolean {
    return this.#load(IS_ALONE) === 1
  }

  set isOfOnlyVoter(isAlone: boolean) {
    this.#store(IS_ALONE, Number(isAlone))
  }

  /** When the host thread last had a linearizable read; 0 if it has had none. */
  get lastReadMs(): number {
    return this.#load(LAST_READ)
  }

  noteRead(nowMs: number): void {
    this.#store(LAST_READ, nowMs)
  }

  #load(word: number): number {
    return Number(Atomics.load(this.#words, word))
  }

  #store(word: number, ms: number): void {
    Atomics.store(this.#words, word, BigInt(Math.floor(ms)))
  }
}
