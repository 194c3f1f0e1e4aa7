import {
  MEMBERS_MAX,
  type NodeStatus,
  type SetPolicyRequest,
  checkOptions,
  rule,
} from '@quorumlite/wire'

/** The roles that the leader maintains. The cluster stores it. */
export interface RolePolicy {
  /** 3, 5 or 7. Default: the number of founders, rounded up to 3 or 5; 1 in a cluster of one node. */
  readonly voters: number
  /** Nodes with a fixed role do not count. The remaining nodes are spares. Default: `all`. */
  readonly standbys: number | 'all'
  /** A voter or standby is replaced after this silence. At least two election timeouts; default: ten, which is 10,000. */
  readonly replaceAfterMs: number
}

/** Nodes of the previous release report none. */
const DEFAULT_SETTINGS = { standbys: MEMBERS_MAX, replaceAfterMs: 10_000 }
const UINT32 = rule.integer(0, 2 ** 32 - 1)
const POLICY_RULE = rule.object({ voters: UINT32, standbys: UINT32, replaceAfterMs: UINT32 })

export function policyOf({ voterTarget, roleSettings = DEFAULT_SETTINGS }: NodeStatus): RolePolicy {
  const { standbys, replaceAfterMs } = roleSettings
  return {
    voters: voterTarget,
    standbys: standbys < MEMBERS_MAX ? standbys : 'all',
    replaceAfterMs,
  }
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function toPolicyRequest(changes: Partial<RolePolicy>): SetPolicyRequest {
  const { voters, standbys, replaceAfterMs } = changes
  const request = { voters, standbys: standbys === 'all' ? MEMBERS_MAX : standbys, replaceAfterMs }
  checkOptions({ ...changes, ...request }, POLICY_RULE)
  return request
}
