// A few seeds of each layer. `npm run sim -- --layer NAME --seed SEED --trace` shows a failed one.

import { expect, test } from 'vitest'
import { runChunk } from '../../sim/chunk.ts'
import { loadLayer } from '../../sim/layers.ts'
import { SEED } from '../../support/seed.ts'

test.each([
  [200, 'core'],
  [50, 'leases'],
  [15, 'pauses'],
  [3, 'full'],
  [2, 'formation'],
  [3, 'transactions'],
  [5, 'online'],
  [2, 'deployment'],
  [1, 'recovery'],
  [2, 'rollback'],
] as const)('%i seeds of the %s layer are clean', async (seeds, name) => {
  const chunk = { first: SEED, seeds, batchFirst: SEED }
  expect((await runChunk(await loadLayer(name), chunk)).failures).toEqual([])
})
