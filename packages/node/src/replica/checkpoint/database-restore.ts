import type { GroupStorage } from '@quorumlite/storage'
import { packPages, type SqlClient } from '@quorumlite/sql'
import { StateMachine } from '../state-machine/state-machine.ts'

/** Called during a restore with the number of pages that are loaded. */
export type OnRestoreProgress = (progress: {
  readonly pages: number
  readonly pagesTotal: number
}) => void

/** The tables of the last checkpoint. A node that has just joined has none. */
export function readState({ checkpoint }: GroupStorage, clusterId: Uint8Array): StateMachine {
  return checkpoint
    ? StateMachine.decode(checkpoint.state)
    : new StateMachine(clusterId, new Uint8Array(0))
}

/** Replaces the databases of the SQL worker by those of the last checkpoint. It verifies their checksums. */
export async function restoreDatabases(
  storage: GroupStorage,
  sql: SqlClient,
  state: StateMachine,
  onProgress?: OnRestoreProgress,
): Promise<void> {
  const databases = [...state.databases.all()]
  const pagesTotal = databases.reduce((pages, database) => pages + database.pageCount, 0)
  let pages = 0
  sql.send({ kind: 'resetDatabases' })
  sendSizeLimits(sql, state)
  for (const { id, name, family, pageCount, checksum } of databases) {
    sql.send({ kind: 'createDatabase', database: id, name, family })
    for await (const batch of storage.readPages(id)) {
      const packed = packPages(batch)
      sql.send({ kind: 'restorePages', database: id, pages: packed }, [packed.bytes.buffer])
      pages += batch.length
      onProgress?.({ pages, pagesTotal })
    }
    sql.send({ kind: 'finishRestore', database: id, pageCount, checksum })
  }
}

function sendSizeLimits(sql: SqlClient, { databases }: StateMachine): void {
  sql.send({ kind: 'setSizeLimit', database: 0, pagesMax: databases.defaultPagesMax })
  for (const { id: database, pagesMax } of databases.all()) {
    if (pagesMax > 0) sql.send({ kind: 'setSizeLimit', database, pagesMax })
  }
}
