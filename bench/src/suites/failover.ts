import { medianOf } from '@quorumlite/harness/median'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { scaleSize, type Suite } from '../suite.ts'

const ROUNDS = 20

export const failover: Suite = {
  name: 'failover',
  summary: 'time until writes succeed again after the leader is killed',
  async run(options) {
    const { progress, selects } = options
    const rounds = scaleSize(ROUNDS, options)
    if (!selects('failover')) return []
    await using cluster = await ProcessCluster.start()
    await using client = await cluster.connect()
    await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
    const awayMs: number[] = []
    for (let round = 0; round < rounds; round++) {
      await client.execute('INSERT INTO kv(v) VALUES(1)')
      const leader = await cluster.leader(client)
      const began = performance.now()
      await cluster.nodes[leader]!.kill()
      await client.execute('INSERT INTO kv(v) VALUES(1)')
      awayMs.push(performance.now() - began)
      progress(`round ${round + 1}: ${Math.round(awayMs.at(-1)!)} ms`)
      await cluster.startNode(leader)
    }
    const extra = { medianMs: medianOf(awayMs), worstMs: Math.max(...awayMs), rounds }
    return [{ name: 'failover', extra }]
  },
}
