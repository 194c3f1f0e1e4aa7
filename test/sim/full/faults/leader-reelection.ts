// A leader loses its quorum with many writes in flight, steps down, and is the only node that can be elected again. Speculative
// commits of its first term must not become part of the second one.

import { disconnect, findLeadership, POLL_MS, reconnect, type Scenario } from './scenario.ts'

const POLLS_MAX = 3_000
const POLLS_PER_QUERY = 50
const BURST = 6
/** For so long only a bare majority is connected. */
const MAJORITY_ONLY_MS = 2_500

export const reelectLeader: Scenario = ({ machines, random, load, isOver, onDone }) => {
  const { cluster, clock } = machines
  const leadership = findLeadership(machines)
  if (!leadership || leadership.voterCount < 3) return false
  const { leader, others, voterCount, isLeading, isAlive } = leadership
  const followersNeeded = Math.floor(voterCount / 2)
  if (others.length < followersNeeded) return false
  const node = cluster.node(leader)
  const peers = cluster.machines.map(({ peerId }) => peerId)
  disconnect(machines, peers, peers)
  for (let i = random.below(3); i >= 0; i--) load.bulk()
  load.burst(random.below(BURST))
  let polls = 0
  const poll = (): void => {
    if (isOver() || ++polls > POLLS_MAX || !isAlive()) return
    if (isLeading()) {
      if (polls % POLLS_PER_QUERY === 0) load.queryNode(node.info.nodeId)
      return void clock.setTimer(POLL_MS, poll)
    }
    const majority = [leader, ...others.slice(0, followersNeeded)].map((i) => peers[i]!)
    reconnect(machines, majority, majority)
    onDone()
    clock.setTimer(MAJORITY_ONLY_MS, () => isOver() || reconnect(machines, peers, peers))
  }
  poll()
  return true
}
