// A leader writes several entries as one record of its journal, and only the first of them reach
// the followers. The next leader replaces the others, so the conflict is inside the record.

import { HANGING_MS } from '../cluster/machines.ts'
import { disconnect, findLeadership, reconnect, type Scenario, waitFor } from './scenario.ts'

const WRITE_MS = 100
const ELECTION_MS = 5_000
const CATCH_UP_MS = 1_000

export const splitRecord: Scenario = (context) => {
  const { machines, load, isOver, onDone } = context
  const { cluster, statuses } = machines
  const leadership = findLeadership(machines)
  if (!leadership || leadership.others.length * 2 <= leadership.voterCount) return false
  const { leader, others, isAlive } = leadership
  const { raft, state } = cluster.node(leader).server.replica
  const followers = others.map((i) => cluster.node(i).server.replica.raft)
  const peers = cluster.machines.map(({ peerId }) => peerId)
  const old = peers[leader]!

  /** Sends a write, and waits until these nodes have its entry. */
  const append = (nodes: typeof followers): Promise<boolean> => {
    const { lastIndex } = raft
    load.burst(1)
    return waitFor(context, () => nodes.every((node) => node.lastIndex > lastIndex), WRITE_MS)
  }

  const run = async (): Promise<void> => {
    // The first entry occupies the disk, so that the following ones are written together.
    statuses[leader]!.slowMs = HANGING_MS
    const isReplicated = (await append(followers)) && (await append(followers))
    if (isReplicated) {
      disconnect(machines, [old], peers)
      await append([raft])
    }
    statuses[leader]!.slowMs = 0
    if (!isReplicated) return
    const { term } = raft
    await waitFor(context, () => followers.some(({ role }) => role === 'leader'), ELECTION_MS)
    if (isOver()) return
    reconnect(machines, [old], peers)
    if (!(await waitFor(context, () => state.appliedTerm > term, CATCH_UP_MS))) return
    // The restarted node reads the record from its disk.
    if (isAlive()) machines.crash(leader)
    onDone()
  }

  void run()
  return true
}
