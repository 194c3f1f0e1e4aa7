// A table is a shadow table only if its virtual table has created it: see
// wasm/patches/01-check-shadow-table-ownership.patch.

import { dryRunMigrations } from 'quorumlite/admin'
import { changes, enableChanges } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { useCluster } from './support.ts'

const scene = useCluster({ seed: SEED })
const { execute, rows, run } = scene

/** Those of all modules. */
const SUFFIXES = 'config content data docsize idx node parent rowid segdir segments stat'.split(' ')

const DEFINITIONS = [
  'fts5(body)',
  "fts5(body, content='page_content', content_rowid='id')",
  'FTS5(body, CONTENT = [other], columnsize=0)',
  "fts5(body, content='')",
  'fts5(body, content=)',
  "fts5(body, c='', col='0')",
  '"fts5"(body, columnsize=0, columnsize=1, content_rowid=id)',
  "fts5(body, content='', contentless_delete=1)",
  "fts5(body, content='', contentless_unindexed=1)",
  "fts5(body, title UNINDEXED, content='', contentless_unindexed=1)",
  "fts5(body, title unindexed, content='', contentless_u=0)",
  'fts5(content, "content=x", columnsize, tokenize="unicode61 tokenchars \'content=\'")',
  'fts4(body)',
  'fts4(body, CONTENT="page_content")',
  "fts4(body, content='', matchinfo=fts3)",
  'fts4(content, matchinfo)',
  'fts3(body, content=other)',
  'rtree(id, x0, x1)',
  'geopoly(a)',
]

const tablesOfType = async (type: string): Promise<string[]> =>
  (
    await rows(`select lower(name) from pragma_table_list
      where type = '${type}' and name like 'page\\_%' escape '\\' order by 1`)
  ).flat() as string[]

/** The tables that get rows from the feed, with their numbers of rows. */
async function insertsAfter(after: string): Promise<{ counts: object; cursor: string }> {
  const counts: Record<string, number> = {}
  let cursor = after
  for await (const batch of changes(scene.db, { after, follow: false })) {
    cursor = batch.cursor
    for (const change of batch.changes) {
      if (change.op !== 'insert') continue
      counts[change.table.toLowerCase()] = (counts[change.table.toLowerCase()] ?? 0) + 1
    }
  }
  return { counts, cursor }
}

test.each(DEFINITIONS)('beside %s, all other tables are ordinary ones', async (definition) => {
  const createVirtual = `create virtual table "Page" using ${definition}`
  // What the module creates in an empty database is the reference.
  await execute(createVirtual)
  const created = await rows("select lower(name) from sqlite_schema where name like 'page_%'")
  const own = (created.flat() as string[]).toSorted()
  expect(await tablesOfType('shadow')).toEqual(own)
  for (const name of own)
    await expect(execute(`delete from ${name}`)).rejects.toThrow('may not be modified')

  // FTS3 creates this table later.
  const later = definition.startsWith('fts3') ? 'page_stat' : ''
  const ordinary = SUFFIXES.map((suffix) => `page_${suffix}`).filter(
    (name) => !own.includes(name) && name !== later,
  )
  const forEach = (sql: (name: string) => string): string => ordinary.map(sql).join(';')
  const create = forEach(
    (it) => `create table [${it.toUpperCase()}] (id integer primary key, body)`,
  )
  const insert = forEach((name) => `insert into ${name} (body) values ('a')`)
  const oneRowEach = Object.fromEntries(ordinary.map((name) => [name, 1]))
  await run(enableChanges(scene.db))

  for (const [order, script] of Object.entries({
    'after the virtual table': `${createVirtual}; ${create}`,
    'before it': `${create}; ${createVirtual}`,
    'by a rename': `${createVirtual}; ${forEach((it) => `create table x (id integer primary key, body); alter table x rename to ${it}`)}`,
  })) {
    // A request ends the temporary view, and with it what its connection remembers of the tables.
    await execute('drop table page; create temp view v as select 1; select 1')
    await execute(SUFFIXES.map((suffix) => `drop table if exists page_${suffix}`).join(';'))
    await execute(`${script}; ${insert}`)
    expect(await tablesOfType('table'), order).toEqual(ordinary)
    const snapshot = await run(insertsAfter('snapshot'))
    expect(snapshot.counts, order).toEqual(oneRowEach)
    await execute(insert)
    expect((await run(insertsAfter(snapshot.cursor))).counts, order).toEqual(oneRowEach)
  }
})

test('external content has triggers, is altered, and stays captured when its index is renamed', async () => {
  await run(enableChanges(scene.db))
  const { cursor } = await run(insertsAfter('snapshot'))
  await execute(`create virtual table words using fts5(body, content='page_content', content_rowid='id');
    create table page_content (id integer primary key, body);
    alter table words rename to page;
    create trigger indexed after insert on page_content begin insert into page (rowid, body) values (new.id, new.body); end;
    create view inbox as select 1 as body;
    create trigger received instead of insert on inbox begin insert into page_content (body) values (new.body); end;
    alter table page_content add column author;
    insert into inbox values ('quince')`)
  expect(await rows("select body from page('quince')")).toEqual([['quince']])
  expect((await run(insertsAfter(cursor))).counts).toEqual({ page_content: 1 })

  const migration = { name: '1', sql: 'delete from page_content' }
  const { tables } = await run(
    dryRunMigrations(scene.client, [migration], { database: scene.db.name, baseline: 'none' }),
  )
  expect(tables).toContainEqual({ name: 'page_content', rowsBefore: 1, rowsAfter: 0 })
})

test('a temporary virtual table has no shadow tables in the main schema', async () => {
  await execute('create table page_data (v); create table other (v)')
  await run(enableChanges(scene.db))
  const { cursor } = await run(insertsAfter('snapshot'))
  // The rename makes SQLite read the schema again.
  await execute(`create virtual table temp.page using fts5(v); alter table other rename to next;
    insert into main.page_data values (1)`)
  expect((await run(insertsAfter(cursor))).counts).toEqual({ page_data: 1 })
})

test('tables with the names of PRAGMA functions are in a snapshot', async () => {
  const names = ['table_list', 'table_xinfo', 'index_list', 'index_xinfo'].map(
    (it) => `pragma_${it}`,
  )
  for (const name of names)
    await execute(
      `create table ${name} (k primary key) without rowid; insert into ${name} values (1)`,
    )
  await run(enableChanges(scene.db))
  const { counts } = await run(insertsAfter('snapshot'))
  expect(counts).toEqual(Object.fromEntries(names.map((name) => [name, 1])))
})
