// The disk or the SQL worker of one voter hangs while all else is well.

import { clusterOf } from '@quorumlite/cluster'
import type { Coverage } from '../../coverage.ts'
import type { SeededRandom } from '../../random.ts'
import type { Machines } from '../cluster/machines.ts'
import { findLeadership } from './scenario.ts'

/** Five election timeouts on the slowest clock, and time for the first write that hangs. */
const STALLED_WITHIN_MS = 8_000
const READY_WITHIN_MS = 60_000

/** Throws unless calls of a default client succeed, the node is reported, and it is ready again afterwards. All machines have to run. */
export async function checkStalledNode(
  machines: Machines,
  random: SeededRandom,
  coverage: Coverage,
): Promise<void> {
  const { cluster } = machines
  const commit = Math.max(...machines.replicaStates().map(({ index }) => index))
  // A node that was cut off is ready while it still waits for a snapshot.
  const isReady = (i: number): boolean =>
    cluster.machines[i]!.health?.ready === true && machines.replicaState(i).index >= commit
  await cluster.until(() => machines.present.every(isReady), 'ready cluster', READY_WITHIN_MS)
  const leadership = findLeadership(machines)
  if (!leadership || leadership.voterCount < 3) return
  const { leader, others, voterCount } = leadership
  const present = others.filter((i) => machines.present.includes(i))
  if (present.length + 1 < voterCount) return
  const i = random.pick([leader, random.pick(present)])
  const { nodeId } = cluster.node(i).info
  const client = await cluster.connect()
  machines.hang(i, random.pick(['hung disk', 'hung worker'] as const))
  const calls = Promise.all([
    client.execute('create table if not exists during_stall (a)'),
    client.query('select 1'),
  ])
  const isStalled = (): boolean => /stalled/.test(cluster.machines[i]!.health?.reason ?? '')
  await cluster.until(isStalled, `stall of machine ${i}`, STALLED_WITHIN_MS)
  await cluster.run(calls)
  const { problems } = await cluster.run(clusterOf(client).status())
  if (!problems.some((problem) => problem.startsWith(`node ${nodeId} is stalled`)))
    throw new Error(`the stall of machine ${i} is not among the problems: ${problems.join('; ')}`)
  coverage.count('stalled node seen')
  machines.endHang(i)
  await cluster.until(() => isReady(i), `end of the stall of machine ${i}`, READY_WITHIN_MS)
  await cluster.run(client.close())
}
