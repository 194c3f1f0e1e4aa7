import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '../cluster/process-cluster.ts'
import { SteadyWriters } from '../load/steady-writers.ts'
import { inTurns, type Result, type Suite } from '../suite.ts'

const CALLERS = 64
const POLL_MS = 100
const TIMEOUT_MS = 120_000

export const replace: Suite = {
  name: 'replace',
  summary: 'time from the death of the leader until a standby or spare has its vote, under writes',
  run: (options) =>
    inTurns(options, [
      { label: 'replace by standby', once: () => measure('replace by standby', 'all') },
      { label: 'replace by spare', once: () => measure('replace by spare', 0) },
    ]),
}

async function measure(name: string, standbys: number | 'all'): Promise<Result> {
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  const admin = clusterOf(client)
  await admin.setPolicy({ standbys })
  await cluster.startNode(3)
  const writers = await SteadyWriters.start(client, CALLERS)
  const leader = await cluster.leader(client)
  const beganMs = performance.now()
  await cluster.nodes[leader]!.kill()
  while ((await admin.status()).tolerates.nodes < 1) {
    if (performance.now() - beganMs > TIMEOUT_MS) throw new Error('the voter was not replaced')
    await pause(POLL_MS)
  }
  const replacedMs = performance.now() - beganMs
  await writers.stop()
  return {
    name,
    callers: CALLERS,
    extra: { replacedMs, failedCalls: writers.failures.length },
    reference: 'bar 30,000 ms',
  }
}
