import {
  MEMBERS_MAX,
  QuorumliteError,
  type NodeStatus,
  type SetPolicyRequest,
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
const SETTING_MAX = 2 ** 32 - 1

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
  const { voters, standbys, replaceAfterMs, ...others } = changes
  const [unknown] = Object.keys(others)
  if (unknown) throw new QuorumliteError('INVALID_ARGUMENT', `a policy has no setting '${unknown}'`)
  const request = { voters, standbys: standbys === 'all' ? MEMBERS_MAX : standbys, replaceAfterMs }
  for (const [name, value = 0] of Object.entries(request)) {
    if (Number.isInteger(value) && value >= 0 && value <= SETTING_MAX) continue
    const message = `${name} must be an integer from 0 to ${SETTING_MAX}, not ${value}`
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  return request
}
