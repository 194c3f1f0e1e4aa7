import type { RangeWrite } from '@quorumlite/pages'
import type { PinnedDatabase } from '@quorumlite/sql'

export interface ChangedDatabase extends PinnedDatabase {
  /** Only pages that changed after this version are written. */
  readonly sinceVersion: number
  /** Written before its pages, if it does not begin with its root. */
  readonly base?: RangeWrite
}

/**
 * Decides what a checkpoint writes on top of the roots of the databases, in the order of their ids.
 * So a source precedes its new forks, which share its new blocks too if it has not changed since.
 */
export function planCheckpoint(databases: readonly PinnedDatabase[]): ChangedDatabase[] {
  const versions = new Map(databases.map(({ database, version }) => [database, version]))
  // Most of many databases have not changed, and each costs two messages between the threads.
  const changed = databases.filter(({ version, rootVersion }) => version !== rootVersion)
  return changed
    .sort((a, b) => a.database - b.database)
    .map((pinned): ChangedDatabase => {
      const { database, rootVersion, origin } = pinned
      if (!origin || versions.get(origin.database) !== origin.version) {
        return { ...pinned, sinceVersion: rootVersion }
      }
      const base = { database, pgno: 1, throughPgno: Infinity, source: origin.database }
      return { ...pinned, sinceVersion: origin.forkVersion, base }
    })
}
