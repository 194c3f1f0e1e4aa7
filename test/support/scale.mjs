// One factor sets the size of every randomized test: its seeds, rounds, faults or bytes.
// This file is JavaScript, because test/adapters and test/http-clients copy it into their projects.

/** The scale at which .ci/nightly runs the tests. The default is 1. */
const NIGHTLY_SCALE = 100

const SCALE = Number(process.env['QL_SCALE'] || 1)
if (!Number.isFinite(SCALE) || SCALE < 1) {
  throw new Error(`QL_SCALE must be a number of at least 1, but is '${process.env['QL_SCALE']}'`)
}

/**
 * Returns a test's size at the current scale. Tests differ too much in cost to share a multiplier,
 * so each states its size at scale 1 and at scale 100. Other scales follow the same line.
 */
export function scaled(size, { nightly }) {
  return Math.ceil(size + ((nightly - size) * (SCALE - 1)) / (NIGHTLY_SCALE - 1))
}

/**
 * Returns the distance between the steps that a test samples, such as its crash points. From scale
 * 100 on, the test takes every step.
 */
export function scaledStride(stride) {
  return Math.max(1, scaled(stride, { nightly: 1 }))
}
