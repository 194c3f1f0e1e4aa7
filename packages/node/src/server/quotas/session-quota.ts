import { limitExceeded } from '@quorumlite/wire'
import type { Replica } from '../../replica/replica.ts'

/** Opens sessions within their limits. Sessions whose entries are not applied yet count, too. */
export class SessionQuota {
  readonly #replica: Replica
  readonly #openingByPeer = new Map<string, number>()
  #opening = 0

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /**
   * Resolves with the id of the session. In a full table it replaces one that has never written.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS, NOT_LEADER, NO_LEADER
   */
  async open(peer: string, ttlMs: number): Promise<number> {
    const { state, limits, writes } = this.#replica
    // Any other node has to answer NOT_LEADER: its table may be outdated.
    if (writes.isOpen) this.#checkLimits(peer)
    const replacesUnused = state.sessions.count + this.#opening >= limits.sessionsMax
    this.#addOpening(peer, 1)
    try {
      return await writes.proposeInternal({
        kind: 'openSession',
        value: { ttlMs, peer, replacesUnused },
      })
    } finally {
      this.#addOpening(peer, -1)
    }
  }

  #checkLimits(peer: string): void {
    const { state, limits } = this.#replica
    const { clients, count, unusedCount } = state.sessions
    const own = (clients.get(peer)?.sessions ?? 0) + (this.#openingByPeer.get(peer) ?? 0)
    const hint =
      'Share one client, and close clients that are no longer needed. Their sessions expire otherwise.'
    if (own >= limits.sessionsPerClientMax) {
      throw limitExceeded(
        'TOO_MANY_REQUESTS',
        'sessionsPerClientMax',
        `this client has ${own} sessions`,
        { hint },
      )
    }
    if (count - unusedCount + this.#opening >= limits.sessionsMax) {
      throw limitExceeded('TOO_MANY_REQUESTS', 'sessionsMax', `${count} sessions are open`, {
        hint,
      })
    }
  }

  #addOpening(peer: string, count: number): void {
    this.#opening += count
    const ofPeer = (this.#openingByPeer.get(peer) ?? 0) + count
    if (ofPeer > 0) this.#openingByPeer.set(peer, ofPeer)
    else this.#openingByPeer.delete(peer)
  }
}
