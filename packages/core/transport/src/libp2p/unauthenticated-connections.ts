// Limits the number and the age of a node's unauthenticated connections: incoming ones on which no
// stream with a successful handshake is open. It also creates the guard of every connection
// (connection-work-limits.ts), which limits the work that the connection causes.

import type { Socket } from 'node:net'
import type { Clock, Timer } from '@quorumlite/runtime'
import { LRUCache } from 'lru-cache'
import { KNOWN_ADDRESSES_MAX, type UnauthenticatedLimits } from '../limits.ts'
import { BufferedInput } from './buffered-input.ts'
import { ConnectionGuard, type GuardHost } from './connection-work-limits.ts'
import { ConnectionScheduler } from './connection-scheduler.ts'

/** The unauthenticated connections at one IP address. All collections have the oldest first. */
interface ConnectionsAtAddress {
  readonly timers: Map<ConnectionGuard, Timer>
  /** The connections that libp2p has, or gets in their next quantum. */
  readonly admitted: Set<ConnectionGuard>
  /**
   * The connections that wait for a place among the admitted ones, each with the function that
   * passes it to libp2p.
   */
  readonly waiting: Map<ConnectionGuard, (socket: Socket) => void>
}

export class UnauthenticatedConnections implements GuardHost {
  readonly scheduler: ConnectionScheduler
  readonly bufferedInput: BufferedInput = new BufferedInput()
  readonly #limits: UnauthenticatedLimits
  readonly #clock: Clock
  readonly #incoming = new WeakMap<Socket, ConnectionGuard>()
  readonly #byAddress = new Map<string, ConnectionsAtAddress>()
  #count = 0
  /** The addresses from which a secret or token was proven, the most recent last. */
  readonly #known = new LRUCache<string, true>({
    maxSize: KNOWN_ADDRESSES_MAX,
    sizeCalculation: () => 1,
  })

  constructor(limits: UnauthenticatedLimits, clock: Clock) {
    this.scheduler = new ConnectionScheduler(clock)
    this.#limits = limits
    this.#clock = clock
  }

  /**
   * Registers a socket that was just accepted. This may close another unauthenticated connection to
   * make room.
   */
  add(socket: Socket): void {
    const guard = new ConnectionGuard(socket, this)
    this.#incoming.set(socket, guard)
    socket.on('close', () => this.#remove(guard))
    this.#add(guard)
  }

  /**
   * Called when the peer of a paused socket has sent libp2p's greeting. Calls `accept` once the
   * address is below `perAddressMax`, and the connection has its quantum.
   */
  admit(socket: Socket, accept: (socket: Socket) => void): void {
    const guard = this.guardOf(socket)
    const connections = this.#byAddress.get(guard.address)
    if (!connections?.timers.has(guard)) return
    connections.waiting.set(guard, accept)
    this.#admitWaiting(connections)
  }

  /**
   * Returns the guard of an incoming socket, or a new guard for a socket that this node has
   * dialled.
   */
  guardOf(socket: Socket): ConnectionGuard {
    return this.#incoming.get(socket) ?? new ConnectionGuard(socket, this)
  }

  isKnown(address: string): boolean {
    return this.#known.has(address)
  }

  onTrustChanged(guard: ConnectionGuard): void {
    if (guard.isProven) {
      this.#known.set(guard.address, true)
      this.#remove(guard)
    } else if (this.#incoming.has(guard.socket) && !guard.socket.destroyed) {
      const { admitted } = this.#add(guard)
      // libp2p has this connection already, so it cannot wait for a place.
      if (admitted.size < this.#limits.perAddressMax) admitted.add(guard)
      else this.#close(guard)
    }
  }

  closeAll(): void {
    for (const { timers, waiting } of this.#byAddress.values()) {
      waiting.clear()
      for (const guard of timers.keys()) this.#close(guard)
    }
  }

  #add(guard: ConnectionGuard): ConnectionsAtAddress {
    const { timeoutMs, totalMax } = this.#limits
    if (this.#count >= totalMax) this.#close(this.#chooseVictim())
    const connections = this.#byAddress.get(guard.address) ?? {
      timers: new Map(),
      admitted: new Set(),
      waiting: new Map(),
    }
    this.#byAddress.set(guard.address, connections)
    const timer = this.#clock.setTimer(timeoutMs, () => this.#close(guard))
    connections.timers.set(guard, timer)
    this.#count++
    return connections
  }

  /**
   * Chooses the unauthenticated connection to close: the oldest one at the address that has the
   * most. A connection at a known address counts for much less, so that unauthenticated connections
   * at a thousand addresses cannot displace clients that reconnect.
   */
  #chooseVictim(): ConnectionGuard {
    let victims: ConnectionsAtAddress | undefined
    let highestLoad = 0
    for (const [address, connections] of this.#byAddress) {
      const load = connections.timers.size / (this.isKnown(address) ? this.#limits.totalMax / 2 : 1)
      if (load > highestLoad) [victims, highestLoad] = [connections, load]
    }
    return victims!.timers.keys().next().value!
  }

  #admitWaiting({ admitted, waiting }: ConnectionsAtAddress): void {
    for (const [guard, accept] of waiting) {
      if (admitted.size >= this.#limits.perAddressMax) return
      waiting.delete(guard)
      admitted.add(guard)
      guard.upgrade(accept)
    }
  }

  #close(guard: ConnectionGuard): void {
    this.#remove(guard)
    guard.close()
  }

  #remove(guard: ConnectionGuard): void {
    const connections = this.#byAddress.get(guard.address)
    const timer = connections?.timers.get(guard)
    if (!connections || !timer) return
    timer.cancel()
    this.#count--
    connections.timers.delete(guard)
    connections.admitted.delete(guard)
    connections.waiting.delete(guard)
    if (connections.timers.size === 0) this.#byAddress.delete(guard.address)
    else this.#admitWaiting(connections)
  }
}
