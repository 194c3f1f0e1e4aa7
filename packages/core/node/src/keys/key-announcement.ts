import { NODE_KEYS_PROTOCOL, withoutPeer, type Channel } from '@quorumlite/transport'
import { decodeKeyHistory, encodeKeyHistory, type KeyHistory } from '@quorumlite/wire'
import { ANONYMOUS, callPeer, type Caller } from '../formation/peer-call.ts'
import type { PeerNetwork } from '../replica/raft/peer-network.ts'
import { receiveFrame } from '../replica/raft/peer-request.ts'

/**
 * Lets members learn of each other's key rotations. When a dial between two members fails because
 * of an unexpected key, each sends the other the signed history of its own keys. That needs no
 * leader, so it also works for a member that was down while all others rotated their keys.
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
  // A failed exchange is ignored, because the next dial starts another one.
  network.onWrongPeer(({ addresses }) => {
    for (const address of addresses) ask(withoutPeer(address)).catch(() => undefined)
  })
  await caller.transport.handle(NODE_KEYS_PROTOCOL, (channel) => {
    answer(channel).catch(() => undefined)
  })
}
