import { expect } from 'vitest'
import type { NodeLimits } from '../../../packages/core/node/src/api/resolve-limits.ts'
import { query, write, type RawClient } from '../../support/raw-client.ts'
import { RawRelayClient } from '../../support/raw-relay-client.ts'
import { COMMITS, PAGES } from './feed-limits.ts'
import type { LimitCases, Scene } from './limit-case.ts'
import { begin, chunk, expectProblem, lowered, tokenOf, usageOf, wait } from './scene-steps.ts'

export const PRINCIPAL_LIMITS: LimitCases = {
  ...ofTwoClients('connectionsPerPrincipalMax', 2, () => Promise.resolve()),
  ...ofTwoClients('sessionsPerPrincipalMax', 2, (raw) => raw.openSession(10_000), 11_000),
  ...ofTwoClients('requestsPerPrincipalMax', 2, (raw, scene) => queueWrite(raw, scene, 0)),
  ...ofTwoClients('requestBytesPerPrincipalMax', 40_000, (raw, scene) =>
    queueWrite(raw, scene, 20_000),
  ),
  ...ofTwoClients('transactionsPerPrincipalMax', 2, (raw, scene) =>
    unlessRefused(scene, raw.send(begin(false)).answer),
  ),
  ...ofTwoClients('openReadsPerPrincipalMax', 2, (raw) => raw.begin('main', true)),
  ...ofTwoClients('commitStreamsPerPrincipalMax', 2, (raw, scene) =>
    unlessRefused(scene, raw.send(COMMITS).answer),
  ),
  ...ofTwoClients('pageStreamsPerPrincipalMax', 2, (raw, scene) =>
    unlessRefused(scene, raw.send(PAGES).answer),
  ),
  ...ofTwoClients('uploadBytesPerPrincipalMax', 1000, (raw) => raw.ask(chunk(1, 1000))),
  ...ofTwoClients('scratchBytesPerPrincipalMax', 2000, (raw) => raw.ask(chunk(1, 1000, 0, 'main'))),
  ...ofTwoClients('unreadBytesPerPrincipalMax', 6_000_000, async (raw, scene) => {
    await raw.ask(query('select 1'))
    raw.channel.pause()
    await unlessRefused(scene, raw.send(query('select zeroblob(5900000)')).answer)
  }),
  relayedStreamsPerPrincipalMax: {
    ...lowered('relayedStreamsPerPrincipalMax', 1),
    async exceed(scene) {
      const { cluster } = scene
      const client = new RawRelayClient(cluster, await tokenOf(scene, 'greedy'))
      const closed = await cluster.run(client.open(1, 0))
      closed.abort(new Error('no longer needed'))
      await expect(cluster.run(client.open(1, 0))).resolves.toBeDefined()
      await cluster.run(client.open(1, 0))
    },
  },
}

/**
 * Two clients of a principal reach the limit, and a third one is refused. Another principal and holders of the secret are not.
 * Nothing is counted any more `releaseMs` after the clients have gone.
 */
function ofTwoClients(
  name: keyof NodeLimits,
  max: number,
  use: (raw: RawClient, scene: Scene) => Promise<unknown>,
  releaseMs = 100,
): LimitCases {
  const exceed = async (scene: Scene): Promise<void> => {
    const [greedy, other] = [await tokenOf(scene, 'greedy'), await tokenOf(scene, 'other')]
    const clients = [await scene.openRaw()]
    // Writes wait behind this transaction.
    await clients[0]!.begin()
    const addClient = async (token?: string): Promise<void> => {
      const raw = await scene.openRaw(token)
      clients.push(raw)
      await use(raw, scene)
    }
    for (const token of [greedy, greedy, other, undefined, undefined, undefined]) {
      expect(await addClient(token).catch(() => 'refused')).toBeUndefined()
    }
    await expectProblem(scene, name)
    try {
      await addClient(greedy)
    } finally {
      for (const { channel } of clients) channel.abort(new Error('the client is gone'))
      await wait(scene, releaseMs)
      expect(await usageOf(scene, name)).toBe(0)
    }
  }
  return { [name]: { ...lowered(name, max), exceed } }
}

async function queueWrite(raw: RawClient, scene: Scene, bytes: number): Promise<void> {
  await raw.openSession()
  await unlessRefused(scene, raw.send(write(raw.key(), `select 1${' '.repeat(bytes)}`)).answer)
}

/** For a request that stays unanswered if it is accepted. */
async function unlessRefused(scene: Scene, answer: Promise<unknown>): Promise<void> {
  await wait(scene, 50)
  await Promise.race([answer, Promise.resolve()])
}
