// Makes a single call to a node by its address. Unlike `requestPeer`, this needs no replica and no
// member table, so it also works before this node is a member.

import type { Clock, Random } from '@quorumlite/runtime'
import {
  acceptHandshake,
  type Channel,
  DialError,
  formatAddress,
  type HandshakeResult,
  initiateHandshake,
  type HandshakeSide,
  type Transport,
  type SecretRing,
  type ScramKeys,
} from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import { receiveFrame } from '../replica/raft/peer-request.ts'

export interface Caller {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** The cluster secret. */
  readonly key: SecretRing
  /** Called with the stream of a peer that fails to prove the cluster secret. */
  readonly onWrongProof?: (channel: Channel) => void
}

/** A node that has a join token, and no secret yet. */
export interface JoiningCaller extends Omit<Caller, 'key'> {
  readonly token: ScramKeys
}

export interface PeerCall {
  readonly address: string
  readonly protocol: string
  readonly side: HandshakeSide
  readonly request?: Uint8Array
  /** Returns an error to refuse the other node before the request is sent. */
  readonly refuse?: (remote: HandshakeSide) => QuorumliteError | undefined
}

export interface CallFailure {
  readonly address: string
  readonly error: QuorumliteError
}

/**
 * How a node presents itself in a handshake without naming a cluster. Nodes of every cluster accept
 * that, if they have the same secret.
 */
export const ANONYMOUS: HandshakeSide = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }

/**
 * Opens a stream, proves the cluster secret or a join token, and returns the first frame of the
 * other node.
 */
export async function callPeer(
  caller: Caller | JoiningCaller,
  { address, protocol, side, request, refuse }: PeerCall,
): Promise<Uint8Array> {
  const { transport, clock, random } = caller
  const channel = await transport.open(address, protocol, { anyPeer: true })
  try {
    const credential =
      'token' in caller
        ? { role: 'joining', token: caller.token }
        : { role: 'member', key: caller.key }
    const localPeer = transport.peerId
    await initiateHandshake(channel, {
      localPeer,
      side,
      credential,
      clock,
      random,
      admit: ({ remote }) => refuse?.(remote),
    })
    if (request) channel.send(request)
    return await receiveFrame(channel, clock)
  } finally {
    void channel.close()
  }
}

/**
 * Performs the other side of the handshake of `callPeer`, for a caller of any cluster that has the
 * same secret. `admit` returns an error to refuse the caller.
 */
export async function acceptCall(
  { transport, clock, random, key, onWrongProof }: Caller,
  channel: Channel,
  admit: (caller: HandshakeResult) => QuorumliteError | undefined = () => undefined,
): Promise<void> {
  const credentials = [{ role: 'member', key }]
  const own = { localPeer: transport.peerId, side: ANONYMOUS, credentials }
  await acceptHandshake(channel, { ...own, clock, random, admit, onWrongProof })
}

export function toCallFailure(address: string, cause: unknown): CallFailure {
  // A node that closes the stream during the handshake is stopping, and may come back.
  if (cause instanceof QuorumliteError && cause.code !== 'CLOSED') return { address, error: cause }
  return {
    address,
    error: new QuorumliteError('UNAVAILABLE', 'the connection was lost', { cause }),
  }
}

export function describeFailures(failures: readonly CallFailure[]): string {
  const describe = ({ address, error }: CallFailure): string =>
    `${formatAddress(address)}: ${error instanceof DialError ? error.summary : error.message}`
  return failures.map(describe).join('; ')
}
