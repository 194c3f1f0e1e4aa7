import { KEPT_RESULT_BYTES_MAX } from '@quorumlite/wire'
import { expect } from 'vitest'
import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/core/node/src/api/resolve-limits.ts'
import { recordedOf, write } from '../../support/raw-client.ts'
import type { LimitCases, Scene } from './limit-case.ts'
import { expectProblem, flood, lowered, usageOf } from './scene-steps.ts'

export const SESSION_LIMITS: LimitCases = {
  sessionsPerClientMax: {
    value: NODE.sessionsPerClientMax,
    async exceed(scene) {
      const raw = await scene.openRaw()
      const body = { kind: 'openSession', value: { ttlMs: 0 } } as const
      await scene.cluster.run(
        Promise.allSettled(Array.from({ length: 900 }, () => raw.send(body).answer)),
      )
      expect(await usageOf(scene, 'sessionsPerClientMax')).toBe(NODE.sessionsPerClientMax)
      await expectProblem(scene, 'sessionsPerClientMax')
      await scene.cluster.run(scene.client.execute('insert into t values (1)'))
      await raw.openSession()
    },
  },
  sessionsMax: {
    ...lowered('sessionsMax', 3),
    async exceed(scene) {
      const raw = await scene.openRaw()
      await raw.openSession()
      const neverWrote = raw.key()
      for (let i = 0; i < 2; i++) {
        await raw.openSession()
        await raw.ask(write(raw.key(), 'select 1'))
      }
      expect(await raw.codeOf(write(neverWrote, 'select 1'))).toBe('SESSION_EXPIRED')
      await expectProblem(scene, 'sessionsMax')
      await expect(scene.cluster.run(scene.client.execute('select 1'))).rejects.toThrow(
        'limit experimental.sessionsMax',
      )
      await raw.openSession()
    },
  },
  resultBytesMax: {
    ...lowered('resultBytesMax', 2 << 20),
    exceed: ({ cluster, client }) => cluster.run(client.execute(returning(2 << 20))),
  },
  keptResultBytesMax: {
    value: KEPT_RESULT_BYTES_MAX,
    async exceed(scene) {
      expect(await writeAndRetry(scene, 1, KEPT_RESULT_BYTES_MAX - 100)).toEqual(['ok'])
      expect(await writeAndRetry(scene, 2, KEPT_RESULT_BYTES_MAX)).toEqual(['keptResultBytesMax'])
    },
  },
  storedResultBytesPerClientMax: {
    value: NODE.storedResultBytesPerClientMax,
    async exceed(scene) {
      const limit = 'storedResultBytesPerClientMax'
      expect(await writeAndRetry(scene, 80, 60_000)).toEqual(['ok', limit])
      expect(await usageOf(scene, limit)).toBeLessThan(NODE[limit])
      await expectProblem(scene, limit)
      expect(await writeAndRetry(scene, 1, 60_000)).toEqual(['ok'])
    },
  },
  storedResultBytesMax: {
    ...lowered('storedResultBytesMax', 1 << 20),
    async exceed(scene) {
      expect(await writeAndRetry(scene, 20, 60_000)).toEqual(['ok', 'storedResultBytesMax'])
      await expectProblem(scene, 'storedResultBytesMax')
      expect(await writeAndRetry(scene, 1, 60_000)).toEqual(['ok'])
    },
  },
  storedResultsMax: {
    ...lowered('storedResultsMax', 20),
    async exceed(scene) {
      const { cluster, client } = scene
      const raw = await scene.openRaw()
      await raw.openSession()
      await flood(scene, raw, 20, () => write(raw.key(), 'select 1'))
      await expectProblem(scene, 'storedResultsMax')
      await cluster.run(Promise.all(Array.from({ length: 10 }, () => client.execute('select 1'))))
      await raw.ask(write(raw.key(), 'select 1'))
    },
  },
}

function returning(bytes: number): string {
  return `insert into t values (1) returning zeroblob(${bytes})`
}

/** A new client sends writes at once, then all again. Returns the different answers to the retries: `ok`, or the name of a limit. */
async function writeAndRetry(
  { cluster, openRaw }: Scene,
  count: number,
  bytes: number,
): Promise<string[]> {
  const raw = await openRaw()
  await raw.openSession()
  const writes = Array.from({ length: count }, () => write(raw.key(), returning(bytes)))
  const sendAll = async (): Promise<string[]> => {
    const answers = await cluster.run(Promise.all(writes.map((body) => raw.send(body).answer)))
    const kinds = answers
      .map(recordedOf)
      .map((it) => (it.kind === 'resultNotKept' ? it.limit : it.kind))
    return [...new Set(kinds)]
  }
  expect(await sendAll()).toEqual(['ok'])
  return sendAll()
}
