import { expect, onTestFinished, test, vi } from 'vitest'
import { WasmConnection } from '../../../../packages/core/sqlite/src/connection/wasm-connection.ts'
import { CapturedWorker } from '../support/captured-worker.ts'

test('the check of a migration takes as many statements for 50 tables as for one', async () => {
  using db = await CapturedWorker.open()
  const prepare = vi.spyOn(WasmConnection.prototype, 'prepare')
  onTestFinished(() => prepare.mockRestore())
  const countStatements = async (text: string): Promise<number> => {
    prepare.mockClear()
    expect(await db.send({ kind: 'migration', statements: [text] })).toEqual([expect.any(Array)])
    return prepare.mock.calls.length
  }
  const child = (i: number): string => `create table child${i} (id references parent);`
  await db.run('create table parent (id integer primary key)')
  const first = await countStatements(child(0))
  await db.run(Array.from({ length: 48 }, (_, i) => child(i + 1)).join(''))
  expect(await countStatements(child(49))).toBeLessThanOrEqual(first)
  const orphan = await db.send({
    kind: 'migration',
    statements: ['insert into child30 values (1)'],
  })
  expect(orphan).toEqual([
    expect.stringContaining('FOREIGN KEY constraint failed for row 1 of child30'),
  ])
})
