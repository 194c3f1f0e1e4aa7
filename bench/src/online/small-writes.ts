// Sends small writes from a process of its own, so that an operation's client cannot delay them.

import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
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
  readonly #child: Subprocess

  constructor(setup: SmallWritesSetup) {
    this.#child = Subprocess.fork([join(import.meta.dirname, 'small-writes-process.js')])
    this.#child.send(setup)
  }

  /** Waits for the writes that are under way, and describes those that have ended since the last call. */
  take(): Promise<Waits> {
    return this.#child.ask('take')
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#child.kill()
  }
}
