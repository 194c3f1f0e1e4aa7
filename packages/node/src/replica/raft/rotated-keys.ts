import { isValidSuccession, withoutPeer, withPeer, type Peer } from '@quorumlite/transport'
import type { KeySuccession } from '@quorumlite/wire'

/** New keys that members have proven to this node. The member table has them only after a leader has recorded them. */
export class RotatedKeys {
  readonly #nodes = new Map<number, { readonly retired: Set<string>; readonly current: string }>()

  /** Follows the valid successions from the current key of a peer. Returns whether there was one. */
  learn({ nodeId, peerId }: Peer, successions: readonly KeySuccession[]): boolean {
    const retired = this.#nodes.get(nodeId)?.retired ?? new Set()
    let current = peerId
    for (const succession of successions) {
      if (succession.from !== current || !isValidSuccession(succession)) continue
      retired.add(current)
      current = succession.to
      this.#nodes.set(nodeId, { retired, current })
    }
    return current !== peerId
  }

  /** The peer with its current key, also in its addresses. */
  update(peer: Peer): Peer {
    const keys = this.#nodes.get(peer.nodeId)
    const peerId = keys?.retired.has(peer.peerId) ? keys.current : peer.peerId
    const addresses = new Set(peer.addresses.map((each) => withPeer(withoutPeer(each), peerId)))
    return { ...peer, peerId, addresses: [...addresses] }
  }
}
