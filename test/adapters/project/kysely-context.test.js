// In a process of its own, because it depends on the first use of AsyncLocalStorage.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import { Kysely, sql } from 'kysely'
import { createTestDatabase } from 'quorumlite/testing'

await test("Kysely's first transaction tells its own outer write from those of other callers", async (t) => {
  const database = await createTestDatabase({ client: { timeoutMs: 120_000 } })
  t.after(() => database.close())
  await database.execute('create table note (what)')
  const db = new Kysely({ dialect: new QuorumliteDialect({ database }) })
  const add = (to, what) => sql`insert into note values (${what})`.execute(to)
  let onOpen
  const other = new Promise((resolve) => (onOpen = resolve)).then(() => add(db, 'other'))
  const failing = db.transaction().execute(async (tx) => {
    onOpen()
    await add(tx, 'inner')
    await add(db, 'outer')
  })
  await assert.rejects(failing, { code: 'INVALID_ARGUMENT' })
  await other
  assert.deepEqual(await database.query('select what from note'), [{ what: 'other' }])
})
