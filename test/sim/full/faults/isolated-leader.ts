// A leader is isolated while it appends many writes, and the others elect a new one. When the old leader is connected again, one of
// two things happens: its log conflicts with the new one in the middle of a record, or the new log already begins after the conflict
// and the old leader has entries of an older term beyond the snapshot that it receives.

import { disconnect, findLeadership, POLL_MS, reconnect, type Scenario } from './scenario.ts'

const POLLS_MAX = 5_000
const POLLS_PER_QUERY = 50
/** More entries than the new leader appends meanwhile, if it keeps at most `TRAILING_MAX` entries before its checkpoint. */
const BURST = 30
const TRAILING_MAX = 16
/** Delays of the old leader's disk: entries that are appended during one write share a record. */
const DISK_DELAYS_MS = [0, 20, 60]
const ISOLATE_WITHIN_MS = 8
const CLIENTS_STAY_MS = 1_000
const CRASH_MS = { min: 1, max: 300 }

export const isolateLeader: Scenario = ({ machines, random, load, clients, isOver, onDone }) => {
  const { cluster, clock, statuses } = machines
  const leadership = findLeadership(machines)
  if (!leadership || leadership.voterCount < 3) return false
  const { leader, others, voterCount, isLeading, isAlive } = leadership
  if (others.length * 2 <= voterCount) return false
  const { info, server } = cluster.node(leader)
  const { replica } = server
  const peers = cluster.machines.map(({ peerId }) => peerId)
  const old = peers[leader]!
  const rest = peers.filter((peer) => peer !== old)
  // One client stays connected to the majority, so that the new log gets a few entries.
  const majorityClient = random.below(clients.length)
  const isolatedClients = clients.filter((_, i) => i !== majorityClient)
  const { trailingEntries } = replica.limits
  const needsSnapshot = trailingEntries <= TRAILING_MAX && random.chance(0.6)
  statuses[leader]!.slowMs = random.pick(DISK_DELAYS_MS)
  load.burst(BURST, (majorityClient + 1) % clients.length)
  /** The index that the new leader has to apply before the old one is connected again. */
  let targetIndex = Infinity
  const end = (): void => {
    // Messages still held by the network would bring the old leader up to date.
    if (needsSnapshot) for (const peer of rest) cluster.network.resetConnections(old, peer)
    if (!isOver()) reconnect(machines, [old], rest)
    // With the writes of all clients, the new log would soon be longer than the old one.
    clock.setTimer(
      needsSnapshot ? CLIENTS_STAY_MS : 0,
      () => isOver() || reconnect(machines, isolatedClients, rest),
    )
    statuses[leader]!.slowMs = 0
  }
  let polls = 0
  const poll = (): void => {
    if (isOver() || ++polls > POLLS_MAX || !isAlive()) return end()
    if (isLeading() && polls % POLLS_PER_QUERY === 0) load.queryNode(info.nodeId)
    const newLeader = cluster
      .running()
      .find((i) => i !== leader && cluster.node(i).server.replica.writes.isOpen)
    const next = newLeader === undefined ? undefined : cluster.node(newLeader).server.replica
    if (next && targetIndex === Infinity)
      targetIndex = next.state.appliedIndex + (needsSnapshot ? trailingEntries + 1 : 0)
    if (!next || next.state.appliedIndex < targetIndex) return void clock.setTimer(POLL_MS, poll)
    void (needsSnapshot ? next.checkpoint() : Promise.resolve()).then(() => {
      if (isOver() || !isAlive()) return end()
      end()
      onDone()
      if (needsSnapshot) return
      clock.setTimer(random.scale(CRASH_MS.min, CRASH_MS.max), () => {
        if (!isOver() && isAlive()) machines.crash(leader, 'suffix')
      })
    })
  }
  // A conflict in the middle of a record needs a few replicated entries, a snapshot as few as possible.
  clock.setTimer(random.next() * (needsSnapshot ? 1 : ISOLATE_WITHIN_MS), () => {
    if (isOver() || !isAlive()) return end()
    disconnect(machines, [old, ...isolatedClients], rest)
    poll()
  })
  return true
}
