// The interface between the client side and the program side of the gate.

import type { ServerOpts, Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { systemClock, Wakeup } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

/** A drain waits only this long for streams that have no foreseeable end. */
const ENDLESS_DRAIN_MS = 250

/** TCP keep-alives find the clients that have vanished. */
export const CLIENT_SOCKET_OPTIONS: ServerOpts = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
}

/**
 * The use of a connection to the program for one HTTP request, one WebSocket or one TCP client. The
 * primary grants each use before anything is sent. So a request without a `Connection` has
 * certainly not reached the program, and the primary knows all requests that are in flight.
 */
export abstract class Connection extends Duplex {
  /** Set before `destroy` if a request and its answer are complete, so that another may follow. */
  isReusable = false

  constructor() {
    super()
    // A connection can be cut before its user listens. The user finds the cause in `errored`.
    this.on('error', () => undefined)
  }

  /** The memory taken by output that the client has not accepted yet. */
  abstract get bufferedBytes(): number

  /** Tells the primary that a drain should not wait for the end of this connection. */
  abstract markEndless(): void

  /** Ends the use. If both sides have ended, the last input is still written to the program. */
  release(): void {
    if (!this.writableEnded || !this.readableEnded) this.destroy()
  }

  /** Aborts the connection with an error, so that a partial response does not look complete. */
  cut(reason: string): void {
    this.destroy(new QuorumliteError('UNAVAILABLE', reason))
  }

  // The proxy library calls these methods of a socket. The real sockets have their own settings.

  setTimeout(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}
}

/**
 * Waits for a connection for a client, and releases it when `client` closes. Resolves with
 * undefined if the client has left, has waited too long, or too many wait.
 */
export type Connect = (client: Closable, socket: Socket) => Promise<Connection | undefined>

export interface Closable {
  readonly destroyed: boolean
  once(event: 'close', listener: () => void): unknown
}

/** The requests or connections that have not closed yet. */
export class InFlight<T extends Closable = Closable> {
  readonly #all = new Set<T>()
  readonly #finite = new Set<T>()
  readonly #changed = new Wakeup(systemClock)

  get all(): ReadonlySet<T> {
    return this.#all
  }

  add(item: T): void {
    this.#all.add(item)
    this.#finite.add(item)
    item.once('close', () => {
      this.#all.delete(item)
      this.#finite.delete(item)
      this.#changed.wake()
    })
  }

  markEndless(item: T): void {
    this.#finite.delete(item)
    this.#changed.wake()
  }

  /** Resolves when all items have closed, or on timeout. Endless streams get only a short wait. */
  async drain(timeoutMs: number): Promise<void> {
    const startMs = systemClock.nowMs()
    while (this.#all.size > 0) {
      const limitMs = this.#finite.size > 0 ? timeoutMs : Math.min(timeoutMs, ENDLESS_DRAIN_MS)
      const leftMs = startMs + limitMs - systemClock.nowMs()
      if (leftMs <= 0) return
      await this.#changed.wait(leftMs)
    }
  }
}

/**
 * Resets a client's connection. The client could mistake a normal close for an acknowledgment from
 * the program.
 */
export function reset(client: Socket): void {
  if (client.destroyed || client.writableEnded) client.destroy()
  else client.resetAndDestroy()
}
