import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { UsageError } from '../arguments.ts'
import { importProduct } from '../cluster/base-build.ts'
import { describeMachine } from '../machine.ts'
import { drawChart } from '../peers/chart.ts'
import type { Circumstance } from '../peers/circumstances.ts'
import { compareSamples, meetsBar, toResult, type Comparison } from '../peers/comparison.ts'
import { LOADS, type Load, type Baseline, withBarsFor } from '../peers/loads/loads.ts'
import { installOrms } from '../peers/loads/orms.ts'
import { bytesOfWarehouses } from '../peers/loads/tpcc-tables.ts'
import type { Sizes } from '../peers/loads/workload.ts'
import {
  measureLoad,
  watchesServices,
  type Contestant,
  type Measured,
} from '../peers/measure-load.ts'
import { startEtcd } from '../peers/servers/etcd-servers.ts'
import { Owner } from '../peers/servers/owner.ts'
import { startPostgres } from '../peers/servers/postgres-servers.ts'
import { findEtcd, findPostgres } from '../peers/servers/programs.ts'
import { startQuorumlite } from '../peers/servers/quorumlite-servers.ts'
import type { Servers } from '../peers/servers/servers.ts'
import { Service } from '../peers/service.ts'
import {
  compareCircumstance,
  describeServices,
  describeSlowPaths,
} from '../peers/service-figures.ts'
import { formatTable } from '../report.ts'
import type { Result, Suite, SuiteOptions } from '../suite.ts'

const THIS_CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url))

export const peers: Suite = {
  name: 'peers',
  summary: 'a range of workloads vs. PostgreSQL and etcd (started automatically), and vs. --base',
  defaults: { seconds: 1, warmUpSeconds: 3 },
  async install({ selects, progress, base }) {
    if (LOADS.some((load) => 'usesOrm' in load && selects(load.name)))
      await installOrms(progress, base)
  },
  async run(options) {
    const loads = LOADS.filter(({ name }) => options.selects(name))
      .filter((load) => options.hasFilter || !('isOptIn' in load))
      .map((load) => withBarsFor(load, options.roundTripMs))
    if (loads.length === 0) return []
    if (process.platform !== 'linux') throw new Error('peers needs Linux: it reads /proc')
    for (const circumstance of options.circumstances) {
      if (loads.some((load) => runsIn(load, circumstance))) continue
      const names = LOADS.filter((load) => runsIn(load, circumstance)).map(({ name }) => name)
      throw new UsageError(`--with ${circumstance.name} needs one of these: ${names.join('; ')}`)
    }
    const versions = new Map<string, string>()
    const addVersion = (what: string, version: string): void => {
      versions.set(what, version)
      options.addVersion(what, version)
    }
    await using owner = new Owner()
    const baselines = new Set(loads.flatMap((load) => baselinesOf(load, options)))
    const contestants = await startContestants(loads, baselines, owner, { ...options, addVersion })

    const comparisons: Comparison[] = []
    const services: Result[] = []
    for (const [i, load] of loads.entries()) {
      const progress = (words: string): void =>
        options.progress(`[${i + 1}/${loads.length}] ${words}`)
      const isCold = !loads.slice(0, i).some((each) => each.workload && !('isFirst' in each))
      const measured = await measure(load, contestants, { ...options, isCold, progress })
      comparisons.push(...compare(load, measured))
      for (const each of watchesServices(load) ? measured : []) {
        services.push(describeServices(load, each))
        const slowPaths = describeSlowPaths(load, each)
        if (slowPaths !== undefined) options.remark(slowPaths)
      }
    }

    if (services.length > 0) options.remark(`\n${formatTable(services)}`)
    for (const remark of new Set(loads.map((load) => 'remark' in load && load.remark)))
      if (remark) options.remark(remark)
    const systems = [...versions].map((each) => each.join(' ')).join(', ')
    const verdicts = comparisons.map(meetsBar).filter((each) => each !== undefined)
    const met = `${verdicts.filter(Boolean).length} of ${verdicts.length} bars met.`
    options.remark(systems ? `${met} ${systems}.` : met)
    if (options.svg !== undefined) {
      const { cores, cpu, node } = describeMachine()
      const { roundTripMs } = options
      const distance = roundTripMs > 0 ? `${roundTripMs} ms round trip` : 'on one machine'
      const notes = [
        `${systems}: three servers each, ${distance}. Writes are acknowledged after fsync on two servers.`,
        `${cores} × ${cpu}, Node ${node}. Medians of ${options.repeats} interleaved rounds.`,
      ]
      writeFileSync(options.svg, drawChart(comparisons, notes))
    }
    return comparisons.map(toResult)
  },
}

/** The keys are 'quorumlite', and the names of the baselines and circumstances. */
type Contestants = ReadonlyMap<string, Contestant>

function baselinesOf({ bars }: Load, { base, without }: SuiteOptions): Baseline[] {
  const others = (Object.keys(bars) as Baseline[]).filter(
    (baseline) => baseline !== 'base' && !without.includes(baseline),
  )
  return base === undefined || bars.base === false ? others : [...others, 'base']
}

/** The key of the contestant that runs this build for a load. */
function clusterOf(load: Load | { readLeases: boolean }): string {
  return 'readLeases' in load ? `readLeases: ${load.readLeases}` : 'quorumlite'
}

function runsIn(load: Load, { processes }: Circumstance): boolean {
  return 'takesCircumstances' in load && (processes === undefined || load.embedded === 'all')
}

/** One page memory serves all loads, so they get as much data as the warehouses have. */
function sizesOf({ warehouses, circumstances }: SuiteOptions): Sizes {
  const isLarge = circumstances.some(({ dataPerMemory }) => dataPerMemory !== undefined)
  return { warehouses, dataBytes: isLarge ? bytesOfWarehouses(warehouses) : undefined }
}

async function startContestants(
  loads: readonly Load[],
  baselines: ReadonlySet<Baseline>,
  owner: Owner,
  options: SuiteOptions,
): Promise<Contestants> {
  const { base, circumstances, progress, addVersion } = options
  // Finds all that may be missing before it starts anything.
  const postgres = baselines.has('PostgreSQL') ? findPostgres() : undefined
  const etcd = baselines.has('etcd') ? findEtcd() : undefined
  if (base !== undefined) await importProduct(base)

  const contestants = new Map<string, Contestant>()
  const add = async (
    name: string,
    start: () => Promise<Servers>,
    circumstance?: Circumstance,
  ): Promise<void> => {
    progress(`starting ${name}`)
    const services: Service[] = []
    const service = (index = services.length): Service =>
      (services[index] ??= owner.use(new Service()))
    contestants.set(name, { name, servers: await start(), service, circumstance })
  }
  if (postgres) await add('PostgreSQL', () => startPostgres(postgres, owner, addVersion))
  if (etcd) await add('etcd', () => startEtcd(etcd, owner, addVersion))
  // Both builds start together, so that they have the same age when their memory is measured.
  await Promise.all([
    add('quorumlite', () => startQuorumlite(THIS_CHECKOUT, owner)),
    base !== undefined && add('base', () => startQuorumlite(resolve(base), owner)),
  ])
  for (const readLeases of [true, false]) {
    const name = clusterOf({ readLeases })
    if (!loads.some((load) => clusterOf(load) === name)) continue
    await add(name, () => startQuorumlite(THIS_CHECKOUT, owner, { readLeases }))
    contestants.set(name, { ...contestants.get(name)!, name: 'quorumlite' })
  }
  for (const circumstance of circumstances) {
    const settings = { ...circumstance, dataBytes: sizesOf(options).dataBytes }
    await add(
      circumstance.name,
      () => startQuorumlite(THIS_CHECKOUT, owner, settings),
      circumstance,
    )
  }
  for (const name of ['default mode', 'no transaction', 'control'] satisfies Baseline[])
    contestants.set(name, { ...contestants.get('quorumlite')!, name })
  return contestants
}

/** The first result is that of this build without a circumstance. */
async function measure(
  load: Load,
  contestants: Contestants,
  options: SuiteOptions & { readonly isCold: boolean },
): Promise<Measured[]> {
  const circumstances = options.circumstances.filter((each) => runsIn(load, each))
  const names = [
    clusterOf(load),
    ...baselinesOf(load, options),
    ...circumstances.map(({ name }) => name),
  ]
  const selected = names.map((name) => contestants.get(name)!)
  try {
    return await measureLoad(load, selected, { ...options, sizes: sizesOf(options) })
  } catch (cause) {
    throw new Error(`${load.name}: no result`, { cause })
  }
}

function compare(load: Load, [plain, ...others]: readonly Measured[]): Comparison[] {
  assert(plain)
  return others.flatMap((other) => {
    const { name, circumstance } = other.contestant
    return circumstance
      ? compareCircumstance(load, circumstance, other, plain)
      : compareSamples(load, name as Baseline, plain.samples, other.samples)
  })
}
