// Every random choice of the tests follows from one seed. vitest.config.ts draws it, unless
// QL_SEED is set.

import { scaledStride } from './scale.mjs'

export const SEED = Number(process.env['QL_SEED'])

/** For a test that runs several times. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => SEED + i)
}

/**
 * The steps from 1 to `count` at which a test crashes a disk. By default it is every fourth one,
 * from a first one that depends on the seed.
 */
export function crashSteps(count: number): number[] {
  const stride = scaledStride(4)
  return Array.from({ length: count }, (_, i) => i + 1).filter((it) => (it + SEED) % stride === 0)
}
