import type { SqliteConnection } from '../api/storage.ts'

/** Runs `work` in a transaction, which is committed, or rolled back after an error. */
export async function inTransaction<T>(file: SqliteConnection, work: () => Promise<T>): Promise<T> {
  await file.runScript('begin')
  try {
    const result = await work()
    await file.runScript('commit')
    return result
  } catch (error) {
    if (file.inTransaction) await file.runScript('rollback')
    throw error
  }
}
