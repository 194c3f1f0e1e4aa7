import { createSeededRandom } from '@quorumlite/runtime'
import {
  createRelayedChannel,
  initiateHandshake,
  loadToken,
  RELAY_PROTOCOL,
  requestRelay,
  type Channel,
  type Transport,
} from '@quorumlite/transport'
import { address, type InlineCluster } from './inline-cluster.ts'

/** Opens client streams through a chosen node. It claims a false peer id, which the relay has to replace. */
export class RawRelayClient {
  readonly #cluster: InlineCluster
  readonly #transport: Transport
  readonly #token: string | undefined
  readonly #random = createSeededRandom('relay')

  /** `token` is used instead of the keys. */
  constructor(cluster: InlineCluster, token?: string) {
    this.#token = token
    this.#cluster = cluster
    this.#transport = cluster.network.createTransport('relayed', { listen: false })
  }

  /** `relay` and `target` are machines. `key` is proven to the target; the relay always gets the right one. */
  async open(relay: number, target: number, key: Uint8Array = this.#cluster.key): Promise<Channel> {
    const cluster = this.#cluster
    const { nodeId, peerId } = cluster.node(target).info
    const channel = await this.#transport.open(
      address(cluster.machines[relay]!.peerId),
      RELAY_PROTOCOL,
    )
    await this.#handshake(channel, cluster.key)
    await requestRelay(channel, { nodeId, clientPeer: 'forged', clientAddress: '' }, cluster.clock)
    const relayed = createRelayedChannel(channel, peerId)
    await this.#handshake(relayed, key)
    return relayed
  }

  async #handshake(channel: Channel, key: Uint8Array): Promise<void> {
    await initiateHandshake(channel, {
      localPeer: this.#transport.peerId,
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential: {
        role: 'client',
        ...(this.#token ? { token: await loadToken(this.#token) } : { key }),
      },
      clock: this.#cluster.clock,
      random: this.#random,
    })
  }
}
