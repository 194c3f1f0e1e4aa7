import type { Clock } from '@quorumlite/runtime'
import { CLIENT_PROTOCOL, type Channel } from '@quorumlite/transport'
import {
  QuorumliteError,
  decodeClientResponse,
  encodeClientRequest,
  failureToError,
  type ClientRequestBody,
  type ClientResponse,
} from '@quorumlite/wire'
import type { PeerNetwork } from './peer-network.ts'

export interface PeerRequester {
  readonly group: number
  readonly network: PeerNetwork
  readonly clock: Clock
}

const ANSWER_TIMEOUT_MS = 5_000

/** Sends one request to another member, as its client. @throws the failure that it answers */
export async function requestPeer(
  { group, network, clock }: PeerRequester,
  nodeId: number,
  body: ClientRequestBody,
): Promise<ClientResponse['body']> {
  const channel = await network.openStream(nodeId, CLIENT_PROTOCOL)
  try {
    channel.send(encodeClientRequest({ id: 1, group, timeoutMs: 0, body }))
    const answer = decodeClientResponse(await receiveFrame(channel, clock)).body
    if (answer.kind === 'failure') throw failureToError(answer.value)
    return answer
  } finally {
    void channel.close()
  }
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
