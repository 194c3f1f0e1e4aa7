import { NODE_KEYS_PROTOCOL, withoutPeer, type Channel } from '@quorumlite/transport'
import { decodeKeyHistory, encodeKeyHistory, type KeyHistory } from '@quorumlite/wire'
import { ANONYMOUS, callPeer, type Caller } from '../formation/peer-call.ts'
import type { PeerNetwork } from '../replica/raft/peer-network.ts'
import { receiveFrame } from '../replica/raft/peer-request.ts'

/**
 * When a dial between two members fails because of an unexpected key, they send each other the
 * signed history of their own keys. That needs no leader, so it works also for a member that was
 * down while all others rotated theirs.
 */
export async function announceKeys(
  caller: Caller,
  network: PeerNetwork,
  own: KeyHistory,
): Promise<void> {
  const history = encodeKeyHistory(own)
  const ask = async (address: string): Promise<void> => {
    const call = { address, protocol: NODE_KEYS_PROTOCOL, side: ANONYMOUS, request: history }
    network.learnKeys(decodeKeyHistory(await callPeer(caller, call)))
  }
  const answer = async (channel: Channel): Promise<void> => {
    await network.admit(channel)
    try {
      network.learnKeys(decodeKeyHistory(await receiveFrame(channel, caller.clock)))
      channel.send(history)
    } finally {
      void channel.close()
    }
  }
  // After a failure, the next dial starts another attempt.
  network.onWrongPeer(({ addresses }) => {
    for (const address of addresses) ask(withoutPeer(address)).catch(() => undefined)
  })
  await caller.transport.handle(NODE_KEYS_PROTOCOL, (channel) => {
    answer(channel).catch(() => undefined)
  })
}
