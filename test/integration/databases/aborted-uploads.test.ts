import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

// Received parts of an upload use space that all clients share.

test('an aborted import leaves nothing on the disk of the node', async () => {
  const cluster = await InlineCluster.start({ seed: 5 })
  const client = await cluster.connect()
  const { files } = cluster.node(await cluster.awaitLeader()).server.listener.quotas
  const abort = new AbortController()
  async function* stuck(): AsyncIterable<Uint8Array> {
    yield new Uint8Array(3 << 20)
    await new Promise(() => undefined)
  }
  const importing = client.importDatabase('other', stuck(), { signal: abort.signal })
  importing.catch(() => undefined)
  await cluster.until(() => files.writtenBytes === 3 << 20, 'all that there is')
  abort.abort()
  await expect(cluster.run(importing)).rejects.toMatchObject({ code: 'ABORTED' })
  await cluster.clock.advance(1_000)
  expect(files.writtenBytes).toBe(0)
  await cluster.run(client.close())
  await cluster.close()
})
