import type { LimitUsage } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import type { Replica } from '../../replica/replica.ts'
import { Quota } from './quota.ts'
import { SessionQuota } from './session-quota.ts'
import { UploadQuota } from './uploads.ts'

/** The resources that all clients of this node share. See docs/limits.md. */
export class ClientQuotas {
  readonly requestBytes: Quota
  readonly unreadBytes: Quota
  readonly openReads: Quota
  readonly uploads: UploadQuota
  readonly sessions: SessionQuota
  readonly #replica: Replica

  constructor(replica: Replica) {
    const { limits } = replica
    this.#replica = replica
    this.requestBytes = new Quota('requestBytes', 'bytes of unanswered requests', limits)
    this.unreadBytes = new Quota('unreadBytes', 'bytes of unread responses', limits)
    this.openReads = new Quota('openReads', 'open read transactions, streams and exports', limits)
    this.uploads = new UploadQuota('uploadBytesMax', limits.uploadBytesMax)
    this.sessions = new SessionQuota(replica)
  }

  usage(): LimitUsage[] {
    const quotas = [this.requestBytes, this.unreadBytes, this.openReads, this.uploads]
    const usage = quotas.flatMap((quota) => quota.usage())
    return this.#replica.writes.isOpen ? [...usage, ...this.#leaderUsage()] : usage
  }

  /** Limits that only the leader enforces. */
  #leaderUsage(): LimitUsage[] {
    const { state, writes, limits } = this.#replica
    const { sessions } = state
    const clients = [...sessions.clients.values()]
    const most = (what: 'sessions' | 'resultBytes'): number =>
      clients.reduce((max, client) => Math.max(max, client[what]), 0)
    const usage = (name: keyof NodeLimits, used: number): LimitUsage => ({
      name,
      used,
      max: limits[name],
    })
    return [
      usage('sessionsMax', sessions.count),
      usage('sessionsPerClientMax', most('sessions')),
      usage('storedResultsMax', sessions.resultCount),
      usage('storedResultBytesMax', sessions.resultBytes),
      usage('storedResultBytesPerClientMax', most('resultBytes')),
      usage('pendingWritesMax', writes.pendingCount),
      usage('pendingBytesMax', writes.pendingBytes),
    ]
  }
}
