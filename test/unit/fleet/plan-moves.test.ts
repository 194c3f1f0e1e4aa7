import { planMoves, type PlannerCluster, type PlannerDatabase } from '@quorumlite/fleet'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { balance, drawSkewedFleet, imbalanceOf, withDatabases } from './skewed-fleet.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const RUNS = scaled(10, { nightly: 1000 })
const DISK_PAGES = 1_000_000

test('a skewed fleet ends with its fullest cluster within a quarter of the mean', () => {
  const random = createSeededRandom(SEED)
  for (let run = 0; run < RUNS; run++) {
    const count = randomInteger(random, 2, 12)
    const shape = { clusters: count, databases: 1_000 * count, databasesMax: 2_500 }
    const { clusters } = balance(drawSkewedFleet(random, shape))
    expect(imbalanceOf(clusters), `run ${run}`).toBeLessThanOrEqual(1.25)
  }
})

test('clusters below 30 % are left alone, however uneven they are', () => {
  expect(planMoves([cluster('c1', tenants(29, { busy: 0.01 })), cluster('c2', [])], true)).toEqual(
    [],
  )
})

test('a busy cluster sends its small and busy databases away, and says why', () => {
  const all = [
    ...tenants(3, { busy: 0.1, pages: 20_000 }, 'large'),
    ...tenants(100, {}, 'idle'),
    ...tenants(3, { busy: 0.1 }, 'small'),
  ]
  const moves = planMoves([cluster('c1', all), cluster('c2', [])], true)
  expect(moves.map(({ database }) => database).sort()).toEqual(['small-0', 'small-1', 'small-2'])
  expect(moves[0]).toMatchObject({
    from: 'c1',
    to: 'c2',
    reason: "c1 is at 60% of its processing capacity, and the fleet's average utilization is 30%",
  })
})

test('a tenant that overloads a cluster alone stays, and its neighbours leave', () => {
  const all = [...tenants(1, { busy: 0.8 }, 'hot'), ...tenants(5, { busy: 0.02 })]
  const [first] = balance([cluster('c1', all), cluster('c2', []), cluster('c3', [])]).clusters
  expect(first!.databases.map(({ name }) => name)).toEqual(['hot-0'])
})

test.each([
  ['pinned databases', { isPinned: true }, {}, {}],
  ['databases that have just moved', { isRecent: true }, {}, {}],
  ['a source that is not healthy', {}, { isHealthy: false }, {}],
  ['a target that is not healthy', {}, {}, { isHealthy: false }],
  ['a target that is draining', {}, {}, { isDraining: true }],
])('the balancer leaves out %s', (_, database, source, target) => {
  const from = { ...cluster('c1', tenants(9, { busy: 0.1, ...database })), ...source }
  expect(planMoves([from, { ...cluster('c2', []), ...target }], true)).toEqual([])
})

test('a drain moves all that has room elsewhere, also if the balancer is off', () => {
  const all = [
    ...tenants(3, { pages: 0.3 * DISK_PAGES }, 'large'),
    ...tenants(1, { isRecent: true }, 'recent'),
    ...tenants(1, { isPinned: true }, 'pinned'),
  ]
  const target = cluster('c2', tenants(1, { pages: 0.3 * DISK_PAGES }))
  const moves = planMoves([{ ...cluster('c1', all), isDraining: true }, target], false)
  expect(moves.map(({ database }) => database)).toEqual(['large-0', 'large-1', 'recent-0'])
})

function cluster(name: string, databases: readonly PlannerDatabase[]): PlannerCluster {
  const load = { databases: 0, pages: 0, roomPages: DISK_PAGES, busy: 0 }
  return withDatabases({ name, isDraining: false, isHealthy: true, load, databases: [] }, databases)
}

function tenants(
  length: number,
  given: Partial<PlannerDatabase>,
  prefix = 'tenant',
): PlannerDatabase[] {
  const usual = { pages: 10, busy: 0, isPinned: false, isRecent: false }
  return Array.from({ length }, (_, i) => ({ name: `${prefix}-${i}`, ...usual, ...given }))
}
