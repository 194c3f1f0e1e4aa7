// The options and faults that a random run chooses from.

import { RaftError } from '@quorumlite/raft'
import type { SeededRandom } from '../../../sim/random.ts'
import type { NodeOptions } from '../../../sim/core/simulated-node.ts'

const OPTION_CHOICES = {
  maxBytesPerMessage: [0, 60, 200, 1 << 20],
  maxInflightMessages: [1, 3, 256],
  maxCommittedBytesPerReady: [0, 100, 1 << 20],
  maxAppendsInFlight: [1, 1, 2, Number.MAX_SAFE_INTEGER],
  maxUncommittedBytes: [20, 1 << 20],
} as const

/** A fault that is listed several times is chosen more often. */
export const DISTURBANCES = [
  'campaign',
  'transfer',
  'forget',
  'crash',
  'compact',
  'compact',
  'compact',
  'partition',
  'no snapshot',
  'membership',
  'membership',
  'membership',
  'membership',
  'membership',
  'membership',
] as const

/** Options of one node. Nodes of one cluster may differ in them. */
export function drawOptions(random: SeededRandom): NodeOptions {
  return {
    random: random.next,
    electionTicks: 5,
    heartbeatTicks: 1,
    preVote: random.chance(0.7),
    checkQuorum: random.chance(0.7),
    maxBytesPerMessage: random.pick(OPTION_CHOICES.maxBytesPerMessage),
    maxInflightMessages: random.pick(OPTION_CHOICES.maxInflightMessages),
    maxCommittedBytesPerReady: random.pick(OPTION_CHOICES.maxCommittedBytesPerReady),
    maxAppendsInFlight: random.pick(OPTION_CHOICES.maxAppendsInFlight),
    maxUncommittedBytes: random.pick(OPTION_CHOICES.maxUncommittedBytes),
    deferCommits: random.chance(0.5),
  }
}

/** Returns false if the action throws a RaftError. Other errors are thrown. */
export function attempt(act: () => unknown): boolean {
  try {
    act()
    return true
  } catch (error) {
    if (error instanceof RaftError) {
      return false
    }
    throw error
  }
}
