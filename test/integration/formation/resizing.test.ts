// The steps of docs/guides/deployment.md for Kubernetes, where one name stands for all nodes.

import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { ListedCluster, type Server } from '../../support/listed-cluster.ts'

test('behind a shared name, a cluster grows from one node, shrinks and grows again', async () => {
  const cluster = new ListedCluster({ seed: 1 }, 'shared name')
  const { inline } = cluster
  const [first, ...others] = cluster.servers as [Server, ...Server[]]
  let restarts = 0
  const restartFirst = async (size: number): Promise<void> => {
    cluster.kill(first)
    // A new pod has another IP address.
    first.host = `new-host-${restarts++}`
    await cluster.start(first, { size })
    cluster.publishNames()
    await inline.until(() => cluster.healthOf(first)?.ready === true, 'readiness')
  }
  await restartFirst(1)
  const client = await cluster.connect()
  await inline.run(client.execute('create table t (a)'))
  for (let round = 0; round < 2; round++) {
    await restartFirst(3)
    await cluster.startAll()
    await inline.run(client.execute('insert into t values (3)'))
    for (const server of others.toReversed()) {
      await inline.run(clusterOf(client).removeNode(cluster.nodeIdOf(server)!))
      cluster.wipe(server)
    }
    await restartFirst(1)
    await inline.run(client.execute('insert into t values (1)'))
    expect(cluster.voters).toEqual([1])
  }
  expect(await inline.run(client.query('select a from t'))).toHaveLength(4)
  await inline.close()
})
