// A database file of any size for `load`, and the commands that move such files.

import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '../leftovers.ts'
import { MIB } from './large-database.ts'
import { ProcessCluster, runCommand } from './process-cluster.ts'

/** Ten rows fill a page. Half of each is random, and the other half compresses. */
const ROWS_PER_MIB = 2_560
const ROWS_PER_WRITE = 10_000
const PAGE_MEMORY_BYTES = 256 * MIB

export interface SampleFile extends Disposable {
  readonly path: string
  readonly mib: number
  /** `item(id, count, tag, body)` has the ids from 1 to this. */
  readonly rows: number
}

/** Fills a node of its own, and exports that. */
export async function makeSampleFile(
  mib: number,
  progress: (words: string) => void,
): Promise<SampleFile> {
  await using cluster = await ProcessCluster.start(1, () => withPageMemory(PAGE_MEMORY_BYTES))
  const client = await cluster.connect()
  const rows = Math.round(mib * ROWS_PER_MIB)
  await client.execute('CREATE TABLE item(id INTEGER PRIMARY KEY, count, tag, body)')
  for (let done = 0; done < rows; done += ROWS_PER_WRITE) {
    if (done % (50 * ROWS_PER_WRITE) === 0)
      progress(`a file of ${mib} MiB: ${Math.round((100 * done) / rows)} %`)
    await client.execute(
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
       INSERT INTO item(count, tag, body)
       SELECT 1000, hex(randomblob(12)), randomblob(170) || printf('%.190c', '.') FROM n`,
      [Math.min(ROWS_PER_WRITE, rows - done)],
    )
  }
  const directory = makeDirectory('sample')
  const path = join(directory, 'sample.db')
  await moveFile(cluster, 'export', 'main', path)
  return { path, mib, rows, [Symbol.dispose]: () => removeDirectory(directory) }
}

export function withPageMemory(bytes: number): { args: string[] } {
  return { args: ['--limit', `pageMemoryBytes=${Math.round(bytes)}`] }
}

export async function moveFile(
  cluster: ProcessCluster,
  command: 'load' | 'export',
  database: string,
  path: string,
): Promise<void> {
  const connection = cluster.peers.flatMap((address) => ['--connect', address])
  await runCommand(command, path, '--db', database, ...connection, '--secret', cluster.secretFile)
}
