// Several clients insert the same primary key ("claim a slot"). The first one succeeds, and the error of the others names the holder.
// That holder's write has to be committed in the end.

import type { Violations } from '../../../checkers/history.ts'

export interface Claim {
  readonly slot: number
  /** The write that claimed it. */
  readonly number: number
}

/** A claim that failed because `holder` had the slot. */
export interface Refusal {
  readonly slot: number
  readonly holder: number
}

/** The holder that the error of a refused claim names; undefined for any other error. */
export function readHolder(error: unknown): number | undefined {
  const [, holder] = (error instanceof Error && /held by (\d+)\./.exec(error.message)) || []
  return holder === undefined ? undefined : Number(holder)
}

export function checkClaims(committed: readonly Claim[], refusals: readonly Refusal[]): Violations {
  const holders = new Map(committed.map(({ slot, number }) => [slot, number]))
  return refusals.flatMap(({ slot, holder }) =>
    holders.get(slot) === holder
      ? []
      : [
          `a refusal named write ${holder} as holder of slot ${slot}, but it is ${holders.get(slot) ?? 'free'}`,
        ],
  )
}
