// Fills a large database.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import type { Client, Database } from '@quorumlite/client'

const PAGE_BYTES = 4096
/** One row for each page. */
const ROW_BYTES = 4000
/** Few enough for the time limit of a statement on a busy machine. */
const ROWS_PER_WRITE = 1_024

export const MIB: number = 2 ** 20

export function rowsOf(databaseMib: number): number {
  return (databaseMib * MIB) / PAGE_BYTES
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

const POLL_MS = 100

/** Waits until no node is writing a checkpoint. The log is trimmed then. */
export async function untilCheckpointed(client: Client): Promise<void> {
  for (;;) {
    const { nodes } = await clusterOf(client).status()
    if (!nodes.some(({ status }) => status?.storage.checkpointRunning)) return
    await pause(POLL_MS)
  }
}
