import { systemClock, systemRandom } from '@quorumlite/runtime'
import {
  CLIENT_PROTOCOL,
  initiateHandshake,
  loadSecret,
  loadToken,
  openLibp2pTransport,
  type Channel,
} from '@quorumlite/transport'
import {
  QuorumliteError,
  decodeClientResponse,
  encodeClientRequest,
  errorToFailure,
  failureToError,
  type ClientRequestBody,
  type ClientResponseBody,
} from '@quorumlite/wire'

const TIMEOUT_MS = 3_600_000

/** Sends requests to one node, without the limits and retries of the driver. */
export class RawClient {
  readonly channel: Channel
  readonly #waiting = new Map<number, (body: ClientResponseBody) => void>()
  #nextId = 1
  #closed: QuorumliteError | undefined

  private constructor(channel: Channel) {
    this.channel = channel
    channel.onFrame((frame) => {
      const { id, body } = decodeClientResponse(frame)
      if (body.kind === 'resultPart') return
      this.#waiting.get(id)?.(body)
      this.#waiting.delete(id)
    })
    void channel.closed.then(() => {
      this.#closed = new QuorumliteError('CLOSED', 'the stream was closed')
      const value = errorToFailure(this.#closed)
      for (const respond of this.#waiting.values()) respond({ kind: 'failure', value })
    })
  }

  /** Proves `token`, or else the secret. */
  static async open(address: string, secretFile: string, token?: string): Promise<RawClient> {
    const transport = await openLibp2pTransport()
    const channel = await transport.open(address, CLIENT_PROTOCOL)
    await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential: token
        ? { role: 'client', token: await loadToken(token) }
        : { role: 'member', key: await loadSecret({ file: secretFile }) },
      clock: systemClock,
      random: systemRandom,
    })
    return new RawClient(channel)
  }

  /** Resolves with the first response. @throws QuorumliteError from the node, or CLOSED */
  async request(body: ClientRequestBody): Promise<ClientResponseBody> {
    if (this.#closed) throw this.#closed
    const id = this.#nextId++
    this.channel.send(encodeClientRequest({ id, timeoutMs: TIMEOUT_MS, body }))
    const response = await new Promise<ClientResponseBody>((resolve) =>
      this.#waiting.set(id, resolve),
    )
    if (response.kind === 'failure') throw failureToError(response.value)
    return response
  }

  async openSession(): Promise<number> {
    const response = await this.request({ kind: 'openSession', value: { ttlMs: 24 * 3_600_000 } })
    if (response.kind !== 'sessionOpened') throw new Error(`'${response.kind}' to openSession`)
    return response.value.session
  }
}
