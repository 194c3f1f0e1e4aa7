// A follower writes a checkpoint while a draft is open. Then either it is cut off until the adoption
// has left the log, so that a snapshot has to complete its pages; or the leader crashes.

import { disconnect, findLeadership, reconnect, type Scenario, waitFor } from './scenario.ts'

const BULK_WRITES_MAX = 6
const BULK_WRITE_MS = 100
const WRITES_MAX = 30
const WRITE_MS = 20

export const openDraft: Scenario = (context) => {
  const { machines, random, load, isOver, onDone } = context
  const { cluster } = machines
  const leadership = findLeadership(machines)
  if (!leadership || leadership.others.length < 2) return false
  const { leader, others, isLeading } = leadership
  const follower = random.pick(others)
  const { replica } = cluster.node(leader).server
  const behind = cluster.node(follower).server.replica
  const peers = cluster.machines.map(({ peerId }) => peerId)
  const isOn = (): boolean => !isOver() && isLeading() && machines.isRunning(follower)
  const hasPart = (): boolean =>
    behind.state.databases.stored().some(({ name, sequence }) => name === '' && sequence > 0)

  const run = async (): Promise<void> => {
    for (let i = 0; i < BULK_WRITES_MAX && isOn() && !hasPart(); i++) {
      load.bulk()
      await waitFor(context, hasPart, BULK_WRITE_MS)
    }
    if (!isOn() || !hasPart()) return
    // A page has the index of the checkpoint that wrote it. The follower's should not be lower.
    void replica.checkpoint()
    const { appliedIndex } = replica.state
    await waitFor(context, () => behind.state.appliedIndex >= appliedIndex, WRITE_MS)
    if (!isOn()) return
    disconnect(machines, peers, [peers[follower]!])
    if (random.chance(0.3)) machines.crash(leader)
    void behind.checkpoint()
    const targetIndex = replica.raft.lastIndex + WRITES_MAX
    for (let i = 0; i < WRITES_MAX && isOn() && replica.state.appliedIndex < targetIndex; i++) {
      load.burst(1)
      await waitFor(context, () => false, WRITE_MS)
    }
    if (isOn()) await replica.checkpoint()
    if (isOver()) return
    // Messages still held by the network would make the snapshot unnecessary.
    for (const peer of peers) cluster.network.resetConnections(peer, peers[follower]!)
    reconnect(machines, peers, [peers[follower]!])
    onDone()
  }

  void run()
  return true
}
