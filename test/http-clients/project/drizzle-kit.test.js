// `drizzle-kit push` changes a table whose children have ON DELETE CASCADE.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { createClient } from '@libsql/client'
import { CONFIG } from './gateway.js'

const db = createClient(CONFIG)
const rowsOf = async (sql) => (await db.execute(sql)).rows.map((row) => Array.from(row))

function push(dialect, { name = "text('name')", constraints = '' }) {
  writeFileSync(
    'schema.js',
    `import { sql } from 'drizzle-orm'
     import { check, index, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
     export const author = sqliteTable('author', { id: integer('id').primaryKey({ autoIncrement: true }), name: ${name} },
       (t) => [${constraints}])
     export const book = sqliteTable('book', {
       id: integer('id').primaryKey(),
       author: integer('author').references(() => author.id, { onDelete: 'cascade' }),
     })`,
  )
  // The dialect `sqlite` has no field for a token.
  const credentials =
    dialect === 'turso' ? CONFIG : { url: `${CONFIG.url}?authToken=${CONFIG.authToken}` }
  writeFileSync(
    'drizzle.config.json',
    JSON.stringify({ dialect, schema: 'schema.js', dbCredentials: credentials }),
  )
  const { status, stdout, stderr } = spawnSync(
    'node_modules/.bin/drizzle-kit',
    ['push', '--force'],
    { encoding: 'utf8' },
  )
  return { status, output: stdout + stderr }
}

async function assertRowsKept() {
  const rows = await rowsOf(
    'select book.id, name from book join author on author.id = author order by 1',
  )
  assert.deepEqual(rows, [
    [1, 'ann'],
    [2, 'ann'],
    [3, 'bob'],
  ])
}

const NOT_NULL = "text('name').notNull().default('nobody')"
const nameColumn = () =>
  rowsOf(`select "notnull", dflt_value from pragma_table_info('author') where name = 'name'`)

await test('the dialect sqlite creates tables, and rebuilds one', async () => {
  assert.match(push('sqlite', {}).output, /Changes applied/)
  await db.executeMultiple(
    "insert into author values (1, 'ann'), (2, 'bob'); insert into book values (1, 1), (2, 1), (3, 2)",
  )
  assert.match(push('sqlite', { name: "text('name').default('x')" }).output, /Changes applied/)
  await assertRowsKept()
  assert.deepEqual(await nameColumn(), [[0, "'x'"]])
})

await test('the dialect turso alters a column', async () => {
  assert.match(push('turso', { name: NOT_NULL }).output, /Changes applied/)
  await assertRowsKept()
  assert.deepEqual(await nameColumn(), [[1, "'nobody'"]])
  assert.match(push('turso', { name: NOT_NULL }).output, /No changes detected/)
})

await test('the dialect turso rebuilds a table', async () => {
  const constraints = "check('short', sql`length(name) < 9`)"
  assert.match(push('turso', { name: NOT_NULL, constraints }).output, /Changes applied/)
  await assertRowsKept()
  await assert.rejects(db.execute("insert into author (name) values ('much too long')"), /CHECK/)
  await db.execute('delete from author where id = 1')
  assert.deepEqual(await rowsOf('select id from book'), [[3]])
})
