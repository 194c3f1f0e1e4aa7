// A module instance with its memory and interrupts. All stores, connections and statements of an engine use it.
import type { Exports, Pointer } from './abi.ts'
import { ClosedError, type ClosedReason } from '../errors.ts'
import { Heap } from './heap.ts'
import { type InstantiateOptions, instantiate } from './instantiate.ts'
import { type InterruptSources, Interrupts } from './interrupts.ts'
import type { RemotePages } from '../engine/page-reader.ts'

export type RuntimeOptions = Omit<InstantiateOptions, 'poll' | 'callFunction' | 'onTrap'> &
  InterruptSources

/** `values` is the address of `count` pointers to SQLite's values. It must not throw. */
export type HostFunction = (context: Pointer, count: number, values: Pointer) => void

export class Runtime {
  readonly exports: Exports
  readonly heap: Heap
  readonly interrupts: Interrupts
  /** SQL functions in JavaScript, by the id that `ql_create_function` was given. */
  readonly functions: Map<number, HostFunction> = new Map()
  readonly #remote: RemotePages | undefined
  #closed: ClosedReason | undefined
  #cause: unknown

  constructor(options: RuntimeOptions) {
    this.interrupts = new Interrupts(options)
    this.#remote = options.remote
    const { exports, memory } = instantiate({
      ...options,
      poll: () => this.interrupts.poll(),
      callFunction: (id, ...call) => this.functions.get(id)?.(...call),
      onTrap: (cause) => this.#trap(cause),
    })
    this.exports = exports
    this.heap = new Heap(memory, exports)
  }

  /** In a reader engine: changes when a read begins on another version than the previous one. */
  get generation(): number | undefined {
    return this.#remote?.generation
  }

  get closedReason(): ClosedReason | undefined {
    return this.#closed
  }

  /** Throws ClosedError if the engine was disposed or has failed. */
  assertOpen(): void {
    if (this.#closed !== undefined) {
      throw new ClosedError('engine', this.#closed, { cause: this.#cause })
    }
  }

  close(): void {
    this.#closed ??= 'disposed'
  }

  /** A trap leaves SQLite in an undefined state, so the engine is closed. */
  #trap(cause: unknown): ClosedError {
    if (this.#closed !== 'failed') {
      this.#closed = 'failed'
      this.#cause = cause
    }
    return new ClosedError('engine', 'failed', { cause: this.#cause })
  }
}
