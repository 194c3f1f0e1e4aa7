import { limitExceeded, Tally, type QuorumliteError } from '@quorumlite/wire'
import type { Replica } from '../../replica/replica.ts'
import { PrincipalQuota } from './principal-quota.ts'

/** How often refused clients cause a log entry that lets sessions expire. */
const EXPIRY_INTERVAL_MS = 1000

/** Opens sessions within their limits. Sessions whose entries are not applied yet count, too. */
export class SessionQuota {
  readonly #replica: Replica
  readonly #openingByPeer = new Tally<string>()
  readonly #openingByPrincipal: PrincipalQuota
  #nextExpiryMs = -Infinity

  constructor(replica: Replica) {
    this.#replica = replica
    this.#openingByPrincipal = new PrincipalQuota(
      'sessionsPerPrincipalMax',
      'sessions',
      replica.limits,
    )
  }

  /**
   * Resolves with the id of the session. In a full table it replaces one that has never written.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS, NOT_LEADER, NO_LEADER
   */
  async open(peer: string, owner: number, ttlMs: number): Promise<number> {
    const { state, limits, writes } = this.#replica
    // Any other node has to answer NOT_LEADER: its table may be outdated.
    const refusal = writes.isOpen
      ? (this.#openingByPrincipal.refusal(owner, state.sessions.byOwner.of(owner)) ??
        this.#refusal(peer))
      : undefined
    if (refusal) {
      await this.#expireSessions()
      throw refusal
    }
    const replacesUnused = state.sessions.count + this.#openingByPeer.total >= limits.sessionsMax
    this.#openingByPeer.add(peer, 1)
    this.#openingByPrincipal.add(owner, 1)
    try {
      const value = { ttlMs, peer, replacesUnused, ...(owner > 0 && { owner }) }
      // Publishing waits for a long statement, whose token this client may have come to revoke.
      return await writes.proposeInternal({ kind: 'openSession', value }, 'applied')
    } finally {
      this.#openingByPeer.add(peer, -1)
      this.#openingByPrincipal.release(owner)
    }
  }

  /** Sessions expire only when an entry is applied. If abandoned ones fill the table, no client can cause an entry. */
  async #expireSessions(): Promise<void> {
    const { clock, writes } = this.#replica
    if (clock.nowMs() < this.#nextExpiryMs) return
    this.#nextExpiryMs = clock.nowMs() + EXPIRY_INTERVAL_MS
    await writes.proposeInternal({
      kind: 'keepSessions',
      value: { sessions: [], lowWatermarks: [] },
    })
  }

  #refusal(peer: string): QuorumliteError | undefined {
    const { state, limits } = this.#replica
    const { clients, count, unusedCount } = state.sessions
    const own = (clients.get(peer)?.sessions ?? 0) + this.#openingByPeer.of(peer)
    const hint =
      'Share one client, and close clients that are no longer needed. Their sessions expire otherwise.'
    if (own >= limits.sessionsPerClientMax) {
      return limitExceeded(
        'TOO_MANY_REQUESTS',
        'sessionsPerClientMax',
        `this client has ${own} sessions`,
        { hint },
      )
    }
    if (count - unusedCount + this.#openingByPeer.total < limits.sessionsMax) return undefined
    return limitExceeded('TOO_MANY_REQUESTS', 'sessionsMax', `${count} sessions are open`, { hint })
  }
}
