import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { importProduct } from '../cluster/base-build.ts'
import { describeMachine } from '../machine.ts'
import { drawChart } from '../peers/chart.ts'
import { compareSamples, meetsBar, toResult, type Comparison } from '../peers/comparison.ts'
import { LOADS, type Load, type Rival, withBarsFor } from '../peers/loads/loads.ts'
import { installOrms } from '../peers/loads/orms.ts'
import { measureLoad, type Contestant } from '../peers/measure-load.ts'
import { startEtcd } from '../peers/servers/etcd-servers.ts'
import { Owner } from '../peers/servers/owner.ts'
import { startPostgres } from '../peers/servers/postgres-servers.ts'
import { findEtcd, findPostgres } from '../peers/servers/programs.ts'
import { startQuorumlite } from '../peers/servers/quorumlite-servers.ts'
import type { Servers } from '../peers/servers/servers.ts'
import { Service } from '../peers/service.ts'
import type { Suite, SuiteOptions } from '../suite.ts'

const THIS_CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url))

export const peers: Suite = {
  name: 'peers',
  summary: 'all kinds of load beside PostgreSQL and etcd, which it starts; and beside --base',
  defaults: { seconds: 1, warmUpSeconds: 3 },
  async install({ selects, progress, base }) {
    if (LOADS.some((load) => 'usesOrm' in load && selects(load.name)))
      await installOrms(progress, base)
  },
  async run(options) {
    const loads = LOADS.filter(({ name }) => options.selects(name)).map((load) =>
      withBarsFor(load, options.roundTripMs),
    )
    if (loads.length === 0) return []
    if (process.platform !== 'linux') throw new Error('peers needs Linux: it reads /proc')
    const versions = new Map<string, string>()
    const addVersion = (what: string, version: string): void => {
      versions.set(what, version)
      options.addVersion(what, version)
    }
    await using owner = new Owner()
    const rivals = new Set(loads.flatMap((load) => rivalsOf(load, options)))
    const contestants = await startContestants(rivals, owner, { ...options, addVersion })

    const comparisons: Comparison[] = []
    for (const [i, load] of loads.entries()) {
      const progress = (words: string): void =>
        options.progress(`[${i + 1}/${loads.length}] ${words}`)
      const isCold = !loads.slice(0, i).some((each) => each.workload && !('isFirst' in each))
      comparisons.push(...(await compare(load, contestants, { ...options, isCold, progress })))
    }

    const systems = [...versions].map((each) => each.join(' ')).join(', ')
    const verdicts = comparisons.map(meetsBar).filter((each) => each !== undefined)
    options.remark(`${verdicts.filter(Boolean).length} of ${verdicts.length} bars met. ${systems}.`)
    if (options.svg !== undefined) {
      const { cores, cpu, node } = describeMachine()
      const { roundTripMs } = options
      const distance = roundTripMs > 0 ? `${roundTripMs} ms apart` : 'on one machine'
      const notes = [
        `${systems}: three servers each, ${distance}. Two sync a write before its answer.`,
        `${cores} × ${cpu}, Node ${node}. Medians of ${options.repeats} alternating slices.`,
      ]
      writeFileSync(options.svg, drawChart(comparisons, notes))
    }
    return comparisons.map(toResult)
  },
}

type Contestants = ReadonlyMap<Rival | 'quorumlite', Contestant>

function rivalsOf({ bars }: Load, { base }: SuiteOptions): Rival[] {
  const others = (Object.keys(bars) as Rival[]).filter((rival) => rival !== 'base')
  return base === undefined || bars.base === false ? others : [...others, 'base']
}

async function startContestants(
  rivals: ReadonlySet<Rival>,
  owner: Owner,
  { base, progress, addVersion }: SuiteOptions,
): Promise<Contestants> {
  // Finds all that may be missing before it starts anything.
  const postgres = rivals.has('PostgreSQL') ? findPostgres() : undefined
  const etcd = rivals.has('etcd') ? findEtcd() : undefined
  if (base !== undefined) await importProduct(base)

  const contestants = new Map<Rival | 'quorumlite', Contestant>()
  const add = async (name: Rival | 'quorumlite', start: () => Promise<Servers>): Promise<void> => {
    progress(`starting ${name}`)
    const services: Service[] = []
    const service = (index: number): Service => (services[index] ??= owner.use(new Service()))
    contestants.set(name, { name, servers: await start(), service })
  }
  if (postgres) await add('PostgreSQL', () => startPostgres(postgres, owner, addVersion))
  if (etcd) await add('etcd', () => startEtcd(etcd, owner, addVersion))
  // Both builds start together, so that they have the same age when their memory is measured.
  await Promise.all([
    add('quorumlite', () => startQuorumlite(THIS_CHECKOUT, owner)),
    base !== undefined && add('base', () => startQuorumlite(resolve(base), owner)),
  ])
  for (const name of ['default mode', 'no transaction'] as const)
    contestants.set(name, { ...contestants.get('quorumlite')!, name })
  return contestants
}

async function compare(
  load: Load,
  contestants: Contestants,
  options: SuiteOptions & { readonly isCold: boolean },
): Promise<Comparison[]> {
  const rivals = rivalsOf(load, options)
  const selected = (['quorumlite', ...rivals] as const).map((name) => contestants.get(name)!)
  try {
    const [ours, ...theirs] = await measureLoad(load, selected, options)
    return rivals.map((rival, i) => compareSamples(load, rival, ours!, theirs[i]!))
  } catch (cause) {
    throw new Error(`${load.name}: no result`, { cause })
  }
}
