import { AsyncLocalStorage } from 'node:async_hooks'

const current = new AsyncLocalStorage<RunningFunction>()
let runningCount = 0
let trackerCount = 0

/**
 * Marks the async context of a user's function while it holds a resource, such as the writer of a
 * database or the statement queue of an outer transaction. A call from within the function that
 * waits for the same resource would deadlock, and this class detects such a call.
 */
export class RunningFunction implements Disposable {
  readonly #owner: object
  readonly #name: string
  readonly #hasReleased: () => boolean
  #outer = current.getStore()
  #isRunning = true

  /**
   * `owner` and `name` identify the resource that the function holds. `hasReleased` tells whether
   * the function has given it up early, by a rollback.
   */
  constructor(owner: object, name: string = '', hasReleased: () => boolean = () => false) {
    this.#owner = owner
    this.#name = name
    this.#hasReleased = hasReleased
    runningCount++
    // Finished outer functions are skipped. Otherwise a chain of transactions that each start the
    // next one would keep all earlier ones in memory.
    while (this.#outer && !this.#outer.#isRunning) this.#outer = this.#outer.#outer
  }

  /**
   * Whether the current call comes from a running function that holds the resource that `owner` and
   * `name` identify.
   */
  static holds(owner: object, name: string = ''): boolean {
    if (runningCount === 0) return false
    for (let each = current.getStore(); each; each = each.#outer) {
      const isSame = each.#owner === owner && each.#name === name
      if (isSame && each.#isRunning && !each.#hasReleased()) return true
    }
    return false
  }

  call<T>(work: () => T): T {
    return current.run(this, work)
  }

  /**
   * Makes the rest of the calling async function count as part of this running function. See
   * {@link trackAsyncContext}.
   */
  enter(): void {
    current.enterWith(this)
  }

  [Symbol.dispose](): void {
    if (!this.#isRunning) return
    this.#isRunning = false
    runningCount--
    disableIfUnused()
  }
}

/**
 * Keeps AsyncLocalStorage enabled until the result is disposed. This must be in force before a
 * function that later calls `enter` begins to wait. Before Node 24, a function that waited while
 * AsyncLocalStorage was disabled shares its context with unrelated functions.
 */
export function trackAsyncContext(): Disposable {
  trackerCount++
  using enabling = new RunningFunction(current)
  enabling.call(() => undefined)
  let isDisposed = false
  return {
    [Symbol.dispose]() {
      if (!isDisposed) trackerCount--
      isDisposed = true
      disableIfUnused()
    },
  }
}

/**
 * Disables the AsyncLocalStorage when nothing needs it, because before Node 24 it slows down all
 * promises of the process.
 */
function disableIfUnused(): void {
  if (runningCount === 0 && trackerCount === 0) current.disable()
}
