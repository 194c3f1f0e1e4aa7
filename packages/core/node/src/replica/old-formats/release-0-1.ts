// Release 0.1 has no cluster version, and counts as version 0. It differs from 0.2 in three ways: the
// context of a configuration change is a `Member`, there is no target number of voters, and the first
// timeline has a random id.

import type { ConfState } from '@quorumlite/raft'
import { decodeMemberChange, type MemberChange } from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { VersionRules } from '../state-machine/version-rules.ts'
import { RULES as NEXT_RULES } from './release-0-2.ts'

/** The first byte of each message: the tag of a node id, and the tag of a nested `Member`. */
const TAG = { member: 0x08, memberChange: 0x0a }

export const RULES: VersionRules = {
  ...NEXT_RULES,
  decodeMemberChange: decodeContext,
  onConfigured: (members, confState) => void (members.voterTarget = voterTargetOf(confState)),
}

/** Adds what the state of a converted checkpoint lacks. */
export function completeState(state: StateMachine): void {
  state.members.voterTarget = voterTargetOf(state.confState)
  state.timelineId = state.clusterId
}

/**
 * The smallest allowed target that lets all voters keep their votes. It depends only on the
 * configuration, so that nodes agree on it wherever their checkpoints are.
 */
function voterTargetOf({ voters, learners }: ConfState): number {
  if (voters.length + learners.length <= 1) return 1
  return [3, 5].find((target) => voters.length <= target) ?? 7
}

function decodeContext(context: Uint8Array): MemberChange {
  if (context[0] !== TAG.member) return decodeMemberChange(context)
  const header = [TAG.memberChange]
  let { length } = context
  for (; length >= 0x80; length >>>= 7) header.push((length & 0x7f) | 0x80)
  return decodeMemberChange(Buffer.concat([Uint8Array.of(...header, length), context]))
}
