import type { Client } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

/** A cluster in which one node is cut off from the others, and a client that has read from that node. */
async function cutOff(
  role: 'leader' | 'follower',
): Promise<{ cluster: InlineCluster; client: Client; nodeId: number }> {
  const cluster = await InlineCluster.start({ seed: 1 })
  const leader = await cluster.awaitLeader()
  const i = role === 'leader' ? leader : [0, 1, 2].find((each) => each !== leader)!
  const { nodeId } = cluster.node(i).info
  // Which node a new client reads from is random.
  let client = await cluster.connect()
  while ((await cluster.run(client.query('select 1'))).nodeId !== nodeId) {
    await cluster.run(client.close())
    client = await cluster.connect()
  }
  const { peerId } = cluster.machines[i]!
  for (const other of cluster.machines) {
    if (other.peerId === peerId) continue
    cluster.network.partition(other.peerId, peerId)
    cluster.network.partition(peerId, other.peerId)
  }
  return { cluster, client, nodeId }
}

test.each(['leader', 'follower'] as const)(
  'linearizable reads move to another node when the %s that answers them is cut off from its peers',
  async (role) => {
    const { cluster, client, nodeId } = await cutOff(role)
    const writer = await cluster.connect()
    await cluster.run(writer.execute('create table t (a)'))
    const startMs = cluster.clock.nowMs()
    for (let n = 0; n < 5; n++) {
      const rows = await cluster.run(client.query('select count(*) from t'))
      expect(rows.nodeId).not.toBe(nodeId)
    }
    // Only the first read waits for the node that is cut off.
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(4000)
    await cluster.close()
  },
)

test('other calls that need recent data do not wait for a node that is cut off either', async () => {
  const { cluster, client, nodeId } = await cutOff('follower')
  const writer = await cluster.connect()
  const { position } = await cluster.run(writer.execute('create table t (a)'))
  const expectQuick = async <T>(call: Promise<T>): Promise<T> => {
    const startMs = cluster.clock.nowMs()
    const result = await cluster.run(call)
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(2500)
    return result
  }
  await expectQuick(client.waitFor(position))
  const atNode = { readFrom: nodeId, timeoutMs: 5000 }
  for (const options of [atNode, { ...atNode, consistency: 'session' as const, position }]) {
    const read = cluster.run(client.query('select * from t', [], options))
    const error = await read.catch((cause: unknown) => cause)
    expect(error).toBeInstanceOf(QuorumliteError)
    expect((error as QuorumliteError).message).toMatch(
      /could not reach a leader with a quorum(?! within)/,
    )
  }
  const stale = { readFrom: nodeId, consistency: 'stale' as const }
  await expectQuick(client.query('select 1', [], stale))
  const tx = await expectQuick(client.begin({ readOnly: true }))
  await expectQuick(tx.query('select * from t'))
  await cluster.run(tx.rollback())
  await cluster.close()
})
