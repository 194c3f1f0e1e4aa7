import type { Clock, Port, Timer } from '@quorumlite/runtime'
import type { SqlCommand } from '../protocol/messages.ts'

/** While nothing waits for them, entries are published at most once in this time. */
const PUBLICATION_INTERVAL_MS = 10

/** The commands that only make applied entries visible to reads. */
const PUBLISHING: ReadonlySet<SqlCommand['kind']> = new Set([
  'beginEntry',
  'applyCommit',
  'publishCommit',
  'markApplied',
])

/**
 * Posts commands to the SQL worker in their order, but lets those that publish entries wait for
 * each other. Waking the worker and receiving its report costs more than applying a small commit,
 * and on each node that would happen once for each write of a single caller.
 *
 * An entry that follows a pause is posted at once. Later ones wait for the end of the interval, for
 * any other command, or for `flush`.
 */
export class PublicationBatcher {
  readonly #port: Pick<Port<SqlCommand, unknown>, 'post'>
  readonly #clock: Clock
  readonly #isAwaited: () => boolean
  #held: SqlCommand[] = []
  /** Runs from a publication until the next one is due. */
  #interval: Timer | undefined

  /** While `isAwaited` returns true, no command waits. */
  constructor(
    port: Pick<Port<SqlCommand, unknown>, 'post'>,
    clock: Clock,
    isAwaited: () => boolean,
  ) {
    this.#port = port
    this.#clock = clock
    this.#isAwaited = isAwaited
  }

  post(command: SqlCommand, transfer?: readonly ArrayBuffer[]): void {
    const mayWait = !transfer && PUBLISHING.has(command.kind) && !this.#isAwaited()
    if (mayWait && this.#interval) return void this.#held.push(command)
    this.flush()
    this.#port.post(command, transfer)
    if (mayWait && command.kind === 'markApplied') this.#beginInterval()
  }

  /** Posts the commands that wait. */
  flush(): void {
    if (this.#held.length === 0) return
    for (const command of this.#held) this.#port.post(command)
    this.#held = []
  }

  stop(): void {
    this.flush()
    this.#interval?.cancel()
    this.#interval = undefined
  }

  #beginInterval(): void {
    this.#interval = this.#clock.setTimer(PUBLICATION_INTERVAL_MS, () => {
      this.#interval = undefined
      if (this.#held.length === 0) return
      this.flush()
      this.#beginInterval()
    })
  }
}
