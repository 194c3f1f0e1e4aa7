import { checkOptions, rule } from '@quorumlite/wire'

export interface StopOptions {
  /**
   * How long running calls, transactions and streams may take before they are aborted. Default:
   * 5,000 ms.
   */
  readonly drainMs?: number
  /**
   * Set this if the node will not return. It then hands its vote to another member, if one can take
   * it, and is removed from the cluster. Its directory cannot be opened again.
   */
  readonly leave?: boolean
  /**
   * How long leaving the cluster may take. A spare that receives the vote has to catch up within
   * this time. Default: 60,000 ms.
   */
  readonly leaveTimeoutMs?: number
}

export type ResolvedStopOptions = Required<StopOptions>

const STOP_RULE = rule.object<StopOptions>({
  drainMs: rule.number(0),
  leave: rule.boolean,
  leaveTimeoutMs: rule.number(0),
})

/**
 * Checks the options of a stop and adds their defaults.
 *
 * @throws OptionError
 */
export function resolveStopOptions(options: StopOptions = {}): ResolvedStopOptions {
  checkOptions(options, STOP_RULE)
  const { drainMs = 5_000, leave = false, leaveTimeoutMs = 60_000 } = options
  return { drainMs, leave, leaveTimeoutMs }
}
