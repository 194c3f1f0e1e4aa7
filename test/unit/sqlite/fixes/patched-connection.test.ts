// Failures that leave a connection of SQLite 3.55.0 in a wrong state without the patches in
// wasm/patches.

import { expect, test } from 'vitest'
import { openDatabase } from '../support.ts'

test('a failed ADD COLUMN leaves the restrictions of the connection in place', async () => {
  using database = await openDatabase()
  using writer = database.store.connect({
    view: 'speculative',
    writable: true,
    profile: 'writer',
    valueBytesMax: 2000,
  })
  writer.exec('create table t (a int) strict; insert into t values (1)')
  // The name exceeds the limit only in the query that checks the default, which doubles its quotes.
  const name = `[${'"'.repeat(1200)}]`
  expect(() => writer.exec(`alter table t add column ${name} int default 5`)).toThrow(
    'out of memory',
  )
  expect(() => writer.exec('pragma writable_schema = on')).toThrow('cannot be set')
})

test('a statement that expires between two rows does not start over', async () => {
  using database = await openDatabase()
  const { writer } = database
  writer.exec(
    'create table t (a int, twice int as (2 * a)) strict; insert into t values (1), (2), (3)',
  )
  using statement = writer.prepare('select twice from t').statement!
  expect(statement.step(1).rows).toEqual([[2]])
  // A change of such a setting expires all statements.
  writer.exec('pragma recursive_triggers = on')
  expect(() => statement.step(10)).toThrow(expect.objectContaining({ name: 'SQLITE_ABORT' }))
})
