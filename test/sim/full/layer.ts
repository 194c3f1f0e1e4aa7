import { loadModule } from '@quorumlite/sqlite'
import type { Layer } from '../layer.ts'
import { Trace } from '../trace.ts'
import { FULL_COUNTERS, RARE_COUNTERS, SERVICE_COUNTERS } from './counters.ts'
import { describe } from './cluster/machines.ts'
import { drawPageCachePlan, drawPlan, drawTransactionsPlan } from './plan.ts'
import { runFull } from './run.ts'

export const fullLayer: Layer = {
  name: 'full',
  coverage: [
    { seeds: 100, counters: FULL_COUNTERS },
    { seeds: 1_000, counters: RARE_COUNTERS },
  ],
  floors: { 'virtual second': 60, 'transaction committed': 200 },
  seedLimitMs: 120_000,
  run: runWith(drawPlan),
}

export const transactionsLayer: Layer = {
  name: 'transactions',
  coverage: [{ seeds: 100, counters: SERVICE_COUNTERS }],
  floors: { 'transaction committed': 30 },
  seedLimitMs: 120_000,
  run: runWith(drawTransactionsPlan),
}

export const pageCacheLayer: Layer = {
  ...transactionsLayer,
  name: 'page-cache',
  coverage: [
    { seeds: 100, counters: [...SERVICE_COUNTERS, 'pages fetched', 'cached pages dropped'] },
  ],
  async run(seed, write) {
    // Compiling SQLite takes real time, so it must not happen while the virtual clock runs.
    await loadModule()
    return runWith(drawPageCachePlan)(seed, write)
  },
}

function runWith(draw: typeof drawPlan): Layer['run'] {
  return async (seed, write) => {
    const trace = new Trace(write)
    let failure: string | undefined
    let counts: Record<string, number> = {}
    try {
      counts = (await runFull(seed, trace, draw)).toRecord()
    } catch (error) {
      failure = describe(error)
    }
    return { seed, failure, hash: trace.hash, counts }
  }
}
