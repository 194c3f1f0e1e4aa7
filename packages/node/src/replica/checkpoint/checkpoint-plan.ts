import type { RangeWrite } from '@quorumlite/pages'
import type { PinnedDatabase } from '@quorumlite/sql'

export interface ChangedDatabase extends PinnedDatabase {
  /** Only pages that changed after this version are written. 0: all of them. */
  readonly sinceVersion: number
  /** Written before its pages, if it does not begin with the pages that it has on disk. */
  readonly base?: RangeWrite
}

export interface CheckpointPlan {
  /** Forks that begin with the last checkpoint of their source. Written before that changes. */
  readonly forks: readonly RangeWrite[]
  /** In the order of their ids, so that a source precedes its forks. */
  readonly changed: readonly ChangedDatabase[]
}

/**
 * Decides what a checkpoint writes. A new fork shares the blocks of its source. `checkpointed`: the
 * version that the disk has of each database. `damaged`: databases whose page map cannot be used.
 */
export function planCheckpoint(
  databases: readonly PinnedDatabase[],
  checkpointed: ReadonlyMap<number, number>,
  damaged: ReadonlySet<number>,
): CheckpointPlan {
  const byId = new Map(databases.map((pinned) => [pinned.database, pinned]))
  const forks: RangeWrite[] = []
  const changed: ChangedDatabase[] = []
  for (const pinned of databases.toSorted((a, b) => a.database - b.database)) {
    const { database, version, origin } = pinned
    const sinceVersion = checkpointed.get(database)
    if (damaged.has(database)) {
      changed.push(asWhole(pinned))
    } else if (sinceVersion !== undefined) {
      // Most of many databases have not changed, and each costs two messages between the threads.
      if (sinceVersion !== version) changed.push({ ...pinned, sinceVersion })
    } else if (origin && byId.get(origin.database)?.version === origin.version) {
      const base = allPages(database, origin.database)
      changed.push({ ...pinned, sinceVersion: origin.version, base })
    } else {
      let source = origin?.database
      while (source && !checkpointed.has(source)) source = byId.get(source)?.origin?.database
      if (source) forks.push(allPages(database, source))
      changed.push(
        source ? { ...pinned, sinceVersion: checkpointed.get(source)! } : asWhole(pinned),
      )
    }
  }
  return { forks, changed }
}

export function asWhole(pinned: PinnedDatabase): ChangedDatabase {
  return { ...pinned, sinceVersion: 0, base: allPages(pinned.database, undefined) }
}

function allPages(database: number, source: number | undefined): RangeWrite {
  return { database, pgno: 1, throughPgno: Infinity, source }
}
