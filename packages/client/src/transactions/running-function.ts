import { AsyncLocalStorage } from 'node:async_hooks'

const current = new AsyncLocalStorage<RunningFunction>()
let runningCount = 0

/**
 * The function of a transaction while it runs. It holds the writer of a database, or the statement
 * queue of an outer transaction. A call from within the function that waits for the same would
 * never end, so it has to be recognized.
 */
export class RunningFunction implements Disposable {
  readonly #owner: object
  readonly #name: string
  readonly #hasReleased: () => boolean
  #outer = current.getStore()
  #isRunning = true

  /** `owner` and `name` identify what the function holds. It can release that before it returns, by a rollback. */
  constructor(owner: object, name: string = '', hasReleased: () => boolean = () => false) {
    this.#owner = owner
    this.#name = name
    this.#hasReleased = hasReleased
    runningCount++
    // Transactions that each start the next one must not keep all earlier ones in memory.
    while (this.#outer && !this.#outer.#isRunning) this.#outer = this.#outer.#outer
  }

  /** Whether the current call comes from a running function that holds this. */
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

  [Symbol.dispose](): void {
    this.#isRunning = false
    // Before Node 24, an enabled AsyncLocalStorage slows down all promises of the process.
    if (--runningCount === 0) current.disable()
  }
}
