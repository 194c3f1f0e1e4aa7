// A read-only transaction that stays open across checkpoints and collections. It reads most of its pages at the end, when they may be in
// an old root only.

import type { Database, QueryOptions } from '@quorumlite/client'
import { readContent } from './database-copy.ts'
import type { History } from './history.ts'

export async function readSlowly(
  database: Database,
  where: Pick<QueryOptions, 'readFrom'>,
  pause: () => Promise<void>,
  history: History,
): Promise<void> {
  await database.transaction(
    async (tx) => {
      const [row] = await tx.query('select max(rowid) as place from journal')
      await pause()
      const read = await readContent(tx)
      const [before, after] = [Number(row?.['place']), read.journal.length]
      if (before !== after)
        history.violations.push(`a long read saw ${before} writes, then ${after}`)
      history.journals.push({ from: 1, numbers: read.journal })
      history.longReads.push(read)
    },
    { readOnly: true, timeoutMs: 3_000, ...where },
  )
}
