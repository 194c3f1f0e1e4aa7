import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { commandLineOf } from '../cluster/base-build.ts'
import { CREATE_TABLE, insertRows } from '../load/rows.ts'
import { interleaved, scaleSize, type Result, type Suite, type SuiteOptions } from '../suite.ts'

/** A filled node. `restart` returns milliseconds since the start of its new process, `firstReadMs` first. */
interface Restartable extends AsyncDisposable {
  restart(): Promise<Record<string, number>>
}

const SMALL_ROWS = 100
const LARGE_ROWS = 1_000_000

export const restart: Suite = {
  name: 'restart',
  summary: 'time until a restarted node serves reads, optionally vs. another build (--base)',
  async run(options) {
    const ours = join(import.meta.dirname, '../../..')
    const { base } = options
    // Throws if it is not built.
    if (base !== undefined) commandLineOf(base)
    const results: Result[] = []
    const largeRows = scaleSize(LARGE_ROWS, options)
    const cases = [
      { subject: 'single node', prepare: singleNode, rows: SMALL_ROWS },
      { subject: 'single node', prepare: singleNode, rows: largeRows },
      { subject: 'killed follower', prepare: follower, rows: largeRows },
    ]
    for (const { subject, prepare, rows } of cases) {
      const name = `${subject}, ${rows.toLocaleString('en')} rows`
      if (!options.selects(name)) continue
      options.progress(`${name}: filling`)
      await using ourNode = await prepare(ours, rows)
      await using baseNode = base === undefined ? undefined : await prepare(base, rows)
      results.push(...(await measure(options, name, baseNode ? [ourNode, baseNode] : [ourNode])))
    }
    return results
  },
}

async function measure(
  options: SuiteOptions,
  name: string,
  nodes: readonly Restartable[],
): Promise<Result[]> {
  const measurements = nodes.map((node) => ({
    label: name,
    once: async () => ({ name, extra: await node.restart() }),
  }))
  const [ours, base] = (await interleaved(options, measurements)) as [Result, Result?]
  if (!base) return [ours]
  const ratio = ours.extra!['firstReadMs']! / base.extra!['firstReadMs']!
  return [
    { ...base, name: `${name}, base` },
    { ...ours, reference: `${ratio.toFixed(2)}x the time of the base` },
  ]
}

async function singleNode(checkout: string, rows: number): Promise<Restartable> {
  const directory = makeDirectory('restart')
  const program = join(import.meta.dirname, '../load/open-process.js')
  const run = async (newRows: number): Promise<Record<string, number>> => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      program,
      checkout,
      directory,
      String(newRows),
    ])
    return JSON.parse(stdout) as Record<string, number>
  }
  await run(rows)
  return { restart: () => run(0), [Symbol.asyncDispose]: async () => removeDirectory(directory) }
}

async function follower(checkout: string, rows: number): Promise<Restartable> {
  const cluster = await ProcessCluster.start(3, () => ({ main: commandLineOf(checkout) }))
  try {
    await using client = await cluster.connect()
    await client.execute(CREATE_TABLE)
    await insertRows(client, 0, rows)
  } catch (error) {
    await cluster[Symbol.asyncDispose]()
    throw error
  }
  return {
    restart: () => restartFollower(cluster),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

async function restartFollower(cluster: ProcessCluster): Promise<Record<string, number>> {
  await using client = await cluster.connect()
  const index = ((await cluster.leader(client)) + 1) % cluster.nodes.length
  await cluster.nodes[index]!.kill()
  const beganMs = performance.now()
  await cluster.startNode(index)
  const readyMs = performance.now() - beganMs
  // The process has reported that it has started. The first read confirms it.
  const readFrom = cluster.nodes[index]!.ready.nodeId
  await client.query('SELECT max(k) FROM kv', [], { consistency: 'stale', readFrom })
  return { firstReadMs: performance.now() - beganMs, readyMs }
}
