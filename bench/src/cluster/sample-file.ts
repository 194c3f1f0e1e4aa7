// Inspects SQLite database files.

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { promisify } from 'node:util'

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
