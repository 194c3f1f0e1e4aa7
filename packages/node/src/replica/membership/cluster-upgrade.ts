import type { RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import { FIRST_CLUSTER_VERSION } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/limits.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { AdminQueue } from './admin-queue.ts'

export interface ClusterUpgradeOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly network: PeerNetwork
  readonly writes: WriteService
  readonly adminQueue: AdminQueue
  readonly clock: Clock
  readonly limits: Pick<NodeLimits, 'clusterVersionMax'>
  readonly onEvent: NodeEventListener
}

/** All members have to accept the new version for this time. A node that fails right after its upgrade can still be rolled back. */
const STABLE_MS = 10_000

/**
 * On the leader: raises the cluster version when all members accept a higher one. Only open
 * connections count, since a member that is down may return with the previous release. If one does
 * so too late, it stops at the entry, which it does not know.
 */
export class ClusterUpgrade {
  readonly #options: ClusterUpgradeOptions
  #acceptedSinceMs: number | undefined

  constructor(options: ClusterUpgradeOptions) {
    this.#options = options
  }

  tick(): void {
    const { clock, adminQueue } = this.#options
    if (!this.#isNextAccepted()) {
      this.#acceptedSinceMs = undefined
      return
    }
    this.#acceptedSinceMs ??= clock.nowMs()
    if (clock.nowMs() - this.#acceptedSinceMs < STABLE_MS) return
    this.#acceptedSinceMs = undefined
    // In the queue, no node joins between the check and the entry. It fails only with the
    // leadership.
    adminQueue.run(() => this.#raise()).catch(() => undefined)
  }

  async #raise(): Promise<void> {
    const { state, writes, onEvent } = this.#options
    if (!this.#isNextAccepted()) return
    const version = state.clusterVersion + 1
    await writes.proposeInternal({ kind: 'raiseClusterVersion', value: { version } })
    const message = `the cluster version is now ${version}: older releases cannot run its nodes any more`
    onEvent({ kind: 'clusterVersionRaised', version, message })
  }

  #isNextAccepted(): boolean {
    const { raft, state, network, writes, limits } = this.#options
    if (limits.clusterVersionMax <= state.clusterVersion || !writes.isOpen) return false
    return state.members.all().every(({ nodeId }) => {
      const accepted = network.remoteOf(nodeId)?.clusterVersionMax ?? FIRST_CLUSTER_VERSION
      return nodeId === raft.id || accepted > state.clusterVersion
    })
  }
}
