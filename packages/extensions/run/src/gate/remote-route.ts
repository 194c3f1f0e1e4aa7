// The way to the program on another machine: a pool of tunnels to one process of the primary.

import { settlesWithin, systemClock } from '@quorumlite/runtime'
import {
  ACCEPT_TIMEOUT_MS,
  openLibp2pTransport,
  STREAMS_PER_CONNECTION_MAX,
  type Transport,
} from '@quorumlite/transport'
import type { Log } from '../log.ts'
import type { Connection } from './connection.ts'
import type { GateNetwork } from './gate-network.ts'
import { type Contact, Heartbeat } from './heartbeat.ts'
import { abort, Tunnel, TUNNEL_PROTOCOL } from './tunnel.ts'

/** More handshakes at once would delay each other until they time out. */
const HANDSHAKES_MAX = 16
const IDLE_TUNNELS_MAX = 128
/** The margin is for streams that are closed here, and not yet at the primary. */
const TUNNELS_PER_DIALER_MAX = STREAMS_PER_CONNECTION_MAX - 2 * HANDSHAKES_MAX

/** A transport has one connection to a peer, with limited streams. Many clients need several. */
interface Dialer {
  readonly transport: Promise<Transport>
  tunnels: number
}

export class RemoteRoute {
  readonly address: string
  readonly #network: GateNetwork
  readonly #heartbeat: Heartbeat
  readonly #dialers: Dialer[] = []
  readonly #idle = new Set<Tunnel>()
  readonly #busy = new Set<Tunnel>()
  /** The latest attempts to get a tunnel. A new attempt begins when the oldest has ended. */
  readonly #attempts: Promise<unknown>[] = []
  readonly #retired = new AbortController()
  #closing: Promise<unknown> | undefined

  /** `onChange` is called when a `connect` that has failed may be worth another try. */
  constructor(network: GateNetwork, address: string, log: Log, onChange: () => void) {
    this.address = address
    this.#network = network
    this.#heartbeat = new Heartbeat(network, address, log, () => {
      if (this.contact !== 'answers') for (const { channel } of this.#idle) abort(channel)
      this.#closeIfDone()
      onChange()
    })
  }

  get contact(): Contact {
    return this.#heartbeat.contact
  }

  get isServing(): boolean {
    return this.#heartbeat.isServing
  }

  get isHealthy(): boolean {
    return this.#heartbeat.isHealthy
  }

  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  get #isUsable(): boolean {
    return this.#heartbeat.isServing && !this.#retired.signal.aborted
  }

  /** Resolves with undefined if the primary grants no connection, or the route is retired first. */
  async connect(): Promise<Connection | undefined> {
    if (!this.#isUsable) return undefined
    const connecting = this.#getTunnel().then((tunnel) => tunnel?.connect())
    if (await settlesWithin(systemClock, Infinity, connecting, this.#retired.signal))
      return connecting
    void connecting.then((connection) => connection?.destroy())
    return undefined
  }

  /** Closes the route when its last answers have arrived, or the former primary stops answering. */
  retire(): void {
    this.#retired.abort()
    this.#closeIfDone()
  }

  async close(): Promise<void> {
    this.#retired.abort()
    this.#heartbeat.stop()
    this.#closing ??= Promise.allSettled(
      this.#dialers.map(async ({ transport }) => (await transport).close()),
    )
    await this.#closing
  }

  #closeIfDone(): void {
    if (!this.#retired.signal.aborted) return
    if (this.#busy.size === 0 || this.contact !== 'answers') void this.close()
  }

  async #getTunnel(): Promise<Tunnel | undefined> {
    const idle = this.#takeIdle()
    if (idle) return idle
    const predecessor = this.#attempts.length < HANDSHAKES_MAX ? undefined : this.#attempts.shift()
    const attempt = Promise.resolve(predecessor).then(() =>
      this.#isUsable ? (this.#takeIdle() ?? this.#openTunnel()) : undefined,
    )
    this.#attempts.push(attempt)
    return attempt
  }

  #takeIdle(): Tunnel | undefined {
    for (const tunnel of this.#idle) {
      this.#idle.delete(tunnel)
      // A tunnel with an old secret would be cut during a request when that secret is retired.
      if (this.#network.secrets.isOutdated(tunnel.channel)) {
        abort(tunnel.channel)
        continue
      }
      this.#busy.add(tunnel)
      return tunnel
    }
    return undefined
  }

  async #openTunnel(): Promise<Tunnel | undefined> {
    const dialer = this.#chooseDialer()
    dialer.tunnels++
    try {
      const transport = await dialer.transport
      const options = { timeoutMs: ACCEPT_TIMEOUT_MS }
      const channel = await transport.open(this.address, TUNNEL_PROTOCOL, options)
      await this.#network.authenticate(transport, channel)
      const tunnel: Tunnel = new Tunnel(channel, () => this.#keepIdle(tunnel))
      this.#busy.add(tunnel)
      void channel.closed.then(() => {
        dialer.tunnels--
        this.#idle.delete(tunnel)
        this.#busy.delete(tunnel)
        this.#closeIfDone()
      })
      return tunnel
    } catch {
      // The request goes on waiting, and the heartbeat reports a primary that cannot be reached.
      dialer.tunnels--
      return undefined
    }
  }

  #keepIdle(tunnel: Tunnel): void {
    this.#busy.delete(tunnel)
    if (this.#idle.size < IDLE_TUNNELS_MAX) this.#idle.add(tunnel)
    else abort(tunnel.channel)
    this.#closeIfDone()
  }

  #chooseDialer(): Dialer {
    const existing = this.#dialers.find(({ tunnels }) => tunnels < TUNNELS_PER_DIALER_MAX)
    if (existing) return existing
    const dialer = { transport: openLibp2pTransport(), tunnels: 0 }
    this.#dialers.push(dialer)
    return dialer
  }
}
