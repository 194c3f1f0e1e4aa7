import {
  CLIENT_PROTOCOL,
  initiateHandshake,
  type HandshakeSide,
  type Channel,
  type Transport,
} from '@quorumlite/transport'
import type { Clock, Random } from '@quorumlite/runtime'
import {
  QuorumliteError,
  decodeClientResponse,
  encodeClientRequest,
  failureToError,
  type ClientRequestBody,
  type ClientResponseBody,
} from '@quorumlite/wire'
import { FIRST_GROUP } from '../replica/replica.ts'

export interface LeaderCaller {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  readonly key: Uint8Array
  /** A node that has not joined yet has an empty cluster id and node id 0. */
  readonly side: HandshakeSide
}

/**
 * Sends one request to the leader, as a client. Tries the addresses in turn, and those of the leader when an answer names them. An
 * address that is wrong or does not answer is skipped. When all have failed, begins again until the timeout is over.
 *
 * @throws QuorumliteError the answer, if a member rejects the request for good; otherwise why each address has failed
 */
export async function callLeader(
  caller: LeaderCaller,
  addresses: readonly string[],
  body: ClientRequestBody,
  timeoutMs: number,
): Promise<ClientResponseBody> {
  const { clock } = caller
  const deadlineMs = clock.nowMs() + timeoutMs
  for (;;) {
    const failures = new Map<string, QuorumliteError>()
    const queue = [...addresses]
    for (let address = queue.shift(); address !== undefined; address = queue.shift()) {
      if (failures.has(address)) continue
      const answer = await call(caller, address, body).catch((cause) => toError(cause, address))
      if (answer instanceof QuorumliteError) {
        failures.set(address, answer)
        continue
      }
      if (answer.kind !== 'failure') return answer
      const rejection = failureToError(answer.value)
      if (!rejection.retryable) throw rejection
      failures.set(address, rejection)
      queue.unshift(...(rejection.details.leaderAddresses ?? []))
    }
    const isFinal = [...failures.values()].every(({ retryable }) => !retryable)
    if (isFinal || clock.nowMs() + RETRY_MS >= deadlineMs) throw noneAccepted(failures)
    await pause(clock, RETRY_MS)
  }
}

const RETRY_MS = 250
const CALL_TIMEOUT_MS = 5_000

async function call(
  caller: LeaderCaller,
  address: string,
  body: ClientRequestBody,
): Promise<ClientResponseBody> {
  const { transport, clock, random, key, side } = caller
  const anyPeer = !address.includes('/p2p/')
  const channel = await transport.open(address, CLIENT_PROTOCOL, { anyPeer })
  try {
    await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side,
      credential: { role: 'member', key },
      clock,
      random,
    })
    const timeoutMs = CALL_TIMEOUT_MS
    channel.send(encodeClientRequest({ id: 1, group: FIRST_GROUP, timeoutMs, body }))
    return await receiveAnswer(channel, clock)
  } finally {
    void channel.close()
  }
}

function receiveAnswer(channel: Channel, clock: Clock): Promise<ClientResponseBody> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(CALL_TIMEOUT_MS, () =>
      reject(new QuorumliteError('TIMEOUT', 'no answer in time')),
    )
    channel.onFrame((frame) => {
      timer.cancel()
      try {
        resolve(decodeClientResponse(new Uint8Array(frame)).body)
      } catch (cause) {
        reject(cause as Error)
      }
    })
    void channel.closed.then((cause) => {
      timer.cancel()
      reject(new QuorumliteError('UNAVAILABLE', 'the stream closed before an answer', { cause }))
    })
  })
}

function toError(cause: unknown, address: string): QuorumliteError {
  // A node that closes the stream during the handshake is stopping, and may come back.
  if (cause instanceof QuorumliteError && cause.code !== 'CLOSED') return cause
  return new QuorumliteError('UNAVAILABLE', `calling ${address} failed`, { cause })
}

function noneAccepted(failures: ReadonlyMap<string, QuorumliteError>): QuorumliteError {
  const errors = [...failures.values()]
  // If the timeout is over, an error that may pass is the reason for it.
  const main = errors.find(({ retryable }) => retryable) ?? errors[0]
  if (!main) return new QuorumliteError('UNAVAILABLE', 'no address of another member is known')
  if (errors.length === 1) return main
  const reasons = [...failures].map(([address, { message }]) => `${address}: ${message}`)
  const message = `none of the members' addresses can be used: ${reasons.join('; ')}`
  return new QuorumliteError(main.code, message, { cause: main, hint: main.hint })
}

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(ms, resolve)
  })
}
