import type { NodeStorage } from '@quorumlite/storage'
import { loadJoinToken, type KeySource, type SecretRing } from '@quorumlite/transport'
import type { NodeEventListener } from '../api/events.ts'
import type { NodeHealth } from '../api/node.ts'
import type { ResolvedNodeOptions } from '../api/options.ts'
import { rotateNodeKey } from '../keys/key-rotation.ts'
import { redeemJoinToken } from '../keys/redeem-join-token.ts'
import type { Platform } from './platform.ts'

interface StartEvents {
  readonly onEvent?: NodeEventListener
  readonly onHealth?: (health: NodeHealth) => void
  readonly signal?: AbortSignal | undefined
}

/**
 * Prepares the keys of a node before it listens. Rotates its private key if that is due, and loads
 * the cluster secrets, or obtains them with a join token.
 */
export async function prepareKeys(
  options: ResolvedNodeOptions,
  platform: Platform,
  storage: NodeStorage,
  { onEvent = () => undefined, onHealth, signal }: StartEvents,
): Promise<SecretRing> {
  const { keyGeneration, joinToken, peers } = options
  const keyFiles = platform.keyFiles?.(options)
  if (keyFiles) await rotateNodeKey(storage, keyFiles, keyGeneration, onEvent)
  const redeem = async (source: KeySource): Promise<readonly Uint8Array[]> => {
    const { clock, random, resolveAddress: resolve } = platform
    const token = await loadJoinToken(source)
    // Opening the transport makes the node's key durable, before the cluster binds the token to
    // that key.
    await using transport = await platform.openTransport({ ...options, listen: [], advertise: [] })
    const onWaiting = (reason: string): void =>
      onHealth?.({ live: true, ready: false, leader: false, reason })
    return await redeemJoinToken({
      transport,
      clock,
      random,
      token,
      peers,
      resolve,
      signal,
      onWaiting,
    })
  }
  return platform.loadKey(options, joinToken === undefined ? undefined : () => redeem(joinToken))
}
