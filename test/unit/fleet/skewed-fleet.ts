// A fleet on paper, for the planner: tenants of very different size and load, in uneven clusters.

import { fillOf, planMoves, type PlannerCluster, type PlannerDatabase } from '@quorumlite/fleet'
import type { Random } from '@quorumlite/runtime'

export interface FleetShape {
  readonly clusters: number
  readonly databases: number
  readonly databasesMax: number
}

/** The mean share of the disk and of the leader's time that the clusters use. */
const MEAN_FILL = 0.45
/** The largest tenant has this share of a cluster. */
const TENANT_FILL_MAX = 0.2
/** The exponent of the Pareto distribution in which a fifth of the tenants has 80 % of the total. */
const PARETO_EXPONENT = 1.16
const ROUNDS_MAX = 20

/**
 * Draws a fleet whose first cluster has 19 times as many databases as its last one. The tenants of
 * older clusters are also larger and busier.
 */
export function drawSkewedFleet(random: Random, shape: FleetShape): PlannerCluster[] {
  const { clusters, databases, databasesMax } = shape
  const skewed = (): number => (1 - random.next()) ** (-1 / PARETO_EXPONENT)
  const drawn = Array.from({ length: clusters }, (_, i) => {
    const weight = 1.9 - (1.8 * i) / (clusters - 1)
    const length = Math.round((weight * databases) / clusters)
    const age = 0.5 + weight * random.next()
    return Array.from({ length }, () => ({ pages: 50 * age * skewed(), busy: age * skewed() }))
  })
  const capacityOf = (key: 'pages' | 'busy'): number =>
    sum(drawn.flat(), (it) => it[key]) / clusters / MEAN_FILL
  const [diskPages, time] = [Math.round(capacityOf('pages')), capacityOf('busy')]
  return drawn.map((tenants, i) => {
    const all = tenants.map(({ pages, busy }, at) => ({
      name: `tenant-${i}-${at}`,
      pages: Math.ceil(Math.min(pages, TENANT_FILL_MAX * diskPages)),
      busy: Math.min(busy / time, TENANT_FILL_MAX),
      isPinned: false,
      isRecent: false,
    }))
    const load = { databases: 0, databasesMax, pages: 0, roomPages: diskPages, busy: 0 }
    const empty = { name: `c${i + 1}`, isDraining: false, isHealthy: true, load, databases: [] }
    return withDatabases(empty, all)
  })
}

/** Gives a cluster these databases in place of its own, and the load that follows from them. */
export function withDatabases(
  cluster: PlannerCluster,
  databases: readonly PlannerDatabase[],
): PlannerCluster {
  const diskPages = cluster.load.pages + cluster.load.roomPages!
  const [pages, busy] = [sum(databases, (it) => it.pages), sum(databases, (it) => it.busy)]
  const load = { databases: databases.length, pages, roomPages: diskPages - pages, busy }
  return { ...cluster, databases, load: { ...cluster.load, ...load } }
}

export interface Balanced {
  readonly clusters: readonly PlannerCluster[]
  /** The number of plans that had moves. */
  readonly rounds: number
  readonly moves: number
  /** The time of the slowest plan. */
  readonly planMs: number
}

/**
 * Plans and moves until the plan is empty. A database may move again at once, so the rest of an hour
 * after each move does not hide a plan that goes back and forth.
 */
export function balance(clusters: readonly PlannerCluster[]): Balanced {
  let [moves, planMs] = [0, 0]
  for (let rounds = 0; rounds < ROUNDS_MAX; rounds++) {
    const beganMs = performance.now()
    const plan = planMoves(clusters, true)
    planMs = Math.max(planMs, performance.now() - beganMs)
    if (plan.length === 0) return { clusters, rounds, moves, planMs }
    moves += plan.length
    const targets = new Map(plan.map(({ database, to }) => [database, to]))
    const placed = new Map(clusters.map(({ name }): [string, PlannerDatabase[]] => [name, []]))
    for (const { name, databases } of clusters)
      for (const it of databases) placed.get(targets.get(it.name) ?? name)!.push(it)
    clusters = clusters.map((cluster) => withDatabases(cluster, placed.get(cluster.name)!))
  }
  throw new Error(`the plan is not empty after ${ROUNDS_MAX} rounds`)
}

/** The fill of the fullest cluster, divided by the mean. */
export function imbalanceOf(clusters: readonly PlannerCluster[]): number {
  const fills = clusters.map(({ load }) => fillOf(load).fill)
  return Math.max(...fills) / (sum(fills, Number) / fills.length)
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0)
}
