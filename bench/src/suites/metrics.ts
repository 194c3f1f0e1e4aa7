import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '../cluster/process-cluster.ts'
import { measureLoad } from '../inserts.ts'
import { CREATE_TABLE } from '../load/rows.ts'
import { median, type Result, type Suite, type SuiteOptions } from '../suite.ts'

const LOAD = { callers: 64, connections: 1 }
const KEYS_PER_RUN = 100_000_000
/** Far more often than Prometheus usually asks. */
const COLLECT_INTERVAL_MS = 1_000
/** The last ratio shows the noise of the machine. */
const NAMES = ['metrics off', 'metrics on', 'metrics off again']

export const metrics: Suite = {
  name: 'metrics',
  summary: 'inserts of 64 callers with metrics on against off, beside off against off',
  async run(options) {
    if (!NAMES.some((name) => options.selects(name))) return []
    await using off = await ProcessCluster.start(3, () => ({ args: ['--no-metrics'] }))
    await using on = await ProcessCluster.start(3)
    await using offAgain = await ProcessCluster.start(3, () => ({ args: ['--no-metrics'] }))
    const clusters = [off, on, offAgain]
    const runs = clusters.map((): Result[] => [])
    for (let repeat = 0; repeat < options.repeats; repeat++) {
      options.progress(`repeat ${repeat + 1} of ${options.repeats}`)
      // At the same time, as in `compare`: one after the other, the machine varies by more than the metrics cost.
      const results = await Promise.all(
        clusters.map((each) => measure(each, each === on, repeat, options)),
      )
      for (const [i, result] of results.entries()) runs[i]!.push(result)
    }
    const total = (results: Result[]): number =>
      results.reduce((sum, { opsPerSecond = 0 }) => sum + opsPerSecond, 0)
    return runs.map((results, i) => {
      const result = median(results)
      const extra = {
        ratioOfAllRepeats: total(results) / total(runs[0]!),
        nodesCpuMicrosPerOp: result.extra!['nodesCpuMicrosPerOp']!,
      }
      return { ...result, name: NAMES[i]!, extra }
    })
  },
}

async function measure(
  cluster: ProcessCluster,
  collects: boolean,
  repeat: number,
  options: SuiteOptions,
): Promise<Result> {
  await using client = await cluster.connect()
  if (repeat === 0) await client.execute(CREATE_TABLE)
  let collecting: Promise<unknown> | undefined
  const timer = setInterval(() => {
    if (collects) collecting = clusterOf(client).metrics()
  }, COLLECT_INTERVAL_MS)
  try {
    return await measureLoad(cluster, client, LOAD, repeat * KEYS_PER_RUN, options)
  } finally {
    clearInterval(timer)
    await collecting
  }
}
