import type { GroupStorage, StoredPage } from '@quorumlite/storage'
import { packPages, type SqlClient } from '@quorumlite/sql'
import type { StateMachine } from '../state-machine/state-machine.ts'

/** Called during a restore with the number of pages that are loaded. */
export type OnRestoreProgress = (progress: {
  readonly pages: number
  readonly pagesTotal: number
}) => void

/**
 * Replaces the databases of the SQL worker by those on disk. `exact`: the pages are those of the
 * checkpoint, and checksums must match. Otherwise a checkpoint was interrupted, and the replay of
 * the log makes the databases consistent.
 */
export async function restoreDatabases(
  storage: GroupStorage,
  sql: SqlClient,
  state: StateMachine,
  exact: boolean,
  onProgress?: OnRestoreProgress,
): Promise<void> {
  const databases = [...state.databases.all()]
  const pagesTotal = databases.reduce((pages, database) => pages + database.pageCount, 0)
  let pages = 0
  sql.send({ kind: 'resetDatabases' })
  sendSizeLimits(sql, state)
  for (const { id, name, family, pageCount, checksum } of databases) {
    sql.send({ kind: 'createDatabase', database: id, name, family })
    let highestPgno = 0
    for await (const batch of storage.readPages(id)) {
      if (batch.length === 0) continue
      highestPgno = Math.max(highestPgno, batch.at(-1)?.pgno ?? 0)
      pages += batch.length
      sendPages(sql, id, batch)
      onProgress?.({ pages, pagesTotal })
    }
    // Pages of the interrupted checkpoint may lie beyond the older size. The replay sets the size.
    const restored = exact
      ? { pageCount, checksum }
      : { pageCount: Math.max(pageCount, highestPgno) }
    sql.send({ kind: 'finishRestore', database: id, ...restored })
  }
}

/**
 * Loads databases that were created after the last checkpoint and that the interrupted one has
 * written completely. Copies among them cannot be made again from their sources, whose pages may be
 * newer by now. The replay names them. Returns their ids.
 */
export async function restoreUnfinishedDatabases(
  storage: GroupStorage,
  sql: SqlClient,
  state: StateMachine,
): Promise<number[]> {
  const stored = await storage.databasesWithPages()
  const unfinished = stored.filter((database) => database >= state.databases.nextId)
  for (const database of unfinished) {
    sql.send({ kind: 'createDatabase', database, name: '', family: 0 })
    for await (const pages of storage.readPages(database)) {
      if (pages.length > 0) sendPages(sql, database, pages)
    }
  }
  return unfinished
}

/** Deletes the pages of all databases but these from disk. */
export async function deleteOtherPages(
  databases: ReadonlySet<number>,
  storage: GroupStorage,
): Promise<void> {
  for (const database of await storage.databasesWithPages()) {
    if (!databases.has(database)) await storage.dropDatabasePages(database)
  }
}

function sendSizeLimits(sql: SqlClient, { databases }: StateMachine): void {
  sql.send({ kind: 'setSizeLimit', database: 0, pagesMax: databases.defaultPagesMax })
  for (const { id: database, pagesMax } of databases.all()) {
    if (pagesMax > 0) sql.send({ kind: 'setSizeLimit', database, pagesMax })
  }
}

function sendPages(sql: SqlClient, database: number, batch: readonly StoredPage[]): void {
  const pages = packPages(batch)
  sql.send({ kind: 'restorePages', database, pages }, [pages.bytes.buffer])
}
