// Checks transfers between accounts: every read of all balances must have the same total, and no balance may be negative.

import type { Violations } from './history.ts'

export interface BankRead {
  readonly at: number
  readonly balances: readonly number[]
}

export function checkBank(reads: readonly BankRead[], total: number): Violations {
  return reads.flatMap(({ at, balances }) => {
    const sum = balances.reduce((a, b) => a + b, 0)
    const text = `at ${at.toFixed(1)} the balances are ${balances.join()}`
    if (sum !== total) return [`${text}, with the total ${sum} instead of ${total}`]
    return balances.some((balance) => balance < 0) ? [`${text}: one is negative`] : []
  })
}
