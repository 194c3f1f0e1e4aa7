import { expect, test } from 'vitest'
import { BY_OWNER, BY_PROJECT, TASKS, TASKS_OF } from '../../../support/statistics.ts'
import { openDatabase } from '../../sqlite/support.ts'
import { MAIN, openLeader } from '../support/sql-worker.ts'

test('the writer uses statistics that another leader has changed', async () => {
  using worker = await openLeader()
  using other = await openDatabase()
  const idsAfter = async (sql: string): Promise<unknown[]> => {
    other.writer.exec(`begin; ${sql}; commit`)
    worker.post({ kind: 'applyCommit', database: MAIN, pages: other.store.takeCommit()!.bytes })
    return (await worker.result(TASKS_OF)).rows.map(([id]) => id)
  }
  expect(await idsAfter(TASKS)).toEqual(BY_OWNER)
  expect(await idsAfter('analyze')).toEqual(BY_PROJECT)
})
