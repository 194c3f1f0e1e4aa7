// Every random choice of the tests follows from one seed. vitest.config.ts draws it, unless
// QUORUMLITE_SEED is set.

export const SEED = Number(process.env['QUORUMLITE_SEED'])

/** For a test that runs several times. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => SEED + i)
}
