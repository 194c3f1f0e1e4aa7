import { join } from 'node:path'
import { open } from 'quorumlite'
import { beforeEach, expect, test } from 'vitest'
import { home, isolateEnvironment, startStore } from './aws-stand-ins.ts'

beforeEach(isolateEnvironment)

async function hasRotatedAt(clusterVersionMax: number): Promise<boolean> {
  const { s3, url } = await startStore()
  await using _node = await open({
    dataDir: join(home, String(clusterVersionMax)),
    bootstrap: true,
    limits: { clusterVersionMax },
    archive: { url, credentials: s3.options.credentials, silenceTimeoutMs: 1_000 },
  })
  const countFixed = (): number => s3.created.filter((key) => key.startsWith('nodes/node-')).length
  const hasRotated = (): boolean => s3.keys(/^nodes\/beats\/node-/).length > 0
  await expect.poll(() => hasRotated() || (clusterVersionMax < 7 && countFixed() > 20)).toBe(true)
  return hasRotated()
}

test('a node rotates the keys of its heartbeat only from cluster version 7 on', async () => {
  expect(await Promise.all([hasRotatedAt(6), hasRotatedAt(7)])).toEqual([false, true])
})
