import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { basename } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { endWithUs } from '@quorumlite/harness/leftovers'

const LOG_CHARACTERS_KEPT = 2_000
const POLL_MS = 50
const START_TIMEOUT_MS = 60_000

export interface ProgramOptions extends Pick<SpawnOptions, 'cwd' | 'env' | 'uid' | 'gid'> {
  /** The signal that ends it at once. */
  readonly killSignal: NodeJS.Signals
}

/** A running program of a peer. Its errors quote the end of its log. */
export class RunningProgram implements AsyncDisposable {
  readonly #name: string
  readonly #child: ChildProcess
  readonly #killSignal: NodeJS.Signals
  readonly #ended: Promise<void>
  #hasEnded = false
  #log = ''

  constructor(file: string, args: readonly string[], options: ProgramOptions) {
    const child = spawn(file, args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] })
    endWithUs(child, options.killSignal)
    this.#name = basename(file)
    this.#child = child
    this.#killSignal = options.killSignal
    const note = (text: string): void => {
      this.#log = (this.#log + text).slice(-LOG_CHARACTERS_KEPT)
    }
    child.stderr.setEncoding('utf8').on('data', note)
    child.on('error', ({ message }) => note(message))
    // Follows 'error', too. It waits for all processes that have inherited the log.
    this.#ended = new Promise((resolve) => {
      child.once('close', () => {
        this.#hasEnded = true
        resolve()
      })
    })
  }

  get pid(): number {
    return this.#child.pid!
  }

  /** Waits for its end, and throws unless it has succeeded. */
  async succeeded(): Promise<void> {
    await this.#ended
    if (this.#child.exitCode !== 0) throw this.#error('failed')
  }

  /** Repeats `attempt` until it does not throw, while the program runs. */
  async until<T>(attempt: () => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + START_TIMEOUT_MS
    for (;;) {
      try {
        return await attempt()
      } catch (cause) {
        if (this.#hasEnded) throw this.#error('has ended')
        if (performance.now() > deadlineMs) throw this.#error('is not ready', cause)
      }
      await pause(POLL_MS)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill(this.#killSignal)
    await this.#ended
  }

  #error(what: string, cause?: unknown): Error {
    return new Error(`${this.#name} ${what}:\n${this.#log.trimEnd()}`, { cause })
  }
}
