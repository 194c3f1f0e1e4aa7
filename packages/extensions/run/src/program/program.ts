// One run of the command, with all processes that it starts.

import { sleep, systemClock } from '@quorumlite/runtime'
import {
  type MarkedProcesses,
  POLL_MS,
  type RunningProcess,
  sendSignal,
} from './marked-processes.ts'

export interface Exit {
  readonly code: number | null
  readonly signal: string | null
}

export class Program {
  /** Resolves when the command itself has ended. Its children may still run then. */
  readonly exited: Promise<Exit>
  readonly #pid: number
  readonly #processes: MarkedProcesses
  /** After the kill, the mark belongs to the next run, which this object must not touch. */
  #killed: Promise<void> | undefined
  #pausedAtMs: number | undefined
  #pausedMs = 0

  constructor(pid: number, exited: Promise<Exit>, processes: MarkedProcesses) {
    this.#pid = pid
    this.exited = exited
    this.#processes = processes
  }

  /** Monotonic time, excluding the time that the program has spent paused. */
  get unpausedMs(): number {
    return (this.#pausedAtMs ?? systemClock.nowMs()) - this.#pausedMs
  }

  pids(): number[] {
    return this.#list().map((each) => each.pid)
  }

  /** Sends SIGSTOP to all processes. A system call that has begun can still finish afterwards. */
  pause(): void {
    this.#pausedAtMs ??= systemClock.nowMs()
    if (this.#killed === undefined) this.#processes.signalAll('SIGSTOP')
  }

  resume(): void {
    if (this.#pausedAtMs !== undefined) this.#pausedMs += systemClock.nowMs() - this.#pausedAtMs
    this.#pausedAtMs = undefined
    if (this.#killed === undefined) this.#processes.signalAll('SIGCONT')
  }

  /** Signals only the command itself, because a server's workers give signals other meanings. */
  signal(name: NodeJS.Signals): void {
    if (this.pids().includes(this.#pid)) sendSignal(this.#pid, name)
  }

  /**
   * Sends SIGTERM, then SIGKILL after `graceMs`. Resolves when all processes have exited.
   *
   * npm forwards SIGTERM, a shell exits without forwarding it, and many programs abandon a graceful
   * shutdown on a second SIGTERM. Each process is therefore signaled once its parent has exited, or
   * halfway through the grace period in case the parent ignores the signal.
   */
  async stop(graceMs: number): Promise<void> {
    const startMs = systemClock.nowMs()
    const signalled = new Set<number>()
    this.resume()
    for (let running = this.#list(); running.length > 0; running = this.#list()) {
      const elapsedMs = systemClock.nowMs() - startMs
      if (elapsedMs >= graceMs) break
      for (const { pid, parent } of running) {
        const isLeftToParent = elapsedMs < graceMs / 2 && running.some((it) => it.pid === parent)
        if (isLeftToParent || signalled.has(pid)) continue
        signalled.add(pid)
        sendSignal(pid, 'SIGTERM')
      }
      await sleep(systemClock, POLL_MS)
    }
    await this.kill()
  }

  /** Sends SIGKILL synchronously, also after `exited`. Resolves when all processes are gone. */
  async kill(): Promise<void> {
    this.#killed ??= this.#processes.kill()
    await this.#killed
  }

  #list(): RunningProcess[] {
    return this.#killed === undefined ? this.#processes.list() : []
  }
}
