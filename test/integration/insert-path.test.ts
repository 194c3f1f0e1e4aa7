// Counts the source files whose code runs for one insert: from the call of a remote client until its result, on a cluster of three nodes.
// Set PRINT_FILES=1 to print them.

import { Session, type Profiler } from 'node:inspector/promises'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { ROOT } from '../architecture/sources.ts'
import { InlineCluster } from '../support/inline-cluster.ts'

/** Lower it when the path gets shorter. */
const FILES_MAX = 165
const WARM_UP = 5
/** Longer than followers need to apply the last write. */
const SETTLE_MS = 1_000

test(`an insert passes through at most ${FILES_MAX} source files`, async () => {
  const cluster = await InlineCluster.start({ seed: 1 })
  const client = await cluster.connect()
  await cluster.run(client.execute('create table item (value integer)'))
  const insert = (): Promise<unknown> =>
    cluster.run(client.execute('insert into item values (?)', [1]))
  for (let i = 0; i < WARM_UP; i++) await insert()
  await cluster.clock.advance(SETTLE_MS)

  const coverage = await FunctionCoverage.start()
  const beganMs = cluster.clock.nowMs()
  await insert()
  const durationMs = cluster.clock.nowMs() - beganMs
  const calls = await coverage.take()
  await cluster.clock.advance(SETTLE_MS)
  await coverage.take()
  await cluster.clock.advance(durationMs)
  const periodicCalls = await coverage.take()

  const files = new Set<string>()
  for (const [name, count] of calls) {
    if (count > (periodicCalls.get(name) ?? 0)) files.add(name.split('#')[0]!)
  }
  if (process.env['PRINT_FILES']) console.log([...files].toSorted().join('\n'))
  expect(files.size).toBeGreaterThan(20)
  expect(files.size).toBeLessThanOrEqual(FILES_MAX)
  await cluster.run(client.close())
  await cluster.close()
})

/**
 * Counts calls of functions in `packages/` with V8's precise coverage. Leaves out the simulated disk and network, and anonymous functions,
 * since the test runner adds one for each export.
 */
class FunctionCoverage {
  readonly #session = new Session()

  static async start(): Promise<FunctionCoverage> {
    const coverage = new FunctionCoverage()
    coverage.#session.connect()
    await coverage.#session.post('Profiler.enable')
    await coverage.#session.post('Profiler.startPreciseCoverage', { callCount: true })
    await coverage.take()
    return coverage
  }

  /** Returns the number of calls since the last `take`, by `file#offset` of the function. */
  async take(): Promise<Map<string, number>> {
    const { result } = (await this.#session.post(
      'Profiler.takePreciseCoverage',
    )) as Profiler.TakePreciseCoverageReturnType
    const calls = new Map<string, number>()
    for (const { url, functions } of result) {
      const path = url.startsWith('file:') ? fileURLToPath(url) : url
      const file = relative(ROOT, path).replaceAll('\\', '/')
      if (!file.startsWith('packages/') || file.startsWith('packages/testing/')) continue
      for (const { functionName, ranges } of functions) {
        if (functionName === '') continue
        const [{ startOffset, count }] = ranges as [Profiler.CoverageRange]
        if (count > 0) calls.set(`${file}#${startOffset}`, count)
      }
    }
    return calls
  }
}
