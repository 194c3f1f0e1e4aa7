import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'

test.each([1, 3])(
  'each of %i members is found after it has moved to another address',
  async (size) => {
    await using cluster = await ProcessCluster.start(size)
    // All nodes move one after the other: at the end, none has the address of the first connection.
    for (let i = 0; i < size; i++) {
      const { nodeId, addresses } = cluster.nodes[i]!.ready
      await cluster.nodes[i]!.kill()
      cluster.peers[i] = (await freeAddresses(1))[0]!
      const { ready } = await cluster.startNode(i)
      expect(ready.addresses).not.toEqual(addresses)
      const client = await cluster.connect()
      await until(async () => {
        const { nodes } = await clusterOf(client).status()
        const found = nodes.find(({ member }) => member.nodeId === nodeId)
        return found?.status !== undefined && found.member.addresses[0] === ready.addresses[0]
      }, 'a member at its new address')
    }
    const client = await cluster.connect()
    await client.execute('create table t (a)')
    expect(new Set(await cluster.checksums(client)).size).toBe(1)
  },
)
