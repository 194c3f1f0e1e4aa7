// The transport over libp2p: TCP, Noise, yamux. Identify, ping, peer discovery and automatic
// reconnects are not used: peers/ manages connections between nodes, and Raft detects peers that
// hang.

import type { Connection, Libp2p, PeerId, Stream } from '@libp2p/interface'
import { QuorumliteError } from '@quorumlite/wire'
import { AbortScope, systemClock } from '@quorumlite/runtime'
import { formatAddress, toHostPort } from '../address.ts'
import { DialError } from '../dial-error.ts'
import { lookupForSocket, resolveAllAddresses } from '../dns/resolve-address.ts'
import { type BufferingChannel, createFramedChannel } from '../framed-channel.ts'
import { createIdentity, type Identity } from './identity.ts'
import { toDialError } from './libp2p-errors.ts'
import { noiseCrypto } from './noise-crypto.ts'
import { negotiateNoiseOptimistically, proposeOptimistically } from './optimistic-negotiation.ts'
import { paceDisconnects } from './paced-disconnects.ts'
import { withScreening } from './socket-screening.ts'
import { UnauthenticatedConnections } from './unauthenticated-connections.ts'
import { createMuxerFactory, type TakenStream, takeStream } from './stream-muxer.ts'
import {
  ACCEPT_TIMEOUT_MS,
  CONNECTION_CLOSE_TIMEOUT_MS,
  CONNECTIONS_MAX,
  DIAL_TIMEOUT_MS,
  type UnauthenticatedLimits,
  SETUP_TURNS_MIN,
  STREAMS_PER_CONNECTION_MAX,
} from '../limits.ts'
import type { Channel, OpenOptions, Transport } from '../transport-types.ts'
import { privateKeyFromProtobuf } from '@quorumlite/transport/vendor/libp2p-keys'
import {
  createLibp2p,
  type Multiaddr,
  multiaddr,
  noise,
  tcp,
} from '@quorumlite/transport/vendor/libp2p'

export interface Libp2pTransportOptions {
  /** The key of this peer. The default is a new one, for clients. */
  readonly identity?: Identity
  /**
   * Multiaddrs to listen on, like `/ip4/127.0.0.1/tcp/4001`; port 0 chooses a free one. Default:
   * none.
   */
  readonly listen?: readonly string[]
  /** Multiaddrs that others dial instead, behind a NAT or in a container. */
  readonly announce?: readonly string[]
  /**
   * Limits for connections that have not authenticated. With this option, the work that each
   * connection can cause is limited too. Set it only if all protocols of the transport begin with
   * the handshake. Default: no limits.
   */
  readonly unauthenticatedLimits?: UnauthenticatedLimits
}

/**
 * Starts a transport.
 *
 * @throws QuorumliteError INVALID_ARGUMENT for a malformed address, LISTEN_FAILED for one that is
 * in use or of another machine.
 * @example
 * const identity = await loadOrCreateIdentity('/var/lib/service/node.key')
 * const listen = ['/ip4/127.0.0.1/tcp/4001']
 * await using transport = await openLibp2pTransport({ identity, listen })
 * await transport.handle('/quorumlite/raft/1', (channel) => { ... })
 */
export async function openLibp2pTransport(
  options: Libp2pTransportOptions = {},
): Promise<Transport> {
  const identity = options.identity ?? (await createIdentity())
  const listen = [...(options.listen ?? [])]
  const announce = [...(options.announce ?? [])]
  // libp2p parses announced addresses later, in a timer, where an error would end the process.
  for (const address of [...listen, ...announce]) {
    parseAddress(address)
    if (!toHostPort(address))
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        `address ${address} must include a host and a TCP port`,
      )
  }
  const { unauthenticatedLimits } = options
  const unauthenticated =
    unauthenticatedLimits && new UnauthenticatedConnections(unauthenticatedLimits, systemClock)
  let node: Libp2p
  try {
    node = await startLibp2p(identity, listen, announce, unauthenticated)
  } catch (error) {
    // libp2p's message wraps the system's error in advice on its own options and a stack trace, so
    // only that error is extracted.
    const reason = /listen (E[A-Z]+: .*)/.exec(String(error))?.[1] ?? String(error)
    throw new QuorumliteError('LISTEN_FAILED', `cannot listen on ${listen.join(', ')}: ${reason}`, {
      cause: error,
    })
  }
  return new Libp2pTransport(node)
}

function startLibp2p(
  identity: Identity,
  listen: string[],
  announce: string[],
  unauthenticated: UnauthenticatedConnections | undefined,
): Promise<Libp2p> {
  // TCP keep-alives are sent because load balancers drop idle connections after a minute or more.
  const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 }
  const dialOptions = { ...socketOptions, lookup: lookupForSocket }
  return createLibp2p({
    privateKey: privateKeyFromProtobuf(identity.privateKey),
    addresses: { listen, announce },
    transports: [
      withScreening(
        tcp({
          // Idle connections stay open.
          inboundSocketInactivityTimeout: 0,
          outboundSocketInactivityTimeout: 0,
          maxConnections: CONNECTIONS_MAX,
          dialOpts: dialOptions,
          listenOpts: socketOptions,
        }),
        unauthenticated,
      ),
    ],
    connectionEncrypters: [noise({ crypto: noiseCrypto })],
    streamMuxers: [() => createMuxerFactory(unauthenticated)],
    // These are registered as services, because only services get libp2p's components.
    services: {
      pacing: ({ events }) => paceDisconnects(events, systemClock),
      negotiation: ({ upgrader }) => negotiateNoiseOptimistically(upgrader),
    },
    // Refuses a socket that was closed during a successful upgrade. libp2p's TCP listener would
    // otherwise keep it forever.
    connectionGater: { denyInboundUpgradedConnection: (_, socket) => socket.status !== 'open' },
    connectionManager: {
      // `open` ends a dial sooner, unless this process is busy.
      addressDialTimeout: ACCEPT_TIMEOUT_MS,
      inboundUpgradeTimeout: ACCEPT_TIMEOUT_MS,
      inboundStreamProtocolNegotiationTimeout: ACCEPT_TIMEOUT_MS,
      // libp2p's default of 5 connections per second and host would refuse the nodes of a cluster
      // on one host when they reconnect.
      inboundConnectionThreshold: CONNECTIONS_MAX,
      maxIncomingPendingConnections: CONNECTIONS_MAX,
      maxConnections: CONNECTIONS_MAX,
      reconnectRetries: 0,
    },
    // libp2p's monitor is off, because it closes healthy connections if the event loop blocks for 5
    // seconds.
    connectionMonitor: { enabled: false },
  })
}

class Libp2pTransport implements Transport {
  readonly peerId: string
  readonly #node: Libp2p
  readonly #channels = new Set<Channel>()
  #closing: Promise<void> | undefined

  constructor(node: Libp2p) {
    this.#node = node
    this.peerId = node.peerId.toString()
    node.addEventListener('peer:disconnect', ({ detail }) => this.#forget(detail))
  }

  get addresses(): readonly string[] {
    return this.#node.getMultiaddrs().map((address) => address.toString())
  }

  async handle(protocol: string, accept: (channel: Channel) => void): Promise<void> {
    this.#assertOpen()
    const serve = (stream: Stream, connection: Connection): void => {
      const channel = this.#wrap(takeStream(stream), connection, protocol)
      try {
        accept(channel)
      } catch (error) {
        // The error is thrown outside this call, because libp2p would treat it as a failure of the
        // stream.
        queueMicrotask(() => {
          throw error
        })
      }
    }
    const options = {
      force: true as const,
      maxInboundStreams: STREAMS_PER_CONNECTION_MAX,
      maxOutboundStreams: STREAMS_PER_CONNECTION_MAX,
    }
    await this.#node.handle(protocol, serve, options)
  }

  async open(address: string, protocol: string, options: OpenOptions = {}): Promise<Channel> {
    this.#assertOpen()
    const target = parseAddress(address)
    if (peerIdOf(target) === undefined && options.anyPeer !== true) {
      throw new QuorumliteError('INVALID_ARGUMENT', `${address} does not end in /p2p/<peer id>`, {
        hint: "Add the peer ID to the address. Without it, the peer's identity cannot be verified.",
      })
    }
    const { timeoutMs = DIAL_TIMEOUT_MS, signal } = options
    const scope = new AbortScope(signal).abortAfter(systemClock, timeoutMs, SETUP_TURNS_MIN)
    try {
      return await this.#openWithin(target, protocol, scope, options)
    } catch (error) {
      this.#assertOpen()
      throw signal?.aborted
        ? new QuorumliteError('ABORTED', `opening ${protocol} to ${address} was aborted`)
        : toDialError(error, { address, protocol, timedOut: scope.isTimedOut })
    } finally {
      // libp2p may still listen to the signal on behalf of the open stream or of another dial.
      scope.detach()
    }
  }

  resolve(address: string): Promise<readonly string[]> {
    return resolveAllAddresses(address)
  }

  close(): Promise<void> {
    this.#closing ??= this.#stop()
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async #stop(): Promise<void> {
    for (const channel of this.#channels) {
      channel.abort(new QuorumliteError('CLOSED', 'the transport was closed'))
    }
    // The connections are closed first, with a short timeout, because `stop` waits half a second
    // for a connection that both ends close at the same time.
    await Promise.all(this.#node.getConnections().map(closeConnection))
    await this.#node.stop()
  }

  #assertOpen(): void {
    if (this.#closing !== undefined) {
      throw new QuorumliteError('CLOSED', 'the transport was closed')
    }
  }

  async #openWithin(
    target: Multiaddr,
    protocol: string,
    scope: AbortScope,
    { timeoutMs = DIAL_TIMEOUT_MS, optimistic = false }: OpenOptions,
  ): Promise<Channel> {
    const peerId = peerIdOf(target)
    const existing = new Set(this.#node.getConnections())
    const { signal } = scope
    const connection = await this.#node.dial(target, { signal })
    try {
      // On an existing connection, the negotiation also checks that the peer is still there.
      const negotiateFully = !optimistic || existing.has(connection)
      return await this.#openStream(connection, protocol, signal, negotiateFully)
    } catch (error) {
      // For an address without a peer id, libp2p completes a new connection before it returns the
      // existing one. That proves that the peer is alive, and only slow.
      const isAlive = peerId === undefined && existing.has(connection)
      // If no stream could be opened in time, the connection is dead or the peer hangs. The
      // connection is aborted, because TCP would need a quarter of an hour to notice. A timeout
      // shorter than the default is not taken as proof of that.
      if (scope.isTimedOut && timeoutMs >= DIAL_TIMEOUT_MS && !isAlive)
        connection.abort(new DialError('TIMEOUT', target.toString(), protocol, error))
      if (!existing.has(connection) || peerId === undefined || signal.aborted) throw error
      if ((error as Error).name === 'UnsupportedProtocolError') throw error
      // The existing connection was closing, so a new one is dialled.
      const fresh = await this.#node.dial(target, { signal, force: true })
      return await this.#openStream(fresh, protocol, signal)
    }
  }

  async #openStream(
    connection: Connection,
    protocol: string,
    signal: AbortSignal,
    negotiateFully = true,
  ): Promise<Channel> {
    const stream = await connection.newStream(protocol, {
      signal,
      negotiateFully,
      maxOutboundStreams: STREAMS_PER_CONNECTION_MAX,
    })
    const taken = takeStream(stream)
    const rejection = (): Error =>
      new DialError('UNSUPPORTED', connection.remoteAddr.toString(), protocol)
    if (!negotiateFully) proposeOptimistically(taken.bytes, protocol, rejection)
    return this.#wrap(taken, connection, protocol)
  }

  #wrap({ bytes, guard }: TakenStream, connection: Connection, protocol: string): Channel {
    const channel: BufferingChannel = createFramedChannel(bytes, {
      remotePeer: connection.remotePeer.toString(),
      remoteAddress: formatAddress(connection.remoteAddr.toString()),
      protocol,
      clock: systemClock,
      onAuthenticated: (tokenId) => guard?.onProven(bytes, tokenId, channel),
    })
    this.#channels.add(channel)
    void channel.closed.then(() => this.#channels.delete(channel))
    return channel
  }

  /**
   * Deletes libp2p's record of a disconnected peer. libp2p keeps one for every peer, and since
   * clients have a new key each time, the records would fill the memory.
   */
  #forget(peerId: PeerId): void {
    if (this.#node.getConnections(peerId).length > 0 || this.#closing !== undefined) return
    this.#node.peerStore.delete(peerId).catch(() => {
      // The peer store is closed already, so there is nothing to delete.
    })
  }
}

/**
 * Closes the connection, so that the peer is informed of aborted streams. Aborts it if the peer
 * hangs.
 */
async function closeConnection(connection: Connection): Promise<void> {
  try {
    await connection.close({ signal: AbortSignal.timeout(CONNECTION_CLOSE_TIMEOUT_MS) })
  } catch (error) {
    connection.abort(error as Error)
  }
}

function parseAddress(address: string): Multiaddr {
  try {
    return multiaddr(address)
  } catch (error) {
    throw new QuorumliteError('INVALID_ARGUMENT', `invalid multiaddr: ${address}`, {
      cause: error,
      hint: 'Addresses look like /ip4/10.0.0.1/tcp/4001/p2p/12D3KooW...',
    })
  }
}

function peerIdOf(address: Multiaddr): string | undefined {
  const last = address.getComponents().at(-1)
  return last?.name === 'p2p' ? last.value : undefined
}
