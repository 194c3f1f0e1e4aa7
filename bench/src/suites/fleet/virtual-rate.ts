// The rate of writes on one, two and three clusters in virtual time. The simulator measures it.

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Result, SuiteOptions } from '../../suite.ts'
import { againstBar } from './against-bar.ts'

const ROOT = new URL('../../../../', import.meta.url)
const MEASUREMENT = new URL('test/sim/dist/sim/fleet/measure-write-rate.js', ROOT)
const NAME = 'virtual time, 2 ms of SQL for each write'

/** It runs once, because a repeat in virtual time has the same result. */
export async function measureVirtualRate(options: SuiteOptions): Promise<Result[]> {
  if (!options.selects(NAME)) return []
  options.progress(`${NAME}: compiling the simulator`)
  execFileSync('npx', ['tsc', '-p', 'test/sim'], { cwd: fileURLToPath(ROOT) })
  const { measureWriteRate } = (await import(MEASUREMENT.href)) as {
    measureWriteRate: (clusters: number) => Promise<number>
  }
  const results: Result[] = []
  for (const clusters of [1, 2, 3]) {
    const name = `${NAME}, clusters=${clusters}`
    options.progress(name)
    const opsPerSecond = await measureWriteRate(clusters)
    const ratio = opsPerSecond / (results[0]?.opsPerSecond ?? opsPerSecond)
    const reference = againstBar('one cluster', ratio, { min: (9 * clusters) / 10 })
    results.push({ name, opsPerSecond, ...(clusters > 1 && { extra: { ratio }, reference }) })
  }
  return results
}
