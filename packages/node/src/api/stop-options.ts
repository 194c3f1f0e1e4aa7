import { invalidOption } from './address-options.ts'

export interface StopOptions {
  /** How long running calls, transactions and streams may take before they are aborted. Default: 5,000 ms. */
  readonly drainMs?: number
  /**
   * The node will not return: it hands its vote over, if another member can take it, and is removed from the cluster. Its
   * directory cannot be opened again.
   */
  readonly leave?: boolean
  /** How long that may take. A spare that takes the vote has to catch up first. Default: 60,000 ms. */
  readonly leaveTimeoutMs?: number
}

export type ResolvedStopOptions = Required<StopOptions>

/** @throws QuorumliteError INVALID_ARGUMENT */
export function resolveStopOptions(options: StopOptions = {}): ResolvedStopOptions {
  const { drainMs = 5_000, leave = false, leaveTimeoutMs = 60_000 } = options
  if (typeof leave !== 'boolean') throw invalidOption('leave', 'must be true or false')
  for (const [name, ms] of Object.entries({ drainMs, leaveTimeoutMs })) {
    if (!(typeof ms === 'number' && ms >= 0)) throw invalidOption(name, 'must be a number from 0')
  }
  return { drainMs, leave, leaveTimeoutMs }
}
