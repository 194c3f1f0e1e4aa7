import type { LimitUsage } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import type { Replica } from '../../replica/replica.ts'
import { PrincipalQuota, UNLIMITED_PRINCIPAL } from './principal-quota.ts'
import { Quota } from './quota.ts'
import { SessionQuota } from './session-quota.ts'
import type { UploadDisk } from './upload-disk.ts'
import { UploadQuota } from './uploads.ts'

/** The resources that all clients of this node share. See docs/limits.md. */
export class ClientQuotas {
  readonly requestBytes: Quota
  readonly unreadBytes: Quota
  readonly openReads: Quota
  readonly uploads: UploadQuota
  readonly files: UploadDisk
  readonly sessions: SessionQuota
  readonly connections: PrincipalQuota
  readonly relayedStreams: PrincipalQuota
  readonly requests: PrincipalQuota
  readonly transactions: PrincipalQuota
  readonly #uploadsByPrincipal = new Map<number, UploadQuota>()
  readonly #replica: Replica

  constructor(replica: Replica, files: UploadDisk) {
    const { limits } = replica
    this.#replica = replica
    this.requestBytes = new Quota('requestBytes', 'bytes of unanswered requests', limits)
    this.unreadBytes = new Quota('unreadBytes', 'bytes of unread responses', limits)
    this.openReads = new Quota('openReads', 'open read transactions, streams and exports', limits)
    this.uploads = new UploadQuota('uploadBytesMax', limits.uploadBytesMax)
    this.files = files
    this.sessions = new SessionQuota(replica)
    this.connections = new PrincipalQuota(
      'connectionsPerPrincipalMax',
      'connections to this node',
      limits,
    )
    this.relayedStreams = new PrincipalQuota(
      'relayedStreamsPerPrincipalMax',
      'streams that this node forwards',
      limits,
    )
    this.requests = new PrincipalQuota('requestsPerPrincipalMax', 'unanswered requests', limits)
    this.transactions = new PrincipalQuota(
      'transactionsPerPrincipalMax',
      'write transactions',
      limits,
    )
  }

  /** The quotas that the uploads of a connected client share with others. */
  uploadsOf(principal: number): UploadQuota[] {
    if (principal === UNLIMITED_PRINCIPAL) return [this.uploads]
    const quotas = this.#uploadsByPrincipal
    for (const [id, { bytes }] of quotas) {
      if (bytes === 0 && this.connections.usedBy(id) === 0) quotas.delete(id)
    }
    const limit = 'uploadBytesPerPrincipalMax'
    const own = quotas.get(principal) ?? new UploadQuota(limit, this.#replica.limits[limit])
    quotas.set(principal, own)
    return [own, this.uploads]
  }

  usage(): LimitUsage[] {
    const quotas = [
      this.requestBytes,
      this.unreadBytes,
      this.openReads,
      this.uploads,
      this.files,
      this.connections,
      this.relayedStreams,
      this.requests,
      this.transactions,
    ]
    const usage = quotas.flatMap((quota) => quota.usage())
    usage.push({
      name: 'uploadBytesPerPrincipalMax',
      used: Math.max(
        0,
        ...[...this.#uploadsByPrincipal.values()].map((quota) => quota.usage().used),
      ),
      max: this.#replica.limits.uploadBytesPerPrincipalMax,
    })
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
      usage('sessionsPerPrincipalMax', sessions.byOwner.most),
      usage('storedResultsMax', sessions.resultCount),
      usage('storedResultBytesMax', sessions.resultBytes),
      usage('storedResultBytesPerClientMax', most('resultBytes')),
      usage('pendingWritesMax', writes.pendingCount),
      usage('pendingBytesMax', writes.pendingBytes),
    ]
  }
}
