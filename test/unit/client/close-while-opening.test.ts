import { expect, it } from 'vitest'
import { FakeCluster } from './support/fake-cluster.ts'

it('closing a client while a session is being opened leaves no timer', async () => {
  const cluster = await FakeCluster.start()
  const client = await cluster.connect()
  await cluster.settle(client.execute('insert'))
  // Opens a session for its COMMIT.
  const beginning = client.begin()
  beginning.catch(() => undefined)
  await cluster.settle(client.close())
  await cluster.clock.advance(20_000)
  expect(cluster.clock.timerCount).toBe(0)
})
