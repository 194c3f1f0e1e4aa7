// A follower writes a checkpoint while a draft is open. Then either it is cut off until the adoption
// has left the log, so that a snapshot has to complete its pages; or it restarts; or the leader crashes.

import { PAGE_BYTES } from '@quorumlite/wire'
import { disconnect, findLeadership, reconnect, type Scenario, waitFor } from './scenario.ts'

/** Later writes change the first pages of a draft again, which would hide that they are missing. */
const PAGES = 7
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
  const parts = Math.ceil(PAGES / Math.floor(replica.limits.fragmentBytesMax / PAGE_BYTES - 1))
  const hasPart = (): boolean =>
    behind.state.databases.stored().some(({ name, sequence }) => name === '' && sequence >= parts)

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
    if (random.chance(0.3)) {
      await behind.checkpoint()
      if (!isOn() || cluster.machines[follower]!.node?.server.replica !== behind) return
      machines.crash(follower)
      return machines.statuses[follower]!.isRemoved ? undefined : machines.start(follower)
    }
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
