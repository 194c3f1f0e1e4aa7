import { freeAddresses } from 'quorumlite'
import { ProcessCluster } from '../cluster/process-cluster.ts'
import type { Suite } from '../suite.ts'

const ROUNDS = 20

export const move: Suite = {
  name: 'move',
  summary: 'time from the start of all nodes, at permuted or new addresses, until a write succeeds',
  async run({ progress, selects }) {
    if (!selects('move')) return []
    await using cluster = await ProcessCluster.start()
    const awayMs: number[] = []
    for (let round = 0; round < ROUNDS; round++) {
      await Promise.all(cluster.peers.map((_, i) => cluster.nodes[i]!.kill()))
      const host = round % 4 === 1 ? 'localhost' : '127.0.0.1'
      if (round % 2 === 0) cluster.peers.push(cluster.peers.shift()!)
      else cluster.peers = (await freeAddresses(3)).map((each) => each.replace('127.0.0.1', host))
      const began = performance.now()
      await Promise.all(cluster.peers.map((_, i) => cluster.startNode(i)))
      await using client = await cluster.connect()
      await client.execute(`CREATE TABLE t${round}(v)`)
      awayMs.push(performance.now() - began)
      progress(`round ${round + 1}: ${Math.round(awayMs.at(-1)!)} ms`)
    }
    const sorted = awayMs.toSorted((a, b) => a - b)
    const extra = { medianMs: sorted[ROUNDS / 2]!, worstMs: sorted.at(-1)!, rounds: ROUNDS }
    return [{ name: 'move', extra, reference: 'bar 5,000 ms' }]
  },
}
