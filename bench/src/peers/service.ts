// The parent's side of service-process.ts.

import { fileURLToPath } from 'node:url'
import { NODE_FLAGS } from '@quorumlite/harness/node-subprocess'
import { Subprocess } from '@quorumlite/harness/subprocess'
import type { Metrics } from '@quorumlite/wire'
import type { ConnectOptions, OpenOptions } from 'quorumlite'
import type { WorkloadContext } from './loads/workload.ts'

/** A slow call is a result, not an error. */
export const CALL_TIMEOUT_MS = 60_000

/** What the clients of a workload connect to. */
export type Target =
  | { readonly kind: 'PostgreSQL'; readonly url: string }
  | { readonly kind: 'etcd'; readonly origin: string }
  | { readonly kind: 'remote'; readonly checkout: string; readonly options: ConnectOptions }
  | { readonly kind: 'embedded' }

/** What one process has measured in one slice of its system. */
export interface Slice {
  readonly operations: number
  readonly seconds: number
  /** The median latency of a call. */
  readonly p50Ms: number
  /** The time between two runs of a timer of 1 ms, which shows the delay of the event loop. */
  readonly loopP99Ms: number
  readonly loopMaxMs: number
  /** The CPU time of all threads, divided by the duration. */
  readonly cores: number
}

export interface Commands {
  /** Opens a node, and returns its id. */
  embed(argument: { checkout: string; options: OpenOptions }): Promise<number>
  /** Creates the tables and clients of a load. */
  start(
    argument: { load: string; target: Target } & Omit<WorkloadContext, 'connect' | 'embedded'>,
  ): Promise<void>
  run(argument: {
    table: string
    seconds: number
    isWarmUp?: true
    measuresLoop?: boolean
  }): Promise<Slice>
  /** Verifies the tables, and closes the clients. */
  finish(argument: { table: string }): Promise<void>
  metrics(argument: undefined): Promise<Metrics>
  /** Calls the function of slow-reads.ts, which the process must have preloaded. */
  delayReads(readMs: number): Promise<number>
  close(argument: undefined): Promise<void>
}

export interface Command {
  readonly id: number
  readonly name: keyof Commands
  readonly argument: unknown
}

export interface Reply {
  readonly id: number
  readonly result?: unknown
  readonly failure?: string
}

export class Service implements AsyncDisposable {
  readonly #child: Subprocess
  readonly #waiting = new Map<number, (reply: Reply) => void>()
  #nextId = 0

  /**
   * @param execArgv options of Node.js
   * @param wrapper a command that replaces itself with its arguments
   */
  constructor(execArgv: readonly string[] = [], wrapper: readonly string[] = []) {
    const module = fileURLToPath(new URL('service-process.js', import.meta.url))
    const command = [...wrapper, process.execPath, ...execArgv, module]
    this.#child = new Subprocess(command, { ipc: true, output: 'inherit' })
    this.#child.onMessage((reply: Reply) => this.#waiting.get(reply.id)!(reply))
  }

  get pid(): number {
    return this.#child.pid
  }

  async call<Name extends keyof Commands>(
    name: Name,
    argument: Parameters<Commands[Name]>[0],
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const id = this.#nextId++
    const { result, failure } = await new Promise<Reply>((resolve) => {
      this.#waiting.set(id, resolve)
      void this.#child.exited.then((it) =>
        resolve({ id, failure: `its process exited with ${it}` }),
      )
      this.#child.send({ id, name, argument } satisfies Command)
    })
    this.#waiting.delete(id)
    if (failure !== undefined) throw new Error(failure)
    return result as Awaited<ReturnType<Commands[Name]>>
  }

  /** Closes the node in order, and ends the process. */
  async stop(): Promise<void> {
    await this.call('close', undefined)
    this.#child.disconnect()
    await this.#child.exited
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A killed process writes no profile.
    if (NODE_FLAGS.length > 0 && this.#child.running) return this.stop()
    await this.#child.kill()
  }
}
