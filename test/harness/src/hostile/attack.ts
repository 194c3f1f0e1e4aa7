import { connect, type Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { QuorumliteError } from '@quorumlite/wire'
import { RawClient } from './raw-client.ts'

/** What a hostile or careless client does. It runs in a process of its own, whose exit closes its connections. */
export interface Attack {
  readonly name: string
  /** Left out of the mixed run, because it needs a changed build, or other data. */
  readonly isAloneOnly?: boolean
  /** Connections stay open until the time of the measurement is over, also if this resolves earlier. */
  readonly run: (target: Target) => Promise<unknown>
}

export interface TargetSettings {
  /** One for each node. */
  readonly addresses: readonly string[]
  readonly secretFile: string
  readonly seconds: number
}

/** The cluster under attack. Its database `main` has the tables `kv(k, v)`, which is large, and `sink(k, v)` to write to. */
export class Target {
  readonly addresses: readonly string[]
  readonly secretFile: string
  /** How many requests ended with each error code, or with `ok`. */
  readonly outcomes: Record<string, number> = {}
  readonly #endsAtMs: number

  constructor({ addresses, secretFile, seconds }: TargetSettings) {
    this.addresses = addresses
    this.secretFile = secretFile
    this.#endsAtMs = performance.now() + seconds * 1000
  }

  /** Connects the ordinary driver, as a new peer. Without a token it proves the secret. */
  connect(token?: string): Promise<Client> {
    const { addresses, secretFile: file } = this
    return connect({ addresses, ...(token ? { token } : { secret: { file } }), timeoutMs: 60_000 })
  }

  async leaderAddress(): Promise<string> {
    await using client = await this.connect()
    const leaderId = await clusterOf(client).waitForLeader()
    const { nodes } = await clusterOf(client).status()
    return nodes.find(({ member }) => member.nodeId === leaderId)!.member.addresses[0]!
  }

  /** Opens a stream to the leader, as a new peer. Tries again until the time is over: other attacks may delay the handshake. */
  async connectRaw(token?: string): Promise<RawClient> {
    for (;;) {
      try {
        return await RawClient.open(await this.leaderAddress(), this.secretFile, token)
      } catch (error) {
        if (performance.now() >= this.#endsAtMs) throw error
      }
    }
  }

  /** Counts the outcome of a request, and returns it. Rejects only with errors that are not typed. */
  async count(request: Promise<unknown>): Promise<string> {
    const outcome = await request.then(
      () => 'ok',
      (error: unknown) => (error instanceof QuorumliteError ? error.code : Promise.reject(error)),
    )
    this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1
    return outcome
  }

  /** Each of the callers repeats the request until the time is over or its stream is closed. */
  async repeat(callers: number, request: () => Promise<unknown>): Promise<void> {
    await concurrently(callers, async () => {
      while ((await this.count(request())) !== 'CLOSED' && performance.now() < this.#endsAtMs);
    })
  }
}

export function concurrently<T>(count: number, work: (i: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => work(i)))
}
