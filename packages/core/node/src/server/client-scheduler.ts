// The thread that serves clients also runs Raft. So all work for clients runs in time slices,
// between which timers fire and messages of peers are read.

import { type Clock, FairQueue, QUANTUM_MS } from '@quorumlite/runtime'
import type { Channel } from '@quorumlite/transport'

/**
 * The time for client work in one turn of the event loop. It is short because a commit takes
 * several turns.
 */
const SLICE_MS = 5
/** A stream is not read while its waiting tasks hold more than this many bytes. */
const BACKLOG_BYTES_MAX = 256 * 1024
/** Each waiting task counts as this many bytes, in addition to its frame. */
const TASK_BYTES = 1024

/**
 * Shares the thread between the client streams of a node. When a slice is used up, principals are
 * served round-robin, and so are the streams of each.
 */
export class ClientScheduler {
  readonly #clock: Clock
  readonly #rotation = new FairQueue<StreamTasks>(false)
  /** The streams that are in the rotation. */
  readonly #waiting = new Set<StreamTasks>()
  /**
   * When the current time slice ends. Undefined until the first task of this turn of the event
   * loop.
   */
  #sliceEndMs: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a task may run at once. */
  get isFree(): boolean {
    return this.#waiting.size === 0 && this.#hasTime()
  }

  /** Gives the stream a quantum, after those that wait already. */
  add(stream: StreamTasks): void {
    if (!this.#waiting.has(stream)) this.#rotation.add([stream.principal], stream)
    this.#waiting.add(stream)
    if (this.#sliceEndMs === undefined) this.#beginSlice()
  }

  #hasTime(): boolean {
    if (this.#sliceEndMs !== undefined) return this.#clock.nowMs() < this.#sliceEndMs
    this.#beginSlice()
    return true
  }

  #beginSlice(): void {
    this.#sliceEndMs = this.#clock.nowMs() + SLICE_MS
    this.#clock.setImmediate(this.#runWaiting)
  }

  readonly #runWaiting = (): void => {
    this.#sliceEndMs = undefined
    while (this.#waiting.size > 0 && this.#hasTime()) {
      const stream = this.#rotation.take()!
      this.#waiting.delete(stream)
      const endMs = this.#clock.nowMs() + QUANTUM_MS
      do stream.runNext()
      while (stream.hasNext && this.#clock.nowMs() < endMs)
      if (stream.hasNext) this.add(stream)
    }
  }
}

/** The work for one client stream, in the order in which it became due. */
export class StreamTasks {
  readonly principal: number
  readonly #scheduler: ClientScheduler
  readonly #channel: Pick<Channel, 'pause' | 'resume'>
  readonly #tasks: { readonly run: () => void; readonly bytes: number }[] = []
  #backlogBytes = 0
  #isRunning = false
  #isHeld = false
  #isPaused = false

  constructor(
    scheduler: ClientScheduler,
    principal: number,
    channel: Pick<Channel, 'pause' | 'resume'>,
  ) {
    this.#scheduler = scheduler
    this.principal = principal
    this.#channel = channel
  }

  get hasNext(): boolean {
    return this.#tasks.length > 0 && !this.#isHeld
  }

  /**
   * Runs `task` at once if the thread has time, otherwise in a quantum of this stream. `bytes` is
   * the memory that it holds.
   */
  readonly schedule = (task: () => void, bytes: number = 0): void => {
    if (this.#isRunning || (this.#tasks.length === 0 && this.#scheduler.isFree)) return task()
    this.#tasks.push({ run: task, bytes: TASK_BYTES + bytes })
    this.#backlogBytes += TASK_BYTES + bytes
    this.#adjustFlow()
    if (this.hasNext) this.#scheduler.add(this)
  }

  /** Like `schedule`, but resolves with the result of `task`. */
  run<T>(task: () => T): Promise<T> {
    // An async function runs synchronously, and turns an exception into a rejection.
    const settle = async (): Promise<T> => task()
    return new Promise((resolve) => this.schedule(() => resolve(settle())))
  }

  /**
   * Holds or releases the stream. It is held while the client does not read its responses: its
   * requests are then not read, and it gets no quantum.
   */
  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld
    this.#adjustFlow()
    if (this.hasNext) this.#scheduler.add(this)
  }

  runNext(): void {
    if (!this.hasNext) return
    const { run, bytes } = this.#tasks.shift()!
    this.#backlogBytes -= bytes
    this.#isRunning = true
    try {
      run()
    } finally {
      this.#isRunning = false
    }
    this.#adjustFlow()
  }

  #adjustFlow(): void {
    const limit = this.#isPaused ? BACKLOG_BYTES_MAX / 2 : BACKLOG_BYTES_MAX
    const isPaused = this.#isHeld || this.#backlogBytes > limit
    if (isPaused === this.#isPaused) return
    this.#isPaused = isPaused
    if (isPaused) this.#channel.pause()
    else this.#channel.resume()
  }
}
