// Sends small writes from a process of its own, so that an operation's client cannot delay them.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { ConnectOptions } from 'quorumlite'

export type WriteTarget =
  | { readonly kind: 'quorumlite'; readonly checkout: string; readonly options: ConnectOptions }
  | { readonly kind: 'PostgreSQL'; readonly url: string }

export interface SmallWritesSetup {
  readonly target: WriteTarget
  readonly rows: number
}

export interface Waits {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly longestMs: number
  /** When the write with the longest wait was sent, in milliseconds since 1970. */
  readonly longestAtMs: number
  readonly failed: number
  readonly firstError: string | undefined
}

export class SmallWrites implements AsyncDisposable {
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>

  constructor(setup: SmallWritesSetup) {
    this.#child = fork(join(import.meta.dirname, 'small-writes-process.js'))
    this.#exited = once(this.#child, 'exit')
    this.#child.send(setup)
  }

  /** Waits for the writes that are under way, and describes those that have ended since the last call. */
  async take(): Promise<Waits> {
    this.#child.send('take')
    const answer = await Promise.race([once(this.#child, 'message'), this.#exited.then(() => [])])
    if (answer.length === 0) throw new Error('the process that sends small writes has exited')
    return answer[0] as Waits
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill()
    await this.#exited
  }
}
