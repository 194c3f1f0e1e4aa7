import type { Timer } from '@quorumlite/runtime'
import {
  type LogPosition,
  malformed,
  type Member,
  type MemberPurge,
  PURGE_CLUSTER_VERSION,
  QuorumliteError,
  requireClusterVersion,
} from '@quorumlite/wire'
import { type PeerRequester, requestPeer } from '../raft/peer-request.ts'
import type { SpareFeeds } from '../raft/spare-feeds.ts'
import type { ReadConsistency } from '../reads/read-consistency.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { PurgeProgress } from './node-purge.ts'

export interface ClusterPurgeOptions extends PeerRequester {
  readonly nodeId: number
  readonly state: StateMachine
  readonly writes: WriteService
  readonly reads: ReadConsistency
  readonly spareFeeds: SpareFeeds
}

/** A silent member must not delay the rounds of the others. */
const ANSWER_MS = 2_000

/**
 * The part of the leader in a purge. The client asks for one round after the other, so a new leader
 * continues without knowing the earlier ones. The leader asks the members because a spare answers
 * no client with a token.
 */
export class ClusterPurge {
  readonly #options: ClusterPurgeOptions

  constructor(options: ClusterPurgeOptions) {
    this.#options = options
  }

  /** Resolves with the position that identifies the purge. @throws QuorumliteError NOT_LEADER, UPGRADE_REQUIRED */
  async begin(): Promise<LogPosition> {
    const { state, writes, reads } = this.#options
    // Only a leader knows the present cluster version. Other nodes refuse the entry.
    if (writes.isOpen) requireClusterVersion(state, PURGE_CLUSTER_VERSION, 'a purge')
    return reads.positionAt(await writes.proposeInternal({ kind: 'eraseResults', value: {} }))
  }

  /**
   * Has all members continue, and resolves with their progress. `advanceOwn` does that for this node.
   *
   * @throws QuorumliteError NOT_LEADER, TIMELINE_CHANGED, INVALID_ARGUMENT
   */
  async round(position: LogPosition, advanceOwn: () => PurgeProgress): Promise<MemberPurge[]> {
    const { state, writes, reads, spareFeeds } = this.#options
    // This entry changes nothing. It shows that the list of members is current, and gives each of
    // them something to write to a new journal file.
    const value = { sessions: [], lowWatermarks: [] }
    const index = await writes.proposeInternal({ kind: 'keepSessions', value }, 'applied')
    reads.assertSameTimeline(position)
    if (position.index > index)
      throw new QuorumliteError('INVALID_ARGUMENT', 'no purge has begun at this position')
    const ask = async ({ nodeId, name, spare }: Member): Promise<MemberPurge> => {
      const isOwn = nodeId === this.#options.nodeId
      const progress = isOwn ? advanceOwn() : await this.#askPeer(nodeId, position.index)
      if (spare && progress.needsLog) spareFeeds.renew(nodeId)
      return { ...progress, nodeId, name }
    }
    return await Promise.all(state.members.all().map(ask))
  }

  async #askPeer(nodeId: number, index: number): Promise<PurgeProgress> {
    let timer: Timer | undefined
    const silence = new Promise<never>((_resolve, reject) => {
      const message = `it has not answered within ${ANSWER_MS} ms`
      timer = this.#options.clock.setTimer(ANSWER_MS, () =>
        reject(new QuorumliteError('TIMEOUT', message)),
      )
    })
    try {
      const asked = requestPeer(this.#options, nodeId, { kind: 'purgeNode', value: { index } })
      const answer = await Promise.race([asked, silence])
      const [progress] = answer.kind === 'purgeReport' ? answer.value.members : []
      if (progress?.nodeId !== nodeId) throw malformed('the answer is not about this node')
      return progress
    } catch (error) {
      return { state: 'unreachable', reason: (error as Error).message, needsLog: false }
    } finally {
      timer?.cancel()
    }
  }
}
