// Fills a database to a given size, and inspects database files.

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { promisify } from 'node:util'
import type { Database } from '@quorumlite/client'

const PAGE_BYTES = 4096
/** One row for each page. */
const ROW_BYTES = 4000
/** Few enough for the time limit of a statement on a busy machine. */
const ROWS_PER_WRITE = 1_024

export function rowsOf(databaseMib: number): number {
  return (databaseMib * 2 ** 20) / PAGE_BYTES
}

/** Creates `kv(k, v)` with keys from 0 and incompressible values. Each row fills a page. */
export async function fillDatabase(
  client: Database,
  databaseMib: number,
  progress: (words: string) => void,
): Promise<void> {
  const rows = rowsOf(databaseMib)
  await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
  for (let from = 0; from < rows; from += ROWS_PER_WRITE) {
    if (from % (64 * ROWS_PER_WRITE) === 0)
      progress(`filling: ${Math.round((100 * from) / rows)} %`)
    const last = Math.min(from + ROWS_PER_WRITE, rows) - 1
    await client.execute(
      `INSERT INTO kv(k,v) WITH RECURSIVE n(i) AS (SELECT ${from} UNION ALL SELECT i+1 FROM n WHERE i<${last})
       SELECT i, randomblob(${ROW_BYTES}) FROM n`,
    )
  }
}

/** Runs SQL with the `sqlite3` of PATH. Returns its rows, with `|` between the values. */
export async function runShell(path: string, sql: string): Promise<string> {
  return (await promisify(execFile)('sqlite3', ['-init', '/dev/null', path, sql])).stdout.trim()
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
