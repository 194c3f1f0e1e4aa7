import type { ClientRequest, NodeStatus } from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { encodePrincipal } from '../replica/state-machine/access-table.ts'
import type { Login } from './access/login-identity.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { Responder } from './responder.ts'

type Body = Extract<
  ClientRequest['body'],
  {
    kind:
      | 'status'
      | 'join'
      | 'changeRole'
      | 'setPolicy'
      | 'removeNode'
      | 'transferLeadership'
      | 'handOverVotes'
  }
>

/**
 * Answers the requests that report the status of the cluster, or change its members, roles or
 * leader. A joining node is identified by the peer id that its connection has proven.
 */
export function handleAdminRequest(
  replica: Replica,
  quotas: ClientQuotas,
  monitored: (isBrief: boolean) => Partial<NodeStatus>,
  login: Login,
  body: Body,
  responder: Responder,
): void {
  if (body.kind !== 'status') {
    changeCluster(replica, login.peer, body, responder).catch((cause: unknown) =>
      responder.fail(cause),
    )
    return
  }
  const respond = (): void =>
    responder.scheduleSend(() => {
      const isBrief = body.value.withoutDatabases ?? false
      const limits = isBrief ? [] : quotas.usage()
      // With its feed keys, a principal could turn another's cursor into one of its own.
      const caller = !isBrief &&
        login.tokenId && { caller: encodePrincipal({ ...login.principal, feedKeys: new Map() }) }
      const value = { ...replica.status(body.value), ...monitored(isBrief), limits, ...caller }
      return { kind: 'status', value }
    })
  // A status without databases does not refresh the memory figures. It has to be cheap, because
  // many clients ask for it at the same time when the leader is lost.
  if (body.value.withoutDatabases) replica.leadership.waiters.wait(body.value, respond)
  else replica.memory.refresh(respond)
}

async function changeCluster(
  { membership, leadership, messages, state, reads }: Replica,
  remotePeer: string,
  body: Exclude<Body, { kind: 'status' }>,
  responder: Responder,
): Promise<void> {
  switch (body.kind) {
    case 'join': {
      const { nodeId } = await membership.changes.join({ ...body.value, peerId: remotePeer })
      const { clusterId, members } = state
      return responder.send({
        kind: 'joined',
        value: { nodeId, clusterId, members: members.all() },
      })
    }
    case 'changeRole':
      await membership.changes.changeRole(body.value)
      break
    case 'setPolicy':
      await membership.changes.setPolicy(body.value)
      break
    case 'removeNode':
      await membership.changes.remove(body.value)
      break
    case 'transferLeadership':
      await leadership.transfers.transfer(body.value.nodeId)
      break
    case 'handOverVotes':
      // The request may have overtaken the frame in which the node announces its stop.
      if (state.members.get(body.value.nodeId)?.peerId === remotePeer)
        messages.noteStopping(body.value.nodeId)
      await membership.reconciler.handOverVotes()
      break
  }
  responder.send({ kind: 'done', value: { position: reads.positionAt(state.appliedIndex) } })
}
