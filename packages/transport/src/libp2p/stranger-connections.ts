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
  readonly onClose: () => void
}

/** Limits the number and the age of incoming connections on which no stream with a successful handshake is open. */
export class StrangerConnections {
  readonly limits: StrangerLimits
  readonly #clock: Clock
  /** The oldest first. */
  readonly #strangers = new Set<Stranger>()
  /** The other connections, by remote address, with the number of such streams. */
  readonly #proven = new Map<string, { readonly socket: MultiaddrConnection; streams: number }>()

  constructor(limits: StrangerLimits, clock: Clock) {
    this.limits = limits
    this.#clock = clock
  }

  /** Returns false if a new connection has to be refused. */
  admit(socket: MultiaddrConnection): boolean {
    const { timeoutMs, perAddressMax, totalMax } = this.limits
    const { host, port } = endpointOf(socket.remoteAddr)
    if (this.#from(host).length >= perAddressMax) return false
    const [oldest] = this.#strangers
    if (oldest && this.#strangers.size >= totalMax) this.#abort(oldest)
    const timer = this.#clock.setTimer(timeoutMs, () => this.#abort(stranger))
    const onClose = (): void => this.#remove(stranger)
    const stranger: Stranger = { socket, host, port, timer, onClose }
    this.#strangers.add(stranger)
    socket.addEventListener('close', onClose)
    return true
  }

  /**
   * A handshake has succeeded on the connection with this remote address. That counts until the
   * stream is closed: otherwise a client could keep any number of connections that no limit of its
   * principal counts.
   */
  release(address: Multiaddr, streamClosed: Promise<unknown>): void {
    const { host, port } = endpointOf(address)
    const key = `${host} ${port}`
    const stranger = this.#from(host).find((each) => each.port === port)
    if (stranger) {
      this.#remove(stranger)
      this.#proven.set(key, { socket: stranger.socket, streams: 0 })
    }
    const proven = this.#proven.get(key)
    if (!proven) return
    proven.streams++
    void streamClosed.then(() => {
      if (--proven.streams > 0) return
      this.#proven.delete(key)
      const { socket } = proven
      if (socket.status === 'open' && !this.admit(socket)) socket.abort(unproven())
    })
  }

  #from(host: string): Stranger[] {
    return [...this.#strangers].filter((stranger) => stranger.host === host)
  }

  #abort(stranger: Stranger): void {
    this.#remove(stranger)
    stranger.socket.abort(unproven())
  }

  #remove(stranger: Stranger): void {
    stranger.timer.cancel()
    stranger.socket.removeEventListener('close', stranger.onClose)
    this.#strangers.delete(stranger)
  }
}

function unproven(): QuorumliteError {
  return new QuorumliteError('TIMEOUT', 'the peer has not proven a secret')
}

function endpointOf(address: Multiaddr): { readonly host: string; readonly port: string } {
  const components = address.getComponents()
  const host = components.find(({ name }) => name === 'ip4' || name === 'ip6')?.value ?? ''
  const port = components.find(({ name }) => name === 'tcp')?.value ?? ''
  return { host, port }
}
