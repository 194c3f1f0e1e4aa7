// What happens when standard output cannot be written, for all commands.

import { fstatSync, writeFileSync } from 'node:fs'
import { nextTurn, systemClock } from '@quorumlite/runtime'
import type { CommandIo, CommandStreams } from './command-types.ts'

/**
 * Reports the first error of standard output. EPIPE is no failure: `head` and pagers close the pipe
 * when they have read enough. A command that stops for that reason sets its own exit code.
 */
export class OutputErrors {
  readonly #stream: CommandStreams['output'] | undefined
  readonly #errors = new WeakSet<Error>()
  #hasFailed = false

  constructor({ streams, err }: CommandIo) {
    this.#stream = streams?.output
    this.#stream?.on('error', (error: NodeJS.ErrnoException) => {
      this.#errors.add(error)
      if (error.code === 'EPIPE' || this.#hasFailed) return
      this.#hasFailed = true
      err(`quorumlite: cannot write to standard output: ${error.message}`)
    })
  }

  /** Whether a command's error only repeats an error of the output. */
  async includes(error: unknown): Promise<boolean> {
    await this.#settle()
    return (
      error instanceof Error && [error, error.cause].some((it) => this.#errors.has(it as Error))
    )
  }

  /** Resolves with whether output was lost. */
  async hasFailed(): Promise<boolean> {
    await this.#settle()
    return this.#hasFailed
  }

  /** A stream emits the error of a write only after the write has returned. */
  async #settle(): Promise<void> {
    if (this.#stream) await nextTurn(systemClock)
  }
}

/** Node.js ignores a short write to a file, so the write that fills the disk would seem to succeed. */
export function failOnShortWrites(stream: NodeJS.WriteStream & { fd: number }): void {
  if (!fstatSync(stream.fd).isFile()) return
  stream._write = (chunk: Uint8Array, _encoding, done) => {
    try {
      writeFileSync(stream.fd, chunk)
    } catch (error) {
      return done(error as Error)
    }
    done()
  }
}
