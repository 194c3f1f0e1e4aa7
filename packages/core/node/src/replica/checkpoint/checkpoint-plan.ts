import type { RangeWrite } from '@quorumlite/pages'
import type { PinnedDatabase } from '@quorumlite/sql'

export interface ChangedDatabase extends PinnedDatabase {
  /** Only pages that changed after this version are written. */
  readonly sinceVersion: number
  /**
   * Written before the database's pages, if they do not build on its own root. It replaces all
   * pages: by those of another database, or by none.
   */
  readonly base?: RangeWrite
}

/**
 * Decides what a checkpoint writes on top of the roots of the databases. They are written in the
 * order of their ids, so a source precedes its new clones. If the source has not changed since a
 * clone was made, the clone also shares the source's new blocks.
 */
export function planCheckpoint(databases: readonly PinnedDatabase[]): ChangedDatabase[] {
  const versions = new Map(databases.map(({ database, version }) => [database, version]))
  // Unchanged databases are skipped. They are usually the majority if there are many, and each
  // would cost two messages between the threads.
  const changed = databases.filter(({ version, rootVersion }) => version !== rootVersion)
  return changed
    .sort((a, b) => a.database - b.database)
    .map((pinned): ChangedDatabase => {
      const { database, rootVersion, origin } = pinned
      if (!origin || versions.get(origin.database) !== origin.version) {
        return { ...pinned, sinceVersion: rootVersion }
      }
      const base = { database, pgno: 1, throughPgno: Infinity, source: origin.database }
      return { ...pinned, sinceVersion: origin.cloneVersion, base }
    })
}
