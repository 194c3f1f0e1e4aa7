import type { Catalog } from '@quorumlite/client'
import { ArchiveError } from '../api/archive-error.ts'
import type { Moment } from '../api/results.ts'
import type { Layout } from '../objects/layout.ts'
import { PastState } from '../read/past-state.ts'
import { TimelineReader } from '../read/timeline-reader.ts'

/** False if it is certain that no database was written, created or dropped between the end of the log and the present. */
export async function hasChanged(layout: Layout, end: Moment, present: Catalog): Promise<boolean> {
  try {
    const reader = await TimelineReader.open(layout)
    const name = reader.catalogs.findLast(({ index }) => index <= end.index)
    if (!name) return true
    const past = await PastState.at(reader, name, { index: end.index })
    if (past.lastDatabaseId !== present.nextDatabaseId - 1) return true
    if (past.databases.size !== present.databases.length) return true
    for (const { id, sequence } of present.databases)
      if (!past.databases.has(id) || (await past.describe(id)).sequence !== sequence) return true
    return false
  } catch (error) {
    if (error instanceof ArchiveError) return true
    throw error
  }
}
