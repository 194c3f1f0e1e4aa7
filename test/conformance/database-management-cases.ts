import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { type DatabaseHarness, rowsOf } from './database-fixtures.ts'

export function testManagement(on: DatabaseHarness): void {
  test('are created, listed, independent, and dropped', async () => {
    const { client, db } = on
    const other = client.database(`${db.name}-other`)
    const names = async () => (await client.databases()).map(({ name }) => name).toSorted()
    const before = await names()
    await client.createDatabase(other.name)
    await expect(client.createDatabase(other.name)).rejects.toMatchObject({
      code: 'DATABASE_EXISTS',
    })
    await client.createDatabase(other.name, { ifNotExists: true })
    for (const each of [db, other]) await each.execute('create table item (id)')
    expect(await names()).toEqual([...before, other.name].toSorted())
    await client.dropDatabase(other.name)
    await expect(other.query('select 1')).rejects.toMatchObject({ code: 'DATABASE_NOT_FOUND' })
    await expect(client.createDatabase('../etc')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    })
  })

  test('are copied, and then change independently', async () => {
    const { client, db } = on
    const copy = client.database(`${db.name}-copy`)
    await db.execute('create table t as select 1 as v')
    await client.copyDatabase(db.name, copy.name)
    await copy.execute('update t set v = v + 1')
    expect([await rowsOf(db, 'select v from t'), await rowsOf(copy, 'select v from t')]).toEqual([
      [[1]],
      [[2]],
    ])
  })

  test('are exported as SQLite files, whose import overwrites tables only on request', async () => {
    const { client, db } = on
    const imported = client.database(`${db.name}-imported`)
    await db.execute('create table t as select 1 as v')
    const file = await buffer(db.export())
    expect(file.toString('latin1', 0, 15)).toBe('SQLite format 3')
    await client.importDatabase(imported.name, db.export())
    await imported.execute('update t set v = v + 1')
    for (const options of [undefined, { ifEmpty: true }, { replace: false }]) {
      const again = client.importDatabase(imported.name, file, options)
      await expect(again).rejects.toMatchObject({ code: 'DATABASE_EXISTS' })
    }
    const both = client.importDatabase(imported.name, file, { ifEmpty: true, replace: true })
    await expect(both).rejects.toMatchObject({ option: 'replace' })
    expect(await rowsOf(imported, 'select v from t')).toEqual([[2]])
    await client.importDatabase(imported.name, file, { replace: true })
    expect(await rowsOf(imported, 'select v from t')).toEqual([[1]])
  })

  test('reject writes that exceed their size limit', async () => {
    const { client, db } = on
    await client.setSizeLimit(1 << 20, { database: db.name })
    const large = 'create table t as select zeroblob(2e6)'
    await expect(db.execute(large)).rejects.toMatchObject({ code: 'DATABASE_FULL' })
    await expect(db.transaction((tx) => tx.execute(large))).rejects.toMatchObject({
      code: 'DATABASE_FULL',
    })
  })
}
