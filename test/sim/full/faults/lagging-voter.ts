// A fragmented commit is incomplete, and the leader needs a voter that lags behind the start of its
// log. The voter needs a snapshot first, and the commit cannot complete without the voter.

import { disconnect, findLeadership, reconnect, type Scenario, waitFor } from './scenario.ts'

/** With a longer log behind the checkpoint, the scenario would need too many writes. */
const TRAILING_MAX = 16
const WRITES_MAX = 100
const WRITE_MS = 20
const BULK_WRITES_MAX = 4
const BULK_WRITE_MS = 100

export const laggingVoter: Scenario = (context) => {
  const { machines, random, load, isOver, onDone } = context
  const { cluster } = machines
  const leadership = findLeadership(machines)
  if (leadership?.voterCount !== 3 || leadership.others.length !== 2) return false
  const { leader, others, isLeading } = leadership
  const { replica } = cluster.node(leader).server
  const { trailingEntries } = replica.limits
  if (trailingEntries > TRAILING_MAX) return false
  const lagging = random.pick(others)
  const peers = cluster.machines.map(({ peerId }) => peerId)
  const isOn = (): boolean => !isOver() && isLeading()

  const trimLog = async (): Promise<void> => {
    const targetIndex = replica.raft.lastIndex + trailingEntries + 1
    const isLongEnough = (): boolean => replica.state.appliedIndex > targetIndex
    for (let i = 0; i < WRITES_MAX && isOn() && !isLongEnough(); i++) {
      load.burst(1)
      await waitFor(context, isLongEnough, WRITE_MS)
    }
    if (isOn()) await replica.checkpoint()
  }

  const interruptCommit = async (): Promise<void> => {
    const isIncomplete = (): boolean => !replica.state.isAtCommitBoundary
    for (let i = 0; i < BULK_WRITES_MAX && isOn() && !isIncomplete(); i++) {
      load.bulk()
      await waitFor(context, isIncomplete, BULK_WRITE_MS)
    }
    if (!isOn() || !isIncomplete()) return
    for (const other of others)
      if (other !== lagging && machines.isRunning(other)) machines.crash(other)
    // Messages still held by the network would make the snapshot unnecessary.
    for (const peer of peers) cluster.network.resetConnections(peer, peers[lagging]!)
    reconnect(machines, peers, [peers[lagging]!])
    onDone()
  }

  disconnect(machines, peers, [peers[lagging]!])
  void trimLog().then(interruptCommit)
  return true
}
