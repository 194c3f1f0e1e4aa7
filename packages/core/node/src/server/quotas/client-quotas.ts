import type { LimitUsage } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { Replica } from '../../replica/replica.ts'
import { Quota } from './quota.ts'
import { RequestAdmission } from './request-admission.ts'
import { SessionOpener } from './session-opener.ts'
import type { UploadDisk } from './upload-disk.ts'
import { UploadMemory } from './uploads.ts'

/** The resources that all clients of this node share. See docs/reference/limits.md. */
export class ClientQuotas {
  readonly requestBytes: Quota
  readonly unreadBytes: Quota
  readonly openReads: Quota
  readonly commitStreams: Quota
  readonly pageStreams: Quota
  readonly connections: Quota
  readonly relayedStreams: Quota
  readonly requests: Quota
  readonly transactions: Quota
  readonly uploads: UploadMemory
  readonly files: UploadDisk
  readonly sessions: SessionOpener
  readonly admission: RequestAdmission
  readonly #replica: Replica

  constructor(replica: Replica, files: UploadDisk) {
    const { limits } = replica
    const quota = (resource: string, description: string, hasShares = false): Quota =>
      new Quota(limits, resource, { description, hasShares })
    this.#replica = replica
    this.requestBytes = quota('requestBytes', 'bytes of in-flight requests', true)
    this.unreadBytes = quota('unreadBytes', 'bytes of unread responses', true)
    this.openReads = quota('openReads', 'open read transactions, streams and exports', true)
    this.commitStreams = quota('commitStreams', 'commit streams', true)
    this.pageStreams = quota('pageStreams', 'page streams', true)
    this.connections = quota('connections', 'connections to this node')
    this.relayedStreams = quota('relayedStreams', 'streams relayed by this node')
    this.requests = quota('requests', 'in-flight requests')
    this.transactions = quota('transactions', 'write transactions')
    this.uploads = new UploadMemory(limits)
    this.files = files
    this.sessions = new SessionOpener(replica)
    this.admission = new RequestAdmission(replica.clock)
  }

  usage(): LimitUsage[] {
    const usage = [
      this.requestBytes,
      this.unreadBytes,
      this.openReads,
      this.commitStreams,
      this.pageStreams,
      this.uploads.quota,
      this.files.quota,
      this.connections,
      this.relayedStreams,
      this.requests,
      this.transactions,
    ].flatMap((quota) => quota.usage())
    return this.#replica.writes.isOpen ? [...usage, ...this.#leaderUsage()] : usage
  }

  /** The usage of the limits that only the leader enforces. */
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
