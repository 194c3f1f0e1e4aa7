// A call through the fleet's client, against the same call on the client of the database's cluster.

import type { Database } from '@quorumlite/client'
import { open } from 'quorumlite'
import type { Fleet } from 'quorumlite/fleet'
import { ProcessFleet } from '../../cluster/process-fleet.ts'
import { makeDirectory, removeDirectory } from '../../leftovers.ts'
import { measureCalls } from '../../load/measure-calls.ts'
import { medianOf, type Result, type SuiteOptions } from '../../suite.ts'
import { againstBar } from './against-bar.ts'

/**
 * The two clients alternate this often, because the speed of the machine changes within seconds.
 */
const SLICE_SECONDS = 0.1

interface Load {
  readonly name: string
  readonly callers: number
  readonly call: (db: Database) => Promise<unknown>
}

const insert: Load['call'] = (db) => db.execute('INSERT INTO kv(v) VALUES(?)', [1])
const read: Load['call'] = (db) => db.query('SELECT v FROM kv WHERE k=?', [1])

const REMOTE_LOADS: readonly Load[] = [
  { name: 'call: insert', callers: 1, call: insert },
  { name: 'call: insert', callers: 64, call: insert },
  { name: 'call: read', callers: 1, call: read },
  { name: 'call: read', callers: 64, call: read },
]
/** This is the shortest call, since the calling thread answers it. */
const EMBEDDED_READ: Load = { name: 'call: embedded read', callers: 1, call: read }

export async function measureCallOverhead(options: SuiteOptions): Promise<Result[]> {
  const results: Result[] = []
  const isSelected = ({ name, callers }: Load): boolean =>
    options.selects(`${name} callers=${callers}`)
  const remoteLoads = REMOTE_LOADS.filter(isSelected)
  if (remoteLoads.length > 0) {
    await using processes = await ProcessFleet.create()
    await processes.grow(2)
    results.push(...(await compareAll(await processes.connect(), 'c2', remoteLoads, options)))
  }
  if (isSelected(EMBEDDED_READ)) {
    const dataDir = makeDirectory('fleet')
    const service = await open({ dataDir, bootstrap: true, fleet: {} })
    results.push(...(await compareAll(service.fleet, 'c1', [EMBEDDED_READ], options)))
    await service.close()
    removeDirectory(dataDir)
  }
  return results
}

async function compareAll(
  fleet: Fleet,
  cluster: string,
  loads: readonly Load[],
  options: SuiteOptions,
): Promise<Result[]> {
  await fleet.createDatabase('tenant', { cluster })
  const [routed, direct] = [fleet, await fleet.cluster(cluster)].map((it) => it.database('tenant'))
  await routed!.batch(['CREATE TABLE kv(k INTEGER PRIMARY KEY, v)', 'INSERT INTO kv VALUES(1, 1)'])
  const results: Result[] = []
  for (const load of loads) {
    options.progress(`${load.name} callers=${load.callers}`)
    await compare(routed!, direct!, load, options.warmUpSeconds / 2)
    results.push(await compare(routed!, direct!, load, options.seconds))
  }
  return results
}

/** Each client runs for `seconds` in all. The ratio is the median of the pairs of slices. */
async function compare(
  routed: Database,
  direct: Database,
  { name, callers, call }: Load,
  seconds: number,
): Promise<Result> {
  const rateOf = async (db: Database): Promise<number> => {
    const calls = Array.from({ length: callers }, () => () => call(db))
    return (await measureCalls(calls, SLICE_SECONDS)).opsPerSecond
  }
  const [rates, referenceRates]: [number[], number[]] = [[], []]
  for (let slice = 0; slice < seconds / SLICE_SECONDS; slice++) {
    if (slice % 2 === 0) rates.push(await rateOf(routed))
    referenceRates.push(await rateOf(direct))
    if (slice % 2 === 1) rates.push(await rateOf(routed))
  }
  const ratio = medianOf(rates.map((rate, i) => rate / referenceRates[i]!))
  return {
    name,
    callers,
    extra: { ratio, rate: medianOf(rates), referenceRate: medianOf(referenceRates) },
    reference: againstBar("the cluster's client", ratio, { min: 0.95 }),
  }
}
