// What the planner and the directory cost in a fleet of 100 clusters with a million databases. The
// clusters exist only on paper. The directory is a real database of a real node.

import { randomBytes } from 'node:crypto'
import {
  Clusters,
  Directory,
  type PlannerCluster,
  rebuildDirectory,
  toClustersOptions,
} from '@quorumlite/fleet'
import { createSeededRandom } from '@quorumlite/runtime'
import { DATABASES_MAX, DIRECTORY_DATABASE } from '@quorumlite/wire'
import { generateSecret, open } from 'quorumlite'
import { makeDirectory, removeDirectory } from '../../leftovers.ts'
import { retainedMemory } from '../../retained-memory.ts'
import { medianOf, repeated, type Result, type SuiteOptions } from '../../suite.ts'
import { againstBar } from './against-bar.ts'
import { balance, drawSkewedFleet, type FleetShape, imbalanceOf } from './skewed-fleet.ts'

const DATABASES = 1_000_000
const LOOKUPS = 2_000
const MIB = 2 ** 20
const LIMIT_MS = 600_000

/**
 * A million databases are all that 100 clusters can have, which would leave the planner no room. So
 * the first fleet has a higher limit, and the second one has more clusters.
 */
const SHAPES: readonly FleetShape[] = [
  { clusters: 100, databases: DATABASES, databasesMax: 2 * DATABASES_MAX },
  { clusters: 200, databases: DATABASES, databasesMax: DATABASES_MAX },
]

export async function measurePlanner(options: SuiteOptions): Promise<Result[]> {
  const results: Result[] = []
  for (const shape of SHAPES) {
    const name = `planner, ${shape.clusters} clusters of at most ${shape.databasesMax} databases`
    results.push(...(await repeated(options, name, (repeat) => plan(name, shape, repeat))))
  }
  const name = 'directory of a million names'
  return [...results, ...(await repeated(options, name, () => measureDirectory(name)))]
}

async function plan(name: string, shape: FleetShape, seed: number): Promise<Result> {
  const before = await measureHeap()
  const drawn = drawSkewedFleet(createSeededRandom(seed), shape)
  const inputMiB = ((await measureHeap()) - before) / MIB
  const { clusters, rounds, moves, planMs } = balance(drawn)
  const [fullestBefore, fullestAfter] = [imbalanceOf(drawn), imbalanceOf(clusters)]
  return {
    name,
    extra: { planMs, inputMiB, fullestBefore, fullestAfter, moves, plansUntilEmpty: rounds },
    reference: againstBar('the mean fill', fullestAfter, { max: 1.25 }),
  }
}

/** Rebuilds the directory, compares it with the clusters as the controller does, and reads names. */
async function measureDirectory(name: string): Promise<Result> {
  const [dataDir, secret] = [makeDirectory('directory'), generateSecret()]
  const ql = await open({ dataDir, secret, bootstrap: true, listen: ['127.0.0.1:0'], fleet: {} })
  const clusters = new Clusters(toClustersOptions({ secret }, [{ name: 'c1', addresses: [] }]))
  try {
    await ql.fleet.createDatabase('first')
    const home = clusters.adopt('c1', await ql.fleet.cluster('c1'), false)
    using deadline = clusters.deadline(LIMIT_MS)
    const drawn = drawSkewedFleet(createSeededRandom(1), SHAPES[0]!)
    const before = await measureHeap()
    const listings = drawn.map(toListing)
    let heapMiB = 0
    const compare = async (isMeasuringHeap: boolean): Promise<number> => {
      const beganMs = performance.now()
      const list = async (): Promise<Listing[]> => {
        if (isMeasuringHeap) heapMiB = ((await measureHeap()) - before) / MIB
        return listings
      }
      await rebuildDirectory(clusters, list, deadline)
      return performance.now() - beganMs
    }
    const [rebuildMs, compareMs] = [await compare(false), await compare(false)]
    await compare(true)
    const directory = new Directory(home, deadline)
    const lookupsMs: number[] = []
    for (let i = 0; i < LOOKUPS; i++) {
      const { databases } = drawn[i % drawn.length]!
      const beganMs = performance.now()
      const { row } = await directory.find(databases[i % databases.length]!.name)
      lookupsMs.push(performance.now() - beganMs)
      if (!row) throw new Error('the directory lacks a name')
    }
    const size = 'select page_count * page_size n from pragma_page_count, pragma_page_size'
    const [row] = await home.client.database(DIRECTORY_DATABASE).query<{ n: number }>(size)
    const extra = { compareMs, heapMiB, rebuildMs, databaseMiB: row!.n / MIB }
    return { name, p50Ms: medianOf(lookupsMs), extra }
  } finally {
    await clusters.close()
    await ql.close()
    removeDirectory(dataDir)
  }
}

type Listing = Awaited<ReturnType<Clusters['list']>>

/** Has only the fields that the comparison reads. */
function toListing({ name, databases }: PlannerCluster): Listing {
  const copies = databases.map((it) => ({
    name: it.name,
    placement: { state: 'active', identity: randomBytes(12).toString('hex'), generation: 0 },
  }))
  return { link: { name }, copies } as unknown as Listing
}

async function measureHeap(): Promise<number> {
  return (await retainedMemory()).heapUsed
}
