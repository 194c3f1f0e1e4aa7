import type { Replica } from '../../replica/replica.ts'
import { Quota } from './quota.ts'

/** Refused clients cause a log entry that lets sessions expire, at most once in this time. */
const EXPIRY_INTERVAL_MS = 1000

/** Opens sessions within their limits. Sessions whose entries are not applied yet count, too. */
export class SessionOpener {
  readonly #replica: Replica
  readonly #opening: Quota
  #nextExpiryMs = -Infinity

  constructor(replica: Replica) {
    this.#replica = replica
    this.#opening = new Quota(replica.limits, 'sessions', {
      description: 'sessions',
      hint: 'Share one client, and close clients that are no longer needed. Their sessions expire otherwise.',
      correction:
        ({ name }) =>
        (key) => {
          const { clients, byOwner, count, unusedCount } = replica.state.sessions
          if (name === 'PerClientMax') return clients.get(String(key))?.sessions ?? 0
          return name === 'PerPrincipalMax' ? byOwner.of(Number(key)) : count - unusedCount
        },
    })
  }

  /**
   * Opens a session, and resolves with its id. If the session table is full, the new session
   * replaces one that has never written.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS, NOT_LEADER, NO_LEADER
   */
  async open(peer: string, owner: number, ttlMs: number): Promise<number> {
    const { state, limits, writes } = this.#replica
    const user = { peer, principal: owner }
    // Only the leader checks the limits. Any other node has to answer NOT_LEADER, because its
    // session table may be outdated.
    const refusal = writes.isOpen ? this.#opening.refusal(user) : undefined
    if (refusal) {
      await this.#expireSessions()
      throw refusal
    }
    const replacesUnused = state.sessions.count + this.#opening.total >= limits.sessionsMax
    this.#opening.add(user)
    try {
      const value = { ttlMs, peer, replacesUnused, ...(owner > 0 && { owner }) }
      // This waits only until the entry is applied, not published. Publishing waits for a long
      // statement, and this client may need the session to revoke the token of that statement.
      return await writes.proposeInternal({ kind: 'openSession', value }, 'applied')
    } finally {
      this.#opening.release(user)
    }
  }

  /**
   * Proposes an entry that changes nothing, because sessions expire only when an entry is applied.
   * If abandoned sessions fill the table, no client could cause an entry otherwise.
   */
  async #expireSessions(): Promise<void> {
    const { clock, writes } = this.#replica
    if (clock.nowMs() < this.#nextExpiryMs) return
    this.#nextExpiryMs = clock.nowMs() + EXPIRY_INTERVAL_MS
    await writes.proposeInternal({
      kind: 'keepSessions',
      value: { sessions: [], lowWatermarks: [] },
    })
  }
}
