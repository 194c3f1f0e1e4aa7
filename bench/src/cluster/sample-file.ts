// A database file of any size for `load`, and the commands that move such files.

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { makeDirectory, removeDirectory } from '../leftovers.ts'
import { type ProcessCluster, runCommand } from './process-cluster.ts'

/** Ten rows fill a page. Half of each is random, and the other half compresses. */
const ROWS_PER_MIB = 2_560

export interface SampleFile extends Disposable {
  readonly path: string
  readonly mib: number
  /** `item(id, count, tag, body)` has the ids from 1 to this. */
  readonly rows: number
}

/** Runs SQL with the `sqlite3` of PATH. Returns its rows, with `|` between the values. */
export async function runShell(path: string, sql: string): Promise<string> {
  return (await promisify(execFile)('sqlite3', ['-init', '/dev/null', path, sql])).stdout.trim()
}

export async function makeSampleFile(
  mib: number,
  progress: (words: string) => void,
): Promise<SampleFile> {
  const rows = Math.round(mib * ROWS_PER_MIB)
  const directory = makeDirectory('sample')
  const path = join(directory, 'sample.db')
  progress(`writing a file of ${mib} MiB`)
  await runShell(
    path,
    `CREATE TABLE item(id INTEGER PRIMARY KEY, count, tag, body);
     WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
     INSERT INTO item(count, tag, body)
     SELECT 1000, hex(randomblob(12)), CAST(randomblob(170) || printf('%.190c', '.') AS BLOB) FROM n`,
  )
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

/** The SHA-256 of a database file, apart from the journal mode in the header. */
export async function digest(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256')
  let isFirst = true
  for await (const chunk of chunks) {
    hash.update(isFirst ? Buffer.from(chunk).fill(1, 18, 20) : chunk)
    isFirst = false
  }
  return hash.digest('hex')
}
