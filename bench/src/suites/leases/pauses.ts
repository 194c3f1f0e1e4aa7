import { setTimeout as pause } from 'node:timers/promises'
import { SteadyWriters } from '../../load/steady-writers.ts'
import type { Result, SuiteOptions } from '../../suite.ts'
import { ReadingCluster, WITHOUT_LEASES } from './reading-cluster.ts'
import { measureRounds, rowOf } from './rounds.ts'

interface Fault {
  readonly name: string
  readonly victim: 'leader' | 'follower'
  readonly signal: 'SIGKILL' | 'SIGSTOP' | 'SIGTERM'
  readonly barMs: number
}

const FAULTS: readonly Fault[] = [
  { name: 'pause: follower frozen', victim: 'follower', signal: 'SIGSTOP', barMs: 350 },
  { name: 'pause: follower killed', victim: 'follower', signal: 'SIGKILL', barMs: 350 },
  { name: 'pause: leader killed', victim: 'leader', signal: 'SIGKILL', barMs: 500 },
  { name: 'pause: rolling restart, follower', victim: 'follower', signal: 'SIGTERM', barMs: 100 },
  { name: 'pause: rolling restart, leader', victim: 'leader', signal: 'SIGTERM', barMs: 100 },
]

/** Writes run for this long before a fault. */
const SETTLE_MS = 300
/** Writes run for this long after a fault, which is longer than any lease. */
const WATCH_MS = 700

/**
 * Measures the longest gap between the acknowledgements of one caller's inserts while a node goes
 * away. There is no warm-up, because the faults restart the nodes anyway.
 */
export async function measurePauses(options: SuiteOptions): Promise<Result[]> {
  const faults = FAULTS.filter(({ name }) => options.selects(name))
  if (faults.length === 0) return []
  await using ours = await ReadingCluster.start()
  await using theirs = await ReadingCluster.start({ readLeases: false })
  const results: Result[] = []
  for (const fault of faults) {
    const rounds = await measureRounds(options, fault.name, [ours, theirs], async (side, round) => {
      await (side === ours ? side.waitForLeases() : side.direct(true))
      return await measurePause(side, fault, round)
    })
    const bar = { of: 'ours', is: 'at most', value: fault.barMs } as const
    results.push(rowOf(`${fault.name} (ms)`, rounds, WITHOUT_LEASES, bar))
  }
  return results
}

async function measurePause(cluster: ReadingCluster, fault: Fault, round: number): Promise<number> {
  const { processes, client } = cluster
  // This connects to all nodes. Otherwise a handshake with the new leader is part of the pause.
  for (const { ready } of processes.nodes) {
    await client.query('SELECT 1', [], { readFrom: ready.nodeId })
  }
  const writers = await SteadyWriters.start(client, 1)
  await pause(SETTLE_MS)
  const leader = await processes.leader(client)
  const victim = fault.victim === 'leader' ? leader : (leader + 1 + (round % 2)) % 3
  const node = processes.nodes[victim]!
  writers.takePauseMs()
  node.signal(fault.signal)
  if (fault.signal !== 'SIGSTOP') await node.exited
  // The return of a node is part of a rolling restart, since it asks for a lease again.
  if (fault.signal === 'SIGTERM') {
    await processes.startNode(victim)
    await cluster.direct(true)
  }
  await pause(WATCH_MS)
  // The last write is awaited, so that a pause is complete even if it is longer than WATCH_MS.
  const pauseMs = await writers.stop()
  if (fault.signal === 'SIGSTOP') node.signal('SIGCONT')
  if (fault.signal === 'SIGKILL') await processes.startNode(victim)
  if (writers.failures.length > 0) throw writers.failures[0]
  await cluster.direct(false)
  return pauseMs
}
