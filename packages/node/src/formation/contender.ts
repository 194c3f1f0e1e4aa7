import { CLIENT_PROTOCOL } from '@quorumlite/transport'
import { decodeClientResponse, encodeClientRequest, type NodeDescription } from '@quorumlite/wire'
import { FIRST_GROUP } from '../replica/replica.ts'
import { ANONYMOUS, callPeer, type Caller } from './peer-call.ts'
import type { Contender } from './timeline-rules.ts'

/**
 * Adds the state to the description of a member. A node of protocol version 3 sends none, and is
 * asked for its status. Without an answer, its log counts as longer than any other.
 */
export async function toContender(
  caller: Caller,
  address: string,
  node: NodeDescription,
): Promise<Contender> {
  if (node.state) return { ...node, state: node.state }
  const body = { kind: 'status', value: { withoutDatabases: true } } as const
  const request = encodeClientRequest({ id: 1, group: FIRST_GROUP, timeoutMs: 0, body })
  const side = { ...ANONYMOUS, timeline: node.timeline }
  const answer = await callPeer(caller, { address, protocol: CLIENT_PROTOCOL, side, request })
    .then((frame) => decodeClientResponse(frame).body)
    .catch(() => undefined)
  if (answer?.kind !== 'status')
    return { ...node, state: { stage: 'starting', hasLeader: false, term: Infinity, index: 0 } }
  // No entry has a later term than its node.
  const { leaderId, term, lastIndex: index } = answer.value
  return { ...node, state: { stage: 'shared', hasLeader: leaderId !== 0, term, index } }
}
