import type { Clock, Random } from '@quorumlite/runtime'
import {
  DialError,
  formatAddress,
  initiateHandshake,
  type Channel,
  type HandshakeSide,
  type Transport,
  type SecretRing,
} from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'

export interface Caller {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** The cluster secret. */
  readonly key: SecretRing
}

export interface PeerCall {
  readonly address: string
  readonly protocol: string
  readonly side: HandshakeSide
  readonly request?: Uint8Array
}

export interface CallFailure {
  readonly address: string
  readonly error: QuorumliteError
}

/** The side of a handshake that nodes of every cluster accept, if they have the same secret. */
export const ANONYMOUS: HandshakeSide = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }

const ANSWER_TIMEOUT_MS = 5_000

/** Opens a stream, proves the cluster secret, and returns the first frame of the other node. */
export async function callPeer(
  { transport, clock, random, key }: Caller,
  { address, protocol, side, request }: PeerCall,
): Promise<Uint8Array> {
  const channel = await transport.open(address, protocol, { anyPeer: true })
  try {
    const credential = { role: 'member', key }
    const localPeer = transport.peerId
    await initiateHandshake(channel, { localPeer, side, credential, clock, random })
    if (request) channel.send(request)
    return await receiveFrame(channel, clock)
  } finally {
    void channel.close()
  }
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

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(ms, resolve)
  })
}

/** @throws QuorumliteError TIMEOUT, UNAVAILABLE */
export function receiveFrame(channel: Channel, clock: Clock): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(ANSWER_TIMEOUT_MS, () =>
      reject(new QuorumliteError('TIMEOUT', 'no answer in time')),
    )
    channel.onFrame((frame) => {
      timer.cancel()
      resolve(new Uint8Array(frame))
    })
    void channel.closed.then((cause) => {
      timer.cancel()
      reject(new QuorumliteError('UNAVAILABLE', 'the stream closed before an answer', { cause }))
    })
  })
}
