// Connections of the simulated network: two ends, and an ordered pipe with delay in each direction.

import { QuorumliteError } from '@quorumlite/wire'
import type { Clock, Timer, Random } from '@quorumlite/runtime'
import { SimulatedStream } from './simulated-stream.ts'

/** The current state of the network. */
export interface NetworkConditions {
  readonly clock: Clock
  readonly random: Random
  /** Whether packets from one peer to another are blocked. */
  isBlocked(from: string, to: string): boolean
  delayMs(from: string, to: string): number
}

/** The process that has one end of a connection. */
export interface ConnectionOwner {
  /** Names the process in faults. It is the peer id, unless the process has the key of another. */
  readonly name: string
  readonly peerId: string
  /** Passes an incoming stream to its handler. Returns false if the protocol has none. */
  acceptStream(stream: SimulatedStream, protocol: string, remotePeer: string): boolean
  connectionClosed(end: ConnectionEnd): void
}

export function connectEnds(
  network: NetworkConditions,
  dialer: ConnectionOwner,
  target: ConnectionOwner,
): { dialerEnd: ConnectionEnd; targetEnd: ConnectionEnd } {
  const dialerEnd = new ConnectionEnd(network, dialer, target)
  const targetEnd = new ConnectionEnd(network, target, dialer)
  dialerEnd.other = targetEnd
  targetEnd.other = dialerEnd
  return { dialerEnd, targetEnd }
}

export class ConnectionEnd {
  readonly remotePeer: string
  readonly remoteName: string
  other!: ConnectionEnd
  readonly #network: NetworkConditions
  readonly #owner: ConnectionOwner
  readonly #pipe: Pipe
  readonly #streams = new Set<SimulatedStream>()
  readonly #opening = new Set<(error: Error) => void>()
  #closed = false

  constructor(network: NetworkConditions, owner: ConnectionOwner, remote: ConnectionOwner) {
    this.#network = network
    this.#owner = owner
    this.remotePeer = remote.peerId
    this.remoteName = remote.name
    this.#pipe = new Pipe(network, owner.name, remote.name)
  }

  get isClosed(): boolean {
    return this.#closed
  }

  /** Resolves with the stream, or with undefined if the peer does not handle `protocol`. */
  openStream(protocol: string): Promise<SimulatedStream | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#closed) {
        reject(new QuorumliteError('CLOSED', 'the connection is closed'))
        return
      }
      this.#opening.add(reject)
      const stream = this.#createStream()
      this.#send(() => {
        const { other } = this
        const accepted = other.#createStream()
        accepted.remote = stream
        const supported = other.#owner.acceptStream(accepted, protocol, other.remotePeer)
        if (!supported) other.#streams.delete(accepted)
        other.#send(() => {
          this.#opening.delete(reject)
          if (supported) stream.remote = accepted
          else this.#streams.delete(stream)
          resolve(supported ? stream : undefined)
        })
      })
    })
  }

  /** Closes this end. The other end closes when it has received everything that was sent before. */
  close(error: Error | undefined): void {
    if (this.#closed) return
    this.#pipe.send(() => this.other.finish(undefined))
    this.finish(error)
  }

  /** Closes this end without notifying the other one. */
  finish(error: Error | undefined): void {
    if (this.#closed) return
    this.#closed = true
    for (const stream of this.#streams) stream.finish(error)
    for (const reject of this.#opening) {
      reject(new QuorumliteError('CLOSED', 'the connection closed'))
    }
    this.#opening.clear()
    this.#owner.connectionClosed(this)
  }

  /** Drops packets that this end has sent and that have not arrived. */
  losePackets(): void {
    this.#pipe.clear()
  }

  /** Resumes the delivery of waiting packets. Called when a direction may have been unblocked. */
  wake(): void {
    this.#pipe.wake()
  }

  #createStream(): SimulatedStream {
    const stream = new SimulatedStream(
      (packet) => this.#send(packet),
      this.#network.random,
      (closed) => this.#streams.delete(closed),
    )
    this.#streams.add(stream)
    return stream
  }

  #send(packet: () => void): void {
    if (this.#closed) return
    this.#pipe.send(() => {
      if (!this.other.#closed) packet()
      // The other end is already closed. It answers with a reset, as a restarted machine does for a
      // connection that it does not know.
      else if (!this.#closed) this.other.#pipe.send(() => this.finish(connectionReset()))
    })
  }
}

export function connectionReset(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the connection was reset')
}

interface Packet {
  readonly atMs: number
  deliver(): void
}

/**
 * One direction of a connection. As in TCP, packets stay in order, and wait while the network is
 * blocked.
 */
class Pipe {
  readonly #network: NetworkConditions
  readonly #from: string
  readonly #to: string
  #packets: Packet[] = []
  #timer: Timer | undefined

  constructor(network: NetworkConditions, from: string, to: string) {
    this.#network = network
    this.#from = from
    this.#to = to
  }

  send(deliver: () => void): void {
    const { clock } = this.#network
    const arrivesMs = clock.nowMs() + this.#network.delayMs(this.#from, this.#to)
    const previousMs = this.#packets.at(-1)?.atMs ?? 0
    this.#packets.push({ atMs: Math.max(arrivesMs, previousMs), deliver })
    this.wake()
  }

  clear(): void {
    this.#packets = []
    this.#timer?.cancel()
    this.#timer = undefined
  }

  wake(): void {
    const next = this.#packets[0]
    if (next === undefined || this.#timer !== undefined) return
    if (this.#network.isBlocked(this.#from, this.#to)) return
    const { clock } = this.#network
    // Each packet gets its own timer, so that promise jobs run before the next packet, as they do
    // between real events.
    this.#timer = clock.setTimer(Math.max(0, next.atMs - clock.nowMs()), () => {
      this.#timer = undefined
      if (this.#network.isBlocked(this.#from, this.#to)) return
      this.#packets.shift()
      next.deliver()
      this.wake()
    })
  }
}
