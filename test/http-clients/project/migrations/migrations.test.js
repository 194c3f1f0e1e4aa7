// Each tool rebuilds a table whose children have ON DELETE CASCADE: once in a local file, and once
// through the gateway. Both must end with the same schema and the same rows.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createClient } from '@libsql/client'
import { CONFIG, DATABASE, GATEWAY, TOKEN } from '../gateway.js'

const cwd = import.meta.dirname
const FILE = join(cwd, 'local.db')
const SETUP = `CREATE TABLE author (id integer not null primary key, name text);
  CREATE TABLE book (id integer not null primary key, author_id integer references author (id) on delete cascade);
  insert into author values (1, 'ann'), (2, 'bob'); insert into book values (1, 1), (2, 1), (3, 2)`
/** The tables in which the tools note their progress have times in them. */
const OBJECTS = `select type, name, sql from sqlite_schema
  where tbl_name like 'author%' or tbl_name = 'book' order by name`

const env = { ...process.env, PYTHONPATH: join(cwd, 'python_modules') }
const run = (program, ...args) => execFileSync(program, args, { cwd, env, timeout: 120_000 })
const script = (tool) => (url) => run(process.execPath, 'rebuild.js', tool, url)
const go = (tool) => (url) => run('go/tools', tool, url)
const withToken = `${CONFIG.url}?authToken=${TOKEN}`
const rqlite = `rqlite://${DATABASE}:${TOKEN}@${new URL(GATEWAY).host}?x-connect-insecure=true`

const TOOLS = {
  Alembic: {
    rebuild: (url) => run('python3', 'rebuild-alembic.py', url),
    remote: CONFIG.url.slice(0, -1),
  },
  'golang-migrate over libSQL': { rebuild: go('golang-migrate'), remote: withToken },
  'golang-migrate over rqlite': { rebuild: go('golang-migrate'), remote: rqlite },
  goose: { rebuild: go('goose'), remote: withToken },
  GORM: { rebuild: go('gorm'), remote: withToken },
  Knex: { rebuild: script('knex') },
  // MikroORM puts its CREATE INDEX into one text with a pragma, of which libSQL runs only the pragma.
  MikroORM: { rebuild: script('mikro-orm') },
  Payload: {
    create: (url) => run(process.execPath, 'rebuild.js', 'payload', url, 'create'),
    rebuild: script('payload'),
    child: 'author_books',
  },
}

async function dump(config) {
  const db = createClient(config)
  const rowsOf = async (sql) => (await db.execute(sql)).rows.map((row) => Array.from(row))
  const schema = await rowsOf(OBJECTS)
  const rows = {}
  for (const [type, name] of schema)
    if (type === 'table') rows[name] = await rowsOf(`select * from "${name}" order by 1`)
  db.close()
  return { schema, rows }
}

async function migrate({ create, rebuild }, config, url) {
  const db = createClient(config)
  const { rows } = await db.execute(
    "select name from sqlite_schema where type = 'table' and name not like 'sqlite%'",
  )
  await db.migrate(rows.map(({ name }) => `drop table "${name}"`))
  await (create ? create(url) : db.executeMultiple(SETUP))
  db.close()
  const before = await dump(config)
  rebuild(url)
  const after = await dump(config)
  assert.notDeepEqual(after.schema, before.schema)
  return after
}

for (const [name, tool] of Object.entries(TOOLS)) {
  await test(`${name} rebuilds a parent table as in a local file`, async () => {
    for (const suffix of ['', '-wal', '-shm']) rmSync(FILE + suffix, { force: true })
    const local = await migrate(tool, { url: `file:${FILE}` }, `file:${FILE}`)
    const remote = await migrate(tool, CONFIG, tool.remote ?? CONFIG.url)
    assert.equal(remote.rows[tool.child ?? 'book'].length, 3)
    assert.deepEqual(remote, local)
  })
}
