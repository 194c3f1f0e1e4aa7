import type { Timer } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'
import type { RunningRequest } from '../execution/running-request.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import { NO_REQUEST, threadOfReader } from '../execution/thread-signals.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { StartedThread } from '../reader/reader-threads.ts'
import type {
  WriteThreadAnswer,
  WriteThreadAnswers,
  WriteThreadCommand,
  WriteThreadReport,
} from './write-thread-messages.ts'

export interface WriteThreadSetup {
  /** The number that `attachReader` returned. */
  readonly reader: number
  readonly limits: NodeLimits
  /** The buffer of the `ThreadSignals` of the node. */
  readonly signals: SharedArrayBuffer
}

export type StartedWriteThread = StartedThread<WriteThreadCommand, WriteThreadReport>

export interface WriteThreadsOptions {
  readonly engine: Engine
  readonly scheduler: Scheduler
  readonly running: RunningRequest
  readonly limits: NodeLimits
  readonly report: SendReport
  readonly start: (setup: WriteThreadSetup) => StartedWriteThread
}

/** A write that needs a thread. */
export interface ThreadUser {
  /** The principal of the write, or 0 for the cluster secret. */
  readonly principal: number
  onThread(thread: WriteThread): void
  onThreadEnded(cause: Error): void
}

/**
 * A thread that has not ended its write within this time is terminated. It is then stuck in a
 * function in JavaScript, or in a long rollback.
 */
const END_WAIT_MS = 1_000
const IDLE_MS = 30_000

/**
 * Assigns threads to long writes, in the order of their arrival. A principal with a token gets one
 * thread at a time, and all such principals together leave one for the holders of the cluster
 * secret. Threads are started when they are needed, and ended when they are idle.
 */
export class WriteThreads {
  readonly #options: WriteThreadsOptions
  /**
   * All threads that have not exited yet. Terminated ones still count, because each holds a reader
   * number of the engine.
   */
  readonly #threads = new Set<WriteThread>()
  readonly #waiting = new Set<ThreadUser>()

  constructor(options: WriteThreadsOptions) {
    this.#options = options
  }

  /** Whether this principal would not have to wait for the write of another database. */
  #hasRoomFor(principal: number): boolean {
    const threadsMax = this.#options.limits.writeThreads
    const users = [...this.#threads].flatMap(({ user }) => user?.principal ?? [])
    if (principal === 0) return users.length < threadsMax
    const tokens = users.filter((each) => each !== 0).length
    const hasShare = tokens < Math.max(1, threadsMax - 1) && !users.includes(principal)
    return hasShare && users.length < threadsMax
  }

  acquire(user: ThreadUser): void {
    this.#waiting.add(user)
    this.#serve()
  }

  /**
   * Takes the thread from a write, or removes the write from the waiting list. Answers that it has
   * not received yet are dropped.
   */
  release(user: ThreadUser): void {
    if (this.#waiting.delete(user)) return
    const thread = [...this.#threads].find((each) => each.user === user)
    if (!thread) return
    thread.leave()
    thread.endAfter(END_WAIT_MS)
    thread.ask({ kind: 'end' }, ({ isReusable }) => {
      if (!isReusable) return thread.terminate()
      thread.endAfter(IDLE_MS)
      this.#serve()
    })
  }

  close(): void {
    this.#waiting.clear()
    for (const thread of this.#threads) thread.terminate()
  }

  #serve(): void {
    for (const user of this.#waiting) {
      if (!this.#hasRoomFor(user.principal)) continue
      const thread = [...this.#threads].find(({ isIdle }) => isIdle) ?? this.#start()
      if (!thread) return
      this.#waiting.delete(user)
      thread.enter(user)
      user.onThread(thread)
    }
  }

  #start(): WriteThread | undefined {
    const { engine, scheduler, running, limits, start } = this.#options
    if (this.#threads.size >= limits.writeThreads) return undefined
    const reader = engine.attachReader()
    const started = start({ reader, limits, signals: running.signals.buffer })
    const thread = new WriteThread(this.#options, reader, started)
    this.#threads.add(thread)
    const onEnded = (cause: Error): void => {
      this.#threads.delete(thread)
      thread.terminate()
      running.signals.setRunning(threadOfReader(reader), NO_REQUEST, 0)
      engine.detachReader(reader)
      thread.user?.onThreadEnded(cause)
      this.#serve()
    }
    void started.ended.then((cause) => scheduler.run(() => onEnded(cause)))
    return thread
  }
}

/** The SQL worker's end of a write thread. */
export class WriteThread {
  user: ThreadUser | undefined
  /** The number that `attachReader` returned. */
  readonly reader: number
  readonly #options: WriteThreadsOptions
  readonly #started: StartedWriteThread
  /** The listeners for the commands that have no answer yet, in the order of the commands. */
  #listeners: (((answer: never) => void) | undefined)[] = []
  #timer: Timer | undefined
  #isTerminated = false

  constructor(options: WriteThreadsOptions, reader: number, started: StartedWriteThread) {
    this.reader = reader
    this.#options = options
    this.#started = started
    started.port.onBatch((batch) => options.scheduler.runAll(batch, (it) => this.#onReport(it)))
  }

  get isIdle(): boolean {
    return !this.user && this.#listeners.length === 0 && !this.#isTerminated
  }

  ask<Command extends WriteThreadCommand>(
    command: Command,
    listener: (answer: WriteThreadAnswers[Command['kind']]) => void,
  ): void {
    this.#listeners.push(listener)
    this.#started.port.post(command)
  }

  enter(user: ThreadUser): void {
    this.user = user
    this.#timer?.cancel()
  }

  leave(): void {
    this.user = undefined
    this.#listeners.fill(undefined)
  }

  endAfter(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#options.scheduler.setTimer(delayMs, () => this.terminate())
  }

  terminate(): void {
    this.#timer?.cancel()
    if (!this.#isTerminated) this.#started.terminate()
    this.#isTerminated = true
  }

  #onReport(report: WriteThreadReport): void {
    const { running } = this.#options
    if (this.#isTerminated) return
    if (report.kind === 'statementCounts') return running.statements.merge(report)
    if (report.kind === 'answer')
      return (this.#listeners.shift() as ((answer: WriteThreadAnswer) => void) | undefined)?.(
        report.answer,
      )
    for (const { database, principal, ms } of report.times) running.addTime(database, principal, ms)
  }
}
