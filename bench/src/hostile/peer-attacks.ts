// Many connections, and numbers that no correct peer sends.

import { type Attack, concurrently, type Target } from '@quorumlite/harness/hostile/attack'
import { RawClient } from '@quorumlite/harness/hostile/raw-client'
import { CAMPAIGN_TRANSFER, createMessage, MessageType } from '@quorumlite/raft'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import {
  CLIENT_PROTOCOL,
  initiateHandshake,
  loadSecret,
  openLibp2pTransport,
  RAFT_PROTOCOL,
} from '@quorumlite/transport'
import { encodeRaftFrame } from '@quorumlite/wire'

const PEERS = 1200
const DIALS = 8
const UNKNOWN_NODE = 77

/** The connections of each attack drop at once when its process exits. */
export const PEER_ATTACKS: readonly Attack[] = [
  { name: 'huge term', run: requestVote },
  {
    name: 'idle unauthenticated peers',
    run: (target) =>
      connectPeers(target, async (address) =>
        (await openLibp2pTransport()).open(address, CLIENT_PROTOCOL),
      ),
  },
  {
    name: 'clients drop at once',
    run: (target) => connectPeers(target, (address) => RawClient.open(address, target.secretFile)),
  },
]

async function connectPeers(
  target: Target,
  connect: (address: string) => Promise<unknown>,
): Promise<void> {
  const address = await target.leaderAddress()
  await concurrently(DIALS, async () => {
    for (let i = 0; i < PEERS / DIALS; i++) await target.count(connect(address))
  })
}

async function requestVote(target: Target): Promise<void> {
  await using client = await target.connect()
  const { clusterId } = await client.status(await client.waitForLeader())
  const transport = await openLibp2pTransport()
  const channel = await transport.open(await target.leaderAddress(), RAFT_PROTOCOL)
  const { remote } = await initiateHandshake(channel, {
    localPeer: transport.peerId,
    side: { clusterId, nodeId: UNKNOWN_NODE, storageId: 'unknown' },
    credential: { role: 'member', key: await loadSecret({ file: target.secretFile }) },
    clock: systemClock,
    random: systemRandom,
  })
  const messages = [2 ** 32, Number.MAX_SAFE_INTEGER].map((term) => ({
    ...createMessage(MessageType.vote, UNKNOWN_NODE, remote.nodeId, term),
    context: CAMPAIGN_TRANSFER,
  }))
  channel.send(encodeRaftFrame({ messages }))
}
