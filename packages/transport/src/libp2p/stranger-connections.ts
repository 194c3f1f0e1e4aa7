import type { MultiaddrConnection } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { StrangerLimits } from '../limits.ts'

interface Stranger {
  readonly socket: MultiaddrConnection
  readonly host: string
  readonly port: string
  readonly timer: Timer
}

/** Limits the number and the age of incoming connections on which no handshake has succeeded yet. */
export class StrangerConnections {
  readonly #limits: StrangerLimits
  readonly #clock: Clock
  /** The oldest first. */
  readonly #strangers = new Set<Stranger>()

  constructor(limits: StrangerLimits, clock: Clock) {
    this.#limits = limits
    this.#clock = clock
  }

  /** Returns false if a new connection has to be refused. */
  admit(socket: MultiaddrConnection): boolean {
    const { timeoutMs, perAddressMax, totalMax } = this.#limits
    const { host, port } = endpointOf(socket.remoteAddr)
    if (this.#from(host).length >= perAddressMax) return false
    const [oldest] = this.#strangers
    if (oldest && this.#strangers.size >= totalMax) this.#abort(oldest)
    const timer = this.#clock.setTimer(timeoutMs, () => this.#abort(stranger))
    const stranger: Stranger = { socket, host, port, timer }
    this.#strangers.add(stranger)
    socket.addEventListener('close', () => this.#remove(stranger), { once: true })
    return true
  }

  /** A handshake has succeeded on the connection with this remote address. */
  release(address: Multiaddr): void {
    const { host, port } = endpointOf(address)
    for (const stranger of this.#from(host)) if (stranger.port === port) this.#remove(stranger)
  }

  #from(host: string): Stranger[] {
    return [...this.#strangers].filter((stranger) => stranger.host === host)
  }

  #abort(stranger: Stranger): void {
    this.#remove(stranger)
    stranger.socket.abort(new QuorumliteError('TIMEOUT', 'the peer has not proven a secret'))
  }

  #remove(stranger: Stranger): void {
    stranger.timer.cancel()
    this.#strangers.delete(stranger)
  }
}

function endpointOf(address: Multiaddr): { readonly host: string; readonly port: string } {
  const components = address.getComponents()
  const host = components.find(({ name }) => name === 'ip4' || name === 'ip6')?.value ?? ''
  const port = components.find(({ name }) => name === 'tcp')?.value ?? ''
  return { host, port }
}
