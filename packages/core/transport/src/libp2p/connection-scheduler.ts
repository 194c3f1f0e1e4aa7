// Shares a node's thread between its connections. That thread also runs Raft, so a peer must not
// decide how long it is busy. All work that a peer can cause below the level of requests is
// measured, and runs in time slices, between which timers fire and the messages of other nodes are
// read.

import { callbackify, promisify } from 'node:util'
import { type Clock, FairQueue } from '@quorumlite/runtime'
import { CONNECTION_SLICE_MS, CONNECTION_QUANTUM_MS } from '../limits.ts'

/**
 * Resolves when no other microtask is left. `callbackify` calls back through `process.nextTick`
 * from a microtask, and Node runs such a tick after all microtasks. Unlike a direct `nextTick`,
 * that call cannot be replaced by fake timers in tests.
 */
const afterMicrotasks = promisify(callbackify(async () => undefined))

/** The waiting work of one connection. */
export interface TaskQueue {
  /**
   * The groups that the connection belongs to, the widest first, such as a token and an address.
   * The members of a group share its time, so more connections do not get a peer more time.
   */
  readonly groups: readonly string[]
  readonly hasNext: boolean
  runNext(): void
}

export class ConnectionScheduler {
  readonly #clock: Clock
  readonly #rotation = new FairQueue<TaskQueue>(false)
  /** The queues that are in the rotation, or are running at the moment. */
  readonly #waiting = new Set<TaskQueue>()
  #spentMs = 0
  #isSliceDue = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether no slice is pending, so that work may be done at once by `runAtOnce`. */
  get isFree(): boolean {
    return !this.#isSliceDue
  }

  /** Runs synchronous work outside of any quantum, and charges its time to the current slice. */
  runAtOnce(work: () => void): void {
    const startMs = this.#clock.nowMs()
    work()
    this.#spentMs += this.#clock.nowMs() - startMs
    if (this.#spentMs >= CONNECTION_SLICE_MS) this.#requestSlice()
  }

  /** Schedules the queue until it is empty. */
  add(queue: TaskQueue): void {
    if (this.#waiting.has(queue)) return
    this.#waiting.add(queue)
    this.#rotation.add([...queue.groups, queue], queue)
    this.#requestSlice()
  }

  #requestSlice(): void {
    if (this.#isSliceDue) return
    this.#isSliceDue = true
    this.#clock.setImmediate(() => void this.#runSlice())
  }

  async #runSlice(): Promise<void> {
    const clock = this.#clock
    const sliceEndMs = clock.nowMs() + CONNECTION_SLICE_MS
    while (this.#waiting.size > 0 && clock.nowMs() < sliceEndMs) {
      const queue = this.#rotation.take()!
      const quantumEndMs = clock.nowMs() + CONNECTION_QUANTUM_MS
      do {
        queue.runNext()
        // libp2p and the handshake do most of their work in promise callbacks, which have to be
        // charged too.
        await afterMicrotasks()
      } while (queue.hasNext && clock.nowMs() < quantumEndMs)
      this.#waiting.delete(queue)
      if (queue.hasNext) this.add(queue)
    }
    this.#spentMs = 0
    this.#isSliceDue = false
    if (this.#waiting.size > 0) this.#requestSlice()
  }
}
