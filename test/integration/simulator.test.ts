import { expect, test } from 'vitest'
import { runChunk } from '../sim/chunk.ts'
import { type LayerName, loadLayer } from '../sim/layers.ts'

// Runs different seeds every day. `npm run sim` runs more.
const SCALE = Number(process.env['QUORUMLITE_SIM_SCALE'] ?? 1)
const TODAY = Math.floor(Date.now() / 86_400_000)
const BUDGET: Readonly<Record<LayerName, number>> = { core: 1_000, full: 30, formation: 15 }
const TIMEOUT_MS = 600_000 * Math.max(1, SCALE)

/**
 * Seeds that have found a bug before. A change of the simulator changes what they do, but they are
 * cheap.
 */
const REGRESSIONS: Readonly<Record<LayerName, readonly number[]>> = {
  // A snapshot arrived while configuration changes were handed out and not applied.
  core: [2078452999, 2078457005],
  // A stale read at a node that had not applied the schema yet was reported as a violation.
  full: [73_003, 795_835_972],
  // A lost majority was not reported: after a join, in a joint configuration, and by a learner.
  formation: [2081250814, 2081251257, 2081251454],
}

test.each(Object.entries(BUDGET) as [LayerName, number][])(
  "a day's seeds of the %s layer are clean",
  async (name, budget) => {
    const layer = await loadLayer(name)
    const seeds = Math.ceil(budget * SCALE)
    const first = 1 + TODAY * 100_000
    console.log(`npm run sim -- --layer ${name} --seeds ${seeds} --seed ${first}`)
    const { failures } = await runChunk(layer, { first, seeds, batchFirst: first })
    expect(failures).toEqual([])
    for (const seed of REGRESSIONS[name]) {
      expect(await runChunk(layer, { first: seed, seeds: 1, batchFirst: 0 })).toMatchObject({
        failures: [],
      })
    }
  },
  TIMEOUT_MS,
)
