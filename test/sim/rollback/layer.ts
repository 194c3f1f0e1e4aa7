import { Coverage } from '../coverage.ts'
import { describe } from '../full/cluster/machines.ts'
import type { Layer, SeedResult } from '../layer.ts'
import { Trace } from '../trace.ts'
import { RollbackRun } from './run.ts'

const COUNTERS = [
  'rollback detected',
  'loss reported',
  'protected by a witness',
  'started together',
]

export const rollbackLayer: Layer = {
  name: 'rollback',
  coverage: [{ seeds: 200, counters: COUNTERS }],
  floors: { 'disk restored': 1, healthy: 1 },
  seedLimitMs: 120_000,
  run: (seed, write) => runSeed(seed, true, new Trace(write)),
}

/** The same seeds, but the node keeps its disk. */
export const rollbackControlLayer: Layer = {
  name: 'rollback-control',
  coverage: [],
  floors: { 'majority elected a leader': 1, healthy: 1 },
  seedLimitMs: 120_000,
  run: (seed, write) => runSeed(seed, false, new Trace(write)),
}

async function runSeed(seed: number, restoresDisk: boolean, trace: Trace): Promise<SeedResult> {
  const coverage = new Coverage()
  const failure = await new RollbackRun(seed, restoresDisk, trace, coverage)
    .run()
    .then(() => undefined, describe)
  return { seed, failure, hash: trace.hash, counts: coverage.toRecord() }
}
