import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, write } from '../../support/raw-client.ts'
import { wait } from './scene-steps.ts'

const TTL_MS = 10_000

test('abandoned sessions that fill the table expire, although no client can write', async () => {
  const cluster = await InlineCluster.start({ seed: 1, node: { limits: { sessionsMax: 1 } } })
  onTestFinished(() => cluster.close())
  const gone = await RawClient.open(cluster, cluster.leader()!, 'gone')
  await gone.openSession(TTL_MS)
  await gone.ask(write(gone.key(), 'create table t(v)'))
  const client = await cluster.connect()
  const insert = (): Promise<unknown> =>
    cluster.run(client.execute('insert into t values (1)', [], { timeoutMs: 3000 }))

  await expect(insert()).rejects.toThrow('limit experimental.sessionsMax')
  await wait({ cluster }, TTL_MS)
  await expect(insert()).resolves.toMatchObject({ changes: 1 })
})
