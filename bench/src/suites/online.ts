// Schema changes and bulk writes beside a steady load of small writes to the same table.

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Operation, operationsFor } from '../online/operations.ts'
import { startPostgresSystem } from '../online/postgres-system.ts'
import { startQuorumliteSystem } from '../online/quorumlite-system.ts'
import { SmallWrites } from '../online/small-writes.ts'
import type { SystemName } from '../online/system-names.ts'
import type { DataSet } from '../online/system.ts'
import { Owner } from '../peers/servers/owner.ts'
import { median, type Result, scaleSize, type Suite, type SuiteOptions } from '../suite.ts'

const ROWS = 1_000_000
const FLOOR = 'no operation'
const THIS_CHECKOUT = resolve(import.meta.dirname, '../../..')

export const online: Suite = {
  name: 'online',
  summary: 'how long small writes wait during schema changes and bulk writes, vs. PostgreSQL',
  async run(options) {
    await using owner = new Owner()
    const rows = scaleSize(ROWS, options)
    const directory = resolve(options.keep ?? owner.makeDirectory('data'))
    mkdirSync(directory, { recursive: true })
    const steps = [undefined, ...operationsFor(rows)].filter((it) => options.selects(nameOf(it)))
    if (steps.length === 0) return []
    const idle: SystemName[] = options.base === undefined ? [] : ['quorumlite-idle', 'base-idle']
    const systems = options.systems ?? ['quorumlite', ...idle, 'PostgreSQL']
    const all: Result[] = []
    // The operations change the data, so each repeat needs new servers.
    for (let repeat = 0; repeat < options.repeats; repeat++)
      for (const name of systems)
        all.push(...(await measureSystem(name, steps, { rows, directory }, options)))
    const runs = Map.groupBy(all, ({ name }) => name)
    return steps.flatMap((step) => {
      const resultOf = (system: SystemName): Result[] => {
        const repeats = runs.get(`${nameOf(step)}: ${system}`)
        return repeats ? [median(repeats)] : []
      }
      const baseMs = resultOf('base-idle')[0]?.extra!['durationMs']
      return systems.flatMap(resultOf).map((result) => {
        if (baseMs === undefined) return result
        const ofBaseIdle = result.extra!['durationMs']! / baseMs
        return { ...result, extra: { ...result.extra, ofBaseIdle } }
      })
    })
  },
}

function nameOf(operation: Operation | undefined): string {
  return operation?.name ?? FLOOR
}

/** @param steps undefined stands for the load without an operation */
async function measureSystem(
  name: SystemName,
  steps: readonly (Operation | undefined)[],
  data: DataSet,
  options: SuiteOptions,
): Promise<Result[]> {
  const { progress } = options
  const isPostgres = name.startsWith('PostgreSQL')
  const checkout = name.startsWith('base') ? options.base! : THIS_CHECKOUT
  await using owner = new Owner()
  progress(`${name}: loading ${data.rows.toLocaleString('en')} rows`)
  const loadingMs = Date.now()
  const system = await (isPostgres
    ? startPostgresSystem(owner, data, options.addVersion)
    : startQuorumliteSystem(checkout, owner, data))
  await system.settle()
  progress(`${name}: loaded in ${Math.round((Date.now() - loadingMs) / 1000)} s`)
  const { target } = system
  const writes = name.endsWith('-idle')
    ? undefined
    : owner.use(new SmallWrites({ target, rows: data.rows }))
  if (writes) await sleep(options.warmUpSeconds * 1000)

  const results: Result[] = []
  for (const operation of steps) {
    if (!operation && !writes) continue
    await writes?.take()
    let startMs = Date.now()
    if (operation) await system.run(operation, () => (startMs = Date.now()))
    else await sleep(options.seconds * 1000)
    const durationMs = Date.now() - startMs
    const background = await system.settle()
    const waits = await writes?.take()
    const label = `${nameOf(operation)}: ${name}`
    if (waits?.firstError) options.remark(`${label}: a write failed with ${waits.firstError}`)
    const extra = {
      ...(waits && {
        longestMs: Math.round(waits.longestMs),
        longestAtMs: Math.round(waits.longestAtMs - startMs),
        failed: waits.failed,
      }),
      ...(operation && { durationMs }),
      ...background,
    }
    const reference = isPostgres ? operation?.postgresCaveat : undefined
    results.push({
      name: label,
      ...(waits && { p50Ms: waits.p50Ms, p99Ms: waits.p99Ms }),
      extra,
      ...(reference && { reference }),
    })
    progress(`${label}: ${Object.entries(extra).flat().join(' ')}`)
  }
  return results
}
