import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { importFromBase } from '../cluster/base-build.ts'
import { BenchCluster } from '../cluster/cluster.ts'
import { makeDirectory, removeDirectory } from '../leftovers.ts'
import { CREATE_TABLE, insertRows } from '../load/rows.ts'
import { inTurns, type Result, type Suite, type SuiteOptions } from '../suite.ts'

interface Build {
  readonly checkout: string
  readonly BenchCluster: typeof BenchCluster
}

/** A filled node. `restart` returns milliseconds since the start of its new process, `firstReadMs` first. */
interface Restartable extends AsyncDisposable {
  restart(): Promise<Record<string, number>>
}

type Prepare = (build: Build) => Promise<Restartable>

const CASES: Readonly<Record<string, Prepare>> = {
  'single node, 100 rows': (build) => singleNode(build, 100),
  'single node, 1 million rows': (build) => singleNode(build, 1_000_000),
  'killed follower, 1 million rows': (build) => follower(build, 1_000_000),
}

export const restart: Suite = {
  name: 'restart',
  summary: 'time until a restarted node serves reads; with --base in turns with another build',
  async run(options) {
    const ours = { checkout: join(import.meta.dirname, '../../..'), BenchCluster }
    const base = options.base === undefined ? undefined : await loadBuild(options.base)
    const results: Result[] = []
    for (const [name, prepare] of Object.entries(CASES)) {
      if (!options.selects(name)) continue
      options.progress(`${name}: filling`)
      await using ourNode = await prepare(ours)
      await using baseNode = base && (await prepare(base))
      results.push(...(await measure(options, name, baseNode ? [ourNode, baseNode] : [ourNode])))
    }
    return results
  },
}

async function loadBuild(checkout: string): Promise<Build> {
  const module = await importFromBase(checkout, 'cluster/cluster.js')
  return { checkout, ...(module as Pick<Build, 'BenchCluster'>) }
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
  const [ours, base] = (await inTurns(options, measurements)) as [Result, Result?]
  if (!base) return [ours]
  const ratio = ours.extra!['firstReadMs']! / base.extra!['firstReadMs']!
  return [
    { ...base, name: `${name}, base` },
    { ...ours, reference: `${ratio.toFixed(2)}x the time of the base` },
  ]
}

async function singleNode({ checkout }: Build, rows: number): Promise<Restartable> {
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

async function follower(build: Build, rows: number): Promise<Restartable> {
  const cluster = await build.BenchCluster.start()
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

async function restartFollower(cluster: BenchCluster): Promise<Record<string, number>> {
  await using client = await cluster.connect()
  const index = ((await cluster.leader(client)) + 1) % cluster.nodes.length
  await cluster.kill(index)
  const beganMs = performance.now()
  await cluster.startNode(index)
  const readyMs = performance.now() - beganMs
  // The process has reported that it has started. The first read confirms it.
  const readFrom = cluster.nodes[index]!.nodeId
  await client.query('SELECT max(k) FROM kv', [], { consistency: 'stale', readFrom })
  return { firstReadMs: performance.now() - beganMs, readyMs }
}
