// The route to the program on the primary, for both local and forwarded clients.

import { systemClock } from '@quorumlite/runtime'
import { type Connection, InFlight } from './connection.ts'
import type { ProgramState } from './heartbeat.ts'
import { type ConnectionOwner, HeldConnection } from './held-connection.ts'
import type { ProgramDialer, ProgramSocket } from './program-socket.ts'

/**
 * A socket is used again only within this time after its last output. Programs close idle sockets
 * after a second or more, and a request that crosses such a close cannot be sent again.
 */
const IDLE_MS = 500

interface IdleSocket {
  readonly expiresMs: number
  take(): ProgramSocket
}

export class LocalRoute implements ConnectionOwner {
  readonly confirm: () => Promise<void>
  readonly #dialer: ProgramDialer
  readonly #connections = new InFlight<Connection>()
  readonly #idle = new Set<IdleSocket>()
  readonly #onChange: () => void
  #isAccepting = true
  #isHealthy = true
  bufferedBytes = 0

  constructor(dialer: ProgramDialer, confirm: () => Promise<void>, onChange: () => void) {
    this.#onChange = onChange
    this.#dialer = dialer
    this.confirm = confirm
  }

  get isAccepting(): boolean {
    return this.#isAccepting
  }

  get state(): ProgramState {
    if (!this.#isAccepting) return 'idle'
    return this.#isHealthy ? 'serving' : 'unhealthy'
  }

  setHealthy(isHealthy: boolean): void {
    if (isHealthy === this.#isHealthy) return
    this.#isHealthy = isHealthy
    this.#onChange()
  }

  /** Resolves with undefined if the program does not listen, or this route has ended. */
  async connect(): Promise<Connection | undefined> {
    if (!this.#isAccepting) return undefined
    const socket = this.#takeIdle() ?? (await this.#dialer.dial())
    if (socket instanceof Error) return undefined
    if (!this.#isAccepting) return void socket.destroy()
    const connection = new HeldConnection(socket, this)
    this.#connections.add(connection)
    return connection
  }

  drain(timeoutMs: number): Promise<void> {
    this.#stopAccepting()
    return this.#connections.drain(timeoutMs)
  }

  close(): void {
    this.#stopAccepting()
    for (const connection of this.#connections.all)
      connection.cut('the program was stopped, or its machine is no longer the primary')
  }

  markEndless(connection: Connection): void {
    this.#connections.markEndless(connection)
  }

  keepIdle(socket: ProgramSocket, idleSinceMs: number): void {
    const expiresMs = idleSinceMs + IDLE_MS
    const take = (): ProgramSocket => {
      timer.cancel()
      this.#idle.delete(idle)
      return socket.off('data', discard).off('end', discard).off('error', discard)
    }
    const discard = (): void => void take().destroy()
    const timer = systemClock.setTimer(Math.max(0, expiresMs - systemClock.nowMs()), discard)
    const idle = { expiresMs, take }
    this.#idle.add(idle)
    socket.on('data', discard).on('end', discard).on('error', discard)
    if (!this.#isAccepting) discard()
  }

  #takeIdle(): ProgramSocket | undefined {
    // The time is checked here too, because the timers of a busy process are late.
    for (const idle of this.#idle) if (systemClock.nowMs() < idle.expiresMs) return idle.take()
    return undefined
  }

  #stopAccepting(): void {
    this.#isAccepting = false
    this.#onChange()
    for (const idle of this.#idle) idle.take().destroy()
  }
}
