import type { KnownOutcome } from '@quorumlite/client'

/**
 * Gives an error of an ORM the `outcome` that a WriteError has. The error keeps its identity and its
 * class, by which applications recognize it. A primitive or frozen value stays as it is.
 */
export function withOutcome(error: unknown, outcome: KnownOutcome): unknown {
  if (typeof error === 'object' && error !== null) Reflect.set(error, 'outcome', outcome)
  return error
}

/** Wraps a function that converts the result of a write that has been committed. */
export function afterCommit<Args extends unknown[], T>(
  convert: (...args: Args) => T,
): (...args: Args) => T {
  return (...args) => {
    try {
      return convert(...args)
    } catch (error) {
      throw withOutcome(error, 'executed')
    }
  }
}
