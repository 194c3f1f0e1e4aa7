// A scenario is a sequence of several faults that single random faults would rarely produce.

import type { SeededRandom } from '../../random.ts'
import type { Machines } from '../cluster/machines.ts'

/** Operations that a scenario asks the clients for. */
export interface ClientLoad {
  /** `size` increments in quick succession, from the given client or a random one. */
  burst(size: number, client?: number): void
  /** One write that is larger than a log entry. */
  bulk(): void
  /** A stale read from this node, and a transaction. */
  queryNode(node: number): void
}

export interface ScenarioContext {
  readonly machines: Machines
  readonly random: SeededRandom
  readonly load: ClientLoad
  /** Peer ids of the clients in `load`. */
  readonly clients: readonly string[]
  /** Whether the scenario has to end. */
  readonly isOver: () => boolean
  /** Called when the situation that the scenario aims at was reached. */
  readonly onDone: () => void
}

/** Starts the scenario; false if the cluster is not in a state that allows it. */
export type Scenario = (context: ScenarioContext) => boolean

/** Interval at which scenarios check the cluster. */
export const POLL_MS = 2

const POLLS_PER_WAIT = 250
/** Less than a round trip between nodes. */
const POLL_MS_MIN = 0.4

/** Resolves with false if the time or the scenario is over before the condition holds. */
export async function waitFor(
  { machines: { clock }, isOver }: ScenarioContext,
  condition: () => boolean,
  limitMs: number,
): Promise<boolean> {
  const pollMs = Math.max(POLL_MS_MIN, limitMs / POLLS_PER_WAIT)
  for (let leftMs = limitMs; leftMs > 0 && !isOver(); leftMs -= pollMs) {
    if (condition()) return true
    await new Promise<void>((resolve) => void clock.setTimer(pollMs, resolve))
  }
  return false
}

/** Blocks all traffic between the peers of `left` and those of `right`. */
export function disconnect(
  machines: Machines,
  left: readonly string[],
  right: readonly string[],
): void {
  const { network } = machines.cluster
  for (const a of left) {
    for (const b of right) {
      if (a === b) continue
      network.partition(a, b)
      network.partition(b, a)
    }
  }
}

export function reconnect(
  machines: Machines,
  left: readonly string[],
  right: readonly string[],
): void {
  const { network } = machines.cluster
  for (const a of left) {
    for (const b of right) {
      network.heal(a, b)
      network.heal(b, a)
    }
  }
}

/** The current leader, by machine number, and the other voters that run. */
export interface Leadership {
  readonly leader: number
  readonly others: readonly number[]
  readonly voterCount: number
  /** Whether the same process still leads. */
  readonly isLeading: () => boolean
  /** Whether the same process still runs. */
  readonly isAlive: () => boolean
}

export function findLeadership(machines: Machines): Leadership | undefined {
  const { cluster } = machines
  const leader = cluster.leader()
  if (leader === undefined) return undefined
  const { replica } = cluster.node(leader).server
  const { voters } = replica.state.confState
  const isVoter = (i: number): boolean => voters.includes(cluster.node(i).info.nodeId)
  if (!isVoter(leader)) return undefined
  const isAlive = (): boolean => cluster.machines[leader]!.node?.server.replica === replica
  return {
    leader,
    others: cluster.running().filter((i) => i !== leader && isVoter(i)),
    voterCount: voters.length,
    isAlive,
    isLeading: () => isAlive() && replica.raft.role === 'leader',
  }
}
