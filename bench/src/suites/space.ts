import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { medianOf } from '@quorumlite/harness/median'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { fillDatabase, rowsOf } from '@quorumlite/harness/sample-database'
import { MIB } from '../cluster/large-database.ts'
import { repeated, scaleSize, type Result, type Suite, type SuiteOptions } from '../suite.ts'

const DATABASE_MIB = 1_024
const ROWS_PER_UPDATE = 64
const SAMPLE_MS = 250

/** The values cannot be compressed, so the pages are the least that a disk can hold. */
export const space: Suite = {
  name: 'space',
  summary: 'disk usage under random updates, relative to the size of the data',
  run: (options) => repeated(options, 'random updates', () => measureUpdates(options)),
}

async function measureUpdates(options: SuiteOptions): Promise<Result> {
  const { seconds, progress } = options
  const databaseMib = scaleSize(DATABASE_MIB, options)
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  await fillDatabase(client, databaseMib, progress)
  const ratios: number[] = []
  const sample = (): void => void ratios.push(blockMib(cluster, 0) / databaseMib)
  const sampler = setInterval(sample, SAMPLE_MS)
  let rows = 0
  try {
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;) {
      await updateRandomRows(client, databaseMib)
      rows += ROWS_PER_UPDATE
    }
  } finally {
    clearInterval(sampler)
  }
  sample()
  const extra = {
    medianOfData: medianOf(ratios),
    peakOfData: Math.max(...ratios),
    updatedOfData: rows / rowsOf(databaseMib),
  }
  return { name: 'random updates', opsPerSecond: rows / seconds, extra, reference: 'bar: 1.5' }
}

async function updateRandomRows(client: Client, databaseMib: number): Promise<void> {
  const keys = Array.from({ length: ROWS_PER_UPDATE }, () =>
    Math.floor(Math.random() * rowsOf(databaseMib)),
  )
  await client.execute(
    'UPDATE kv SET v = randomblob(length(v)) WHERE k IN (SELECT value FROM json_each(?))',
    [JSON.stringify(keys)],
  )
}

function blockMib(cluster: ProcessCluster, i: number): number {
  const directory = join(cluster.directoryOf(i), 'storage', 'blocks')
  // LevelDB deletes files meanwhile.
  const sizes = readdirSync(directory).map(
    (name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0,
  )
  return sizes.reduce((sum, size) => sum + size, 0) / MIB
}
