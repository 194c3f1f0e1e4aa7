// Copies the ledger. The copy must have the content that the ledger had at one log position; `checkJournals` and the SQLite model
// verify that.

import type { Client, Transaction } from '@quorumlite/client'
import { dumpOf, formatRows, LEDGER, TABLES } from './schema.ts'

const COPY = 'copy'

export interface CopyRead {
  readonly journal: readonly number[]
  readonly content: string
}

/** Replaces the last copy and reads the new one. `onStart` is called before the copy: all earlier writes must be in it. */
export async function copyLedger(client: Client, onStart: () => void): Promise<CopyRead> {
  await client.dropDatabase(COPY, { ifExists: true })
  onStart()
  await client.copyDatabase(LEDGER, COPY)
  return client.database(COPY).transaction(readContent, { readOnly: true, timeoutMs: 3_000 })
}

export async function readContent(tx: Transaction): Promise<CopyRead> {
  const content: string[] = []
  let journal: number[] = []
  for (const table of TABLES) {
    const rows = (await tx.query(dumpOf(table))).map((row) => Object.values(row))
    if (table === 'journal') journal = rows.map(([, number]) => Number(number))
    content.push(formatRows(table, rows))
  }
  return { journal, content: content.join('\n') }
}
