// A fragmented commit is incomplete, and the leader needs a voter that lags behind the start of its log. The voter needs a snapshot
// first, and the commit cannot complete without the voter.

import { disconnect, findLeadership, POLL_MS, reconnect, type Scenario } from './scenario.ts'

/** How long the voter is disconnected before the leader trims its log. */
const DISCONNECTED_MS = { min: 2_000, max: 5_000 }
const POLLS_MAX = 2_500
const POLLS_PER_WRITE = 100

export const laggingVoter: Scenario = ({ machines, random, load, isOver, onDone }) => {
  const { cluster, clock } = machines
  const leadership = findLeadership(machines)
  if (leadership?.voterCount !== 3 || leadership.others.length !== 2) return false
  const { leader, others, isLeading } = leadership
  const { replica } = cluster.node(leader).server
  const lagging = random.pick(others)
  const peers = cluster.machines.map(({ peerId }) => peerId)
  disconnect(machines, peers, [peers[lagging]!])
  let polls = 0
  const poll = (): void => {
    if (isOver() || ++polls > POLLS_MAX || !isLeading()) return
    if (replica.state.isAtCommitBoundary) {
      if (polls % POLLS_PER_WRITE === 0) load.bulk()
      return void clock.setTimer(POLL_MS, poll)
    }
    for (const other of others)
      if (other !== lagging && machines.isRunning(other)) machines.crash(other)
    // Messages still held by the network would make the snapshot unnecessary.
    for (const peer of peers) cluster.network.resetConnections(peer, peers[lagging]!)
    reconnect(machines, peers, [peers[lagging]!])
    onDone()
  }
  clock.setTimer(random.between(DISCONNECTED_MS.min, DISCONNECTED_MS.max), () => {
    if (isOver() || !isLeading()) return
    void replica.checkpoint().then(poll)
  })
  return true
}
