import { type Client, connect, type ConnectOptions } from '@quorumlite/client'
import type { Node, NodeInfo } from '@quorumlite/node'
import {
  CLIENT_PROTOCOL,
  type Channel,
  createIdentity,
  type Dialer,
  type Identity,
  openLibp2pTransport,
  type OpenOptions,
  type Transport,
} from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'

/** The node of this machine. */
export interface LocalNode extends Pick<Node, 'info' | 'failed'> {
  /** True while it runs in another process. */
  readonly isGuest?: boolean
  connect(peerId: string): Channel | Promise<Channel>
}

/**
 * Whether each node has failed. `node.failed` gets only one callback for each node: one for each
 * transport would keep alive all transports that a gateway has ever made for its logins.
 */
const HAS_FAILED = new WeakMap<LocalNode, boolean>()

function watchFailure(node: LocalNode): void {
  if (HAS_FAILED.has(node)) return
  HAS_FAILED.set(node, false)
  void node.failed.then(() => HAS_FAILED.set(node, true))
}

/**
 * Connects a client to the node of its own machine directly, and to all other nodes over the
 * network. libp2p is loaded when it is first needed, which is never in a cluster of one node.
 */
export class InProcessTransport implements Dialer {
  readonly #node: LocalNode
  readonly #remote: Identity | Transport
  #network: Promise<Transport> | undefined
  #isClosed = false

  /**
   * `remote` is the identity with which libp2p reaches the other nodes, or a transport to use
   * instead of libp2p. Closing this transport also closes that one.
   */
  constructor(node: LocalNode, remote: Identity | Transport) {
    this.#node = node
    this.#remote = remote
    if ('open' in remote) this.#network = Promise.resolve(remote)
    watchFailure(node)
  }

  get peerId(): string {
    return this.#remote.peerId
  }

  get inProcessNodeId(): number | undefined {
    return HAS_FAILED.get(this.#node) ? undefined : this.#node.info.nodeId
  }

  get isGuest(): boolean {
    return this.#node.isGuest ?? false
  }

  get distrustsClocks(): boolean {
    return !this.#node.info.trustsClocks
  }

  /** Starts libp2p at the first call. @throws QuorumliteError CLOSED */
  async network(): Promise<Transport> {
    if (this.#isClosed) throw new QuorumliteError('CLOSED', 'the transport was closed')
    const remote = this.#remote
    return 'open' in remote ? remote : (this.#network ??= openLibp2pTransport({ identity: remote }))
  }

  async open(address: string, protocol: string, options?: OpenOptions): Promise<Channel> {
    const { nodeId, peerId, members } = this.#node.info
    // After a rotation of the node key, the list of members has this node's old key until the
    // leader has recorded the new one.
    const recorded = members.find((member) => member.nodeId === nodeId)?.peerId ?? peerId
    const own = [peerId, recorded].some((id) => address.endsWith(`/p2p/${id}`))
    if (own && protocol === CLIENT_PROTOCOL) return this.#node.connect(this.peerId)
    return (await this.network()).open(address, protocol, options)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const network = await this.#network?.catch(() => undefined)
    await network?.close()
  }
}

/**
 * Returns the addresses at which a client in the process of a node begins. The node's own come first,
 * because only they are sure to be current: `members` is from its start, and all may have moved.
 */
export function knownAddresses({ nodeId, addresses, members }: NodeInfo): string[] {
  const others = members.filter((member) => member.nodeId !== nodeId)
  return [...addresses, ...others.flatMap((member) => member.addresses)]
}

/**
 * Runs `use` with a client of the node's cluster, and closes that afterwards. It never reaches the
 * node over the network: a copy of a node's disk has its key and its address, so the services of the
 * copy could reach the original there.
 */
export async function withLocalClient<Result>(
  node: LocalNode,
  options: Omit<ConnectOptions, 'addresses'>,
  use: (client: Client) => Result | Promise<Result>,
): Promise<Result> {
  const transport = new InProcessTransport(node, await createIdentity())
  try {
    const addresses = knownAddresses(node.info)
    await using client = await connect({ ...options, addresses, transport, tracing: false })
    return await use(client)
  } finally {
    await transport.close()
  }
}
