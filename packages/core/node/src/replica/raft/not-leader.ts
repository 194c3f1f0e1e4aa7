import type { RawNode } from '@quorumlite/raft'
import { QuorumliteError } from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'

/**
 * Returns the error for a request that needs the leader: NOT_LEADER with the leader's addresses, or
 * NO_LEADER if no other node is known to lead.
 */
export function notLeader({ id, leader: leaderId }: RawNode, state: StateMachine): QuorumliteError {
  const leader = state.members.get(leaderId)
  if (!leader || leaderId === id) {
    return new QuorumliteError('NO_LEADER', `node ${id} knows of no leader`)
  }
  return new QuorumliteError('NOT_LEADER', `node ${leaderId} is the leader`, {
    details: { leaderId, leaderAddresses: leader.addresses },
  })
}
