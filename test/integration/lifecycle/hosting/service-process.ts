import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import type { OpenOptions } from 'quorumlite'
import { onTestFinished } from 'vitest'

export interface Report {
  readonly acknowledged: readonly string[]
  readonly errors: readonly string[]
  /** The longest time that a write and its read have taken. */
  readonly longestMs: number
}

interface Commands {
  write: void
  report: Report
  runsNode: boolean
  ids: string[]
  close: Report
}

/** A process that runs service.js. It is killed when the test ends. */
export class ServiceProcess {
  readonly #child: Subprocess

  private constructor(child: Subprocess) {
    this.#child = child
    onTestFinished(() => this.kill())
  }

  /** Resolves when `open` has. */
  static async start(options: OpenOptions): Promise<ServiceProcess> {
    const child = Subprocess.fork([
      join(import.meta.dirname, 'service.js'),
      JSON.stringify(options),
    ])
    const service = new ServiceProcess(child)
    await service.#receive()
    return service
  }

  get pid(): number {
    return this.#child.pid
  }

  ask<Name extends keyof Commands>(name: Name): Promise<Commands[Name]> {
    this.#child.send(name)
    return this.#receive() as Promise<Commands[Name]>
  }

  /** Closes the node in order, and ends the process. */
  async close(): Promise<Report> {
    const report = await this.ask('close')
    await this.kill()
    return report
  }

  kill(): Promise<void> {
    return this.#child.kill()
  }

  async #receive(): Promise<unknown> {
    const { error, result } = await this.#child.nextMessage<{ error?: object; result?: unknown }>()
    if (error) throw Object.assign(new Error(), error)
    return result
  }
}
