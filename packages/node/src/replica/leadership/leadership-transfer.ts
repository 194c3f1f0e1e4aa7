import type { RawNode } from '@quorumlite/raft'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import type { AdminQueue } from '../membership/admin-queue.ts'
import { notLeader } from '../raft/not-leader.ts'
import type { ReadyLoop } from '../raft/ready-loop.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'

export interface LeadershipTransferOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly queue: AdminQueue
  readonly writes: WriteService
  readonly loop: ReadyLoop
  readonly limits: Pick<NodeLimits, 'transferDrainMs'>
}

/** Longer than an election timeout, after which the Raft node gives a transfer up. */
const TRANSFER_TIMEOUT_MS = 3_000

/** Gives the leadership to another voter without failing writes. */
export class LeadershipTransfer {
  readonly #options: LeadershipTransferOptions

  constructor(options: LeadershipTransferOptions) {
    this.#options = options
  }

  /**
   * Transfers the leadership to a voter; 0: to the one with the highest match index. New writes are held back, and writes in
   * flight are waited for, for at most `transferDrainMs`. If the transfer fails, this node continues as the leader.
   */
  transfer(target: number): Promise<void> {
    const { queue, raft, state, writes, loop, limits } = this.#options
    return queue.run(async () => {
      if (!writes.isOpen) throw notLeader(raft, state)
      const nodeId = target === 0 ? this.#mostRecentVoter() : target
      if (nodeId === raft.id) return
      state.members.require(nodeId)
      writes.closeQueues()
      try {
        await queue.waitUntil(() => writes.isDrained, limits.transferDrainMs)
        const outcome = raft.transferLeader(nodeId)
        if (outcome !== 'started') throw notTransferred(nodeId, outcome)
        loop.wake()
        const isDone = await queue.waitUntil(() => raft.role !== 'leader', TRANSFER_TIMEOUT_MS)
        if (!isDone) throw notTransferred(nodeId, 'the target did not take over in time')
      } finally {
        writes.reopenQueues()
      }
    })
  }

  #mostRecentVoter(): number {
    const [best] = votersByProgress(this.#options.raft, this.#options.state)
    if (best !== undefined) return best
    throw new QuorumliteError('UNAVAILABLE', 'there is no other voter that is reachable')
  }
}

/** The other voters that are reachable, the one with the highest match index first. */
export function votersByProgress(raft: RawNode, { confState }: StateMachine): number[] {
  return raft
    .status()
    .peers.filter(
      ({ id, recentlyActive }) => id !== raft.id && recentlyActive && confState.voters.includes(id),
    )
    .toSorted((a, b) => b.match - a.match)
    .map(({ id }) => id)
}

function notTransferred(nodeId: number, why: string): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', `leadership was not transferred to ${nodeId}: ${why}`)
}
