import {
  CLIENT_PROTOCOL,
  initiateHandshake,
  loadToken,
  type Channel,
  type HandshakeSide,
} from '@quorumlite/transport'
import {
  QuorumliteError,
  decodeClientResponse,
  encodeStatement,
  encodeWrite,
  type Statement,
  decodeRecordedResult,
  encodeClientRequest,
  failureToError,
  type ClientRequestBody,
  type ClientResponseBody,
  type RecordedResult,
  type RequestKey,
} from '@quorumlite/wire'
import { address, type InlineCluster } from './inline-cluster.ts'

const NO_IDENTITY: HandshakeSide = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }

export interface Exchange {
  /** All responses to the request. */
  readonly bodies: readonly ClientResponseBody[]
  /** The last response. Rejects if the stream closes before, or with the error from the node. */
  readonly answer: Promise<ClientResponseBody>
}

/**
 * Sends single requests on a client stream, also invalid ones, and returns all responses. It does
 * not retry, and does not follow the leader.
 */
export class RawClient {
  readonly channel: Channel
  readonly #cluster: InlineCluster
  readonly #waiting = new Map<
    number,
    {
      readonly exchange: Exchange
      readonly bodies: ClientResponseBody[]
      readonly resolve: (body: ClientResponseBody) => void
      readonly reject: (cause: Error) => void
    }
  >()
  #nextId = 1
  #session = 0
  #nextNumber = 1
  closed = false

  private constructor(cluster: InlineCluster, channel: Channel) {
    this.#cluster = cluster
    this.channel = channel
    channel.onFrame((frame) => this.#onFrame(new Uint8Array(frame)))
    void channel.closed.then(() => {
      this.closed = true
      const cause = new QuorumliteError('CLOSED', 'the stream was closed')
      for (const { reject } of this.#waiting.values()) reject(cause)
    })
  }

  /** Opens a stream to the node of machine `i`. `name` is the peer id of the client. It proves `token`, or the secret. */
  static async open(
    cluster: InlineCluster,
    i: number,
    name: string,
    side: HandshakeSide = NO_IDENTITY,
    token?: string,
  ): Promise<RawClient> {
    const transport = cluster.network.createTransport(name, { listen: false })
    const connect = async (): Promise<Channel> => {
      const { peerId } = cluster.machines[i]!
      const channel = await transport.open(address(peerId), CLIENT_PROTOCOL)
      await initiateHandshake(channel, {
        localPeer: transport.peerId,
        side,
        credential: token
          ? { role: 'client', token: await loadToken(token) }
          : { role: 'member', key: cluster.key },
        clock: cluster.clock,
        random: { next: () => 0.5, bytes: (n: number) => new Uint8Array(n).fill(n) },
      })
      return channel
    }
    return new RawClient(cluster, await cluster.run(connect()))
  }

  /** Sends a request, with a new id by default. */
  send(body: ClientRequestBody, options: { timeoutMs?: number; id?: number } = {}): Exchange {
    const { timeoutMs = 0, id = this.#nextId++ } = options
    const exchange = this.#await(id)
    this.channel.send(encodeClientRequest({ id, timeoutMs, body }))
    return exchange
  }

  /** The last response to a request that was sent within coalesced writes. */
  expect(id: number): Promise<ClientResponseBody> {
    return this.#await(id).answer
  }

  #await(id: number): Exchange {
    const known = this.#waiting.get(id)
    if (known) return known.exchange
    const bodies: ClientResponseBody[] = []
    let settle!: { resolve: (body: ClientResponseBody) => void; reject: (cause: Error) => void }
    const answer = new Promise<ClientResponseBody>((resolve, reject) => {
      settle = { resolve, reject }
    })
    answer.catch(() => undefined)
    const exchange = { bodies, answer }
    this.#waiting.set(id, { exchange, bodies, ...settle })
    return exchange
  }

  ask(body: ClientRequestBody, options: { timeoutMs?: number } = {}): Promise<ClientResponseBody> {
    return this.#cluster.run(this.send(body, options).answer)
  }

  /** Returns the error code of a failed request, or the kind of its response. */
  async codeOf(body: ClientRequestBody, options: { timeoutMs?: number } = {}): Promise<string> {
    return this.ask(body, options).then(
      ({ kind }) => kind,
      (cause: unknown) => (cause instanceof QuorumliteError ? cause.code : String(cause)),
    )
  }

  async openSession(ttlMs = 60_000): Promise<number> {
    const answer = await this.ask({ kind: 'openSession', value: { ttlMs } })
    if (answer.kind !== 'sessionOpened') throw new Error(`'${answer.kind}' to openSession`)
    this.#session = answer.value.session
    return this.#session
  }

  /** Returns the next sequence number of the session. */
  key(): RequestKey {
    return { session: this.#session, sequenceNumber: this.#nextNumber++, lowWatermark: 0 }
  }

  async begin(database = 'main', readOnly = false, durationMs = 0): Promise<number> {
    const consistency = 'linearizable' as const
    const value = { database, readOnly, consistency, stalenessMaxMs: 0, durationMs }
    const answer = await this.ask({ kind: 'begin', value })
    if (answer.kind !== 'begun') throw new Error(`'${answer.kind}' to begin`)
    return answer.value.transaction
  }

  #onFrame(frame: Uint8Array): void {
    const { id, body } = decodeClientResponse(frame)
    const waiting = this.#waiting.get(id)
    if (!waiting) throw new Error(`an answer to ${id}, which waits for none`)
    waiting.bodies.push(body)
    if (body.kind === 'resultPart' || body.kind === 'commitsChunk') return
    const isChunk =
      body.kind === 'rows' || body.kind === 'exportChunk' || body.kind === 'pagesChunk'
    if (isChunk && !body.value.last) return
    this.#waiting.delete(id)
    if (body.kind === 'failure') waiting.reject(failureToError(body.value))
    else waiting.resolve(body)
  }
}

/** One statement as a write with a sequence number. */
export function write(
  request: RequestKey,
  sql: string | Statement,
  database = 'main',
): ClientRequestBody {
  const statements = [typeof sql === 'string' ? statement(sql) : sql]
  return {
    kind: 'write',
    value: {
      request,
      operation: {
        kind: 'execute',
        value: encodeWrite({ database, statements, foreignKeysOff: false }),
      },
    },
  }
}

export function statement(sql: string): Statement {
  return { sql, parameters: { cells: new Uint8Array([0, 0, 0, 0]), names: [] } }
}

export function query(sql: string, over: object = {}): ClientRequestBody {
  const consistency = 'linearizable' as const
  const value = {
    database: 'main',
    statement: encodeStatement(statement(sql)),
    consistency,
    stalenessMaxMs: 0,
    window: 0,
  }
  return { kind: 'query', value: { ...value, ...over } }
}

/** Decodes the recorded result of a write. */
export function recordedOf(answer: ClientResponseBody): RecordedResult {
  if (answer.kind !== 'writeResult') throw new Error(`'${answer.kind}' instead of a record`)
  return decodeRecordedResult(answer.value.result)
}
