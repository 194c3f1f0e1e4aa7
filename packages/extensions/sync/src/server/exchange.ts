// One request of a device within the budget of its handler, which bounds the memory of all requests,
// and lets the event loop run between their steps.

import type { IncomingMessage } from 'node:http'
import { AbortScope, type Budget, FairQueue, type Holding, onAbort } from '@quorumlite/runtime'
import { SyncError } from '../api/sync-error.ts'

/** A reader of the feed holds several MiB, and decodes what it reads in one step. */
const READERS_MAX = 4

/** Awaited between two steps of work. It returns a promise only if others have to come first. */
export type Pace = () => Promise<void> | undefined

export function paceOf({ scheduler }: Budget, holding: Holding): Pace {
  return () => (scheduler.isDue(holding) ? scheduler.nextQuantum(holding) : undefined)
}

export class Exchange implements Disposable {
  readonly holding: Holding
  readonly pace: Pace
  /** Aborted when the request is over, when its device has gone, and when it has to give way. */
  readonly ended: AbortScope
  /** Whether the request can go on only when its device sends or reads. */
  isWaiting = true
  readonly incoming: IncomingMessage | undefined

  constructor(
    budget: Budget,
    user: string,
    incoming: IncomingMessage | undefined,
    hangUp: AbortSignal,
  ) {
    this.incoming = incoming
    this.holding = budget.open(`user ${user}`, { networks: [''] }, this)
    this.holding.add(0, 1)
    this.pace = paceOf(budget, this.holding)
    this.ended = new AbortScope(hangUp)
    onAbort(this.ended.signal, () => this.holding.close())
  }

  /** The number of open requests of this user. */
  get requests(): number {
    return this.holding.path[0]!.connections
  }

  /** @throws SyncError UNAVAILABLE if there is no room, and no other user holds more than this one */
  hold(bytes: number): void {
    if (!this.holding.tryHold(bytes))
      throw new SyncError('UNAVAILABLE', 'the server has too many large requests in progress')
  }

  giveWay(): void {
    if (this.isWaiting) this.incoming?.socket.destroy()
    this.ended.abort()
  }

  [Symbol.dispose](): void {
    this.ended.abort()
  }
}

/**
 * Lets a few pulls at a time read the database by themselves. Databases are served round-robin, as
 * are their users.
 */
export class ReaderSlots {
  readonly #waiting = new FairQueue<() => void>(false)
  #free = READERS_MAX

  get isContended(): boolean {
    return this.#waiting.size > 0
  }

  /** Resolves when the pull has a slot, which it keeps until `signal` aborts, or when that happens. */
  take(database: Holding, user: Holding, signal: AbortSignal): Promise<void> {
    const path = [database.path[0]!, user.path[0]!]
    return new Promise((resolve) => {
      const grant = (): void => {
        this.#free--
        resolve()
      }
      const place = this.#free > 0 ? undefined : this.#waiting.add(path, grant)
      if (!place) grant()
      onAbort(signal, () => {
        resolve()
        if (place && this.#waiting.remove(place)) return
        this.#free++
        this.#waiting.take()?.()
      })
    })
  }
}
