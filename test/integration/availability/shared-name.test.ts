import { expect, test } from 'vitest'
import { ListedCluster } from '../../support/listed-cluster.ts'

test('a client connects while any address of a name answers', async () => {
  const cluster = new ListedCluster({ seed: 1, nodes: 5 }, 'shared name')
  const { inline } = cluster
  const { clock, network, machines } = inline
  await cluster.startAll()
  for (const answering of machines) {
    const frozen = machines.filter((machine) => machine !== answering)
    for (const { peerId } of frozen) network.freeze(peerId)
    const startMs = clock.nowMs()
    const client = await cluster.connect()
    // 250 ms for each frozen node.
    expect(clock.nowMs() - startMs).toBeLessThan(1_500)
    for (const { peerId } of frozen) network.thaw(peerId)
    await inline.run(client.execute('create table if not exists t (a)'))
    await inline.run(client.close())
  }
  await inline.close()
})

test('a wrong secret is reported at once through a name', async () => {
  const cluster = new ListedCluster({ seed: 1 }, 'shared name')
  await cluster.startAll()
  cluster.kill(cluster.servers[0]!)
  const { key } = new ListedCluster({ seed: 2, nodes: 0 }).inline
  const connecting = cluster.inline.connect({ addresses: cluster.peers, secret: key })
  await expect(connecting).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
  await cluster.inline.close()
})
