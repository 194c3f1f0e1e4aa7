// Whoever writes to a database controls the text of its schema. No sink or tool runs that as a script.

import type { Transaction } from 'quorumlite'
import {
  applyChangeset,
  type Change,
  type ChangeBatch,
  changes,
  enableChanges,
  toChangeset,
} from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { alterColumn } from '@quorumlite/client/internal'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { SEED } from '../../support/seed.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'
import { useCluster } from './support.ts'

const scene = useCluster({ seed: SEED })
const { execute, rows, run } = scene

const INJECTED_SQL = 'create table injected (a)'
const NAMES = "select name from sqlite_schema where name not glob 'sqlite_*' order by name"
const OBJECTS = ['by_a', 'by_b', 'logged', 'other', 't', 'v']

/** A string in `by_b` becomes a statement if it follows the open comment of `by_a` in a script. */
const CRAFTED = `create table t (a, b); create table other (a); insert into t values (1, 2);
  create index by_a on t (a); create index by_b on t (b) where b <> '*/; ${INJECTED_SQL}; --';
  create view v as select 1; create trigger logged after insert on t begin select 1; end;
  pragma writable_schema = on;
  update sqlite_schema set sql = sql || iif(name = 'by_a', ' /* open', char(0) || '; ${INJECTED_SQL}')`

async function load(script: string): Promise<void> {
  await run(
    scene.client.importDatabase(scene.db.name, await scriptToFile(script), { replace: true }),
  )
}

async function read(after: string): Promise<ChangeBatch[]> {
  const batches: ChangeBatch[] = []
  for await (const batch of changes(scene.db, { after, follow: false, lossless: true }))
    batches.push(batch)
  return batches
}

function textsOf(change: Change): string[] {
  if (change.op === 'reset') return change.schema.map(({ sql }) => sql)
  return change.op === 'schema' ? [change.sql] : []
}

/** The names in a copy by `applyChangeset`. A consumer that runs the texts of the feed as scripts has to get the same. */
function namesInCopy(batches: readonly ChangeBatch[]): unknown[] {
  using copy = new StockSqlite()
  using naive = new StockSqlite()
  applyChangeset(copy, toChangeset(batches))
  for (const sql of batches.flatMap((batch) => batch.changes).flatMap(textsOf)) naive.exec(sql)
  expect(naive.prepare(NAMES).all()).toEqual(copy.prepare(NAMES).all())
  return copy
    .prepare(NAMES)
    .all()
    .flatMap((row) => Object.values(row as object))
}

test.each(['/* x', '-- x', '-- x\n;', '/* y */ -- x'])(
  'ADD COLUMN does not copy the open comment %j into the schema',
  async (comment) => {
    const check = `check (a <> '*/\n); ${INJECTED_SQL}; --')`
    await run(enableChanges(scene.db))
    const first = await run(read('snapshot'))
    await execute(`create table t (a, ${check})`)
    await execute(`alter table t add column b ${comment}`)
    const column = comment.includes('y') ? 'b /* y */' : 'b'
    expect(await rows("select sql from sqlite_schema where name = 't'")).toEqual([
      [`CREATE TABLE t (a, ${column}, ${check})`],
    ])
    expect(namesInCopy([...first, ...(await run(read(first.at(-1)!.cursor)))])).toEqual(['t'])
  },
)

test('a file with a second statement in a text of its schema is not loaded', async () => {
  const script = `create table t (a); pragma writable_schema = on;
    update sqlite_schema set sql = sql || '; ${INJECTED_SQL}'`
  await expect(load(script)).rejects.toMatchObject({ code: 'UNSUPPORTED_DATABASE_FILE' })
})

test('a snapshot has only the statements that SQLite reads from a loaded file', async () => {
  await load(CRAFTED)
  await run(enableChanges(scene.db))
  expect(namesInCopy(await run(read('snapshot')))).toEqual(OBJECTS)
})

test('so has the change by which a table enters the feed', async () => {
  await load(CRAFTED)
  await run(enableChanges(scene.db, { tables: ['other'] }))
  const first = await run(read('snapshot'))
  await run(enableChanges(scene.db, { tables: ['other', 't'] }))
  const batches = [...first, ...(await run(read(first.at(-1)!.cursor)))]
  expect(namesInCopy(batches)).toEqual(OBJECTS.filter((name) => name !== 'v'))
})

test('the output of .schema creates these objects and no others', async () => {
  await load(CRAFTED)
  using copy = new StockSqlite()
  copy.exec(await scene.shell('.schema\n'))
  expect(copy.prepare(NAMES).all()).toEqual(OBJECTS.map((name) => ({ name })))
})

test('ALTER COLUMN rebuilds a table, and runs nothing else', async () => {
  await load(CRAFTED)
  const sql = 'alter table t alter column a to a text'
  // The SQLite of release 0.3 accepts a second statement, so its nodes can return such texts.
  const asOnOlderNode = (tx: Transaction): Transaction =>
    ({
      execute: tx.execute.bind(tx),
      query: async (text: string, parameters: []) =>
        (await tx.query<{ sql?: string }>(text, parameters)).map((row) =>
          row.sql ? { sql: `${row.sql.split('\0')[0]} /* */; ${INJECTED_SQL}` } : row,
        ),
      transaction: (work: (tx: Transaction) => Promise<void>) =>
        tx.transaction((inner) => work(asOnOlderNode(inner))),
    }) as unknown as Transaction
  await run(scene.db.transaction((tx) => alterColumn(asOnOlderNode(tx), sql, true)))
  expect((await rows(NAMES)).flat()).toEqual(OBJECTS)
  expect(await rows('select * from t')).toEqual([['1', 2]])
})

test('a text that builds of SQLite read differently is refused, and the feed goes on', async () => {
  await execute(`create table t (a); insert into t values (1);
    create virtual table f using fts4(a $a('), b); select 1`)
  await run(enableChanges(scene.db))
  const batches = await run(read('snapshot'))
  const all = batches.flatMap((batch) => batch.changes)
  expect(all.flatMap(textsOf)).toEqual(['CREATE TABLE t (a)', ''])
  expect(all.at(-1)).toMatchObject({ op: 'insert', table: 't' })
  expect(() => toChangeset(batches)).toThrow(/cannot safely run .*definition of table "f"/)
  expect(await scene.shell('.schema f\n')).toMatch(/^-- A definition was omitted.*\n$/)
})

test('applyChangeset refuses a step that does more than change the schema', () => {
  using copy = new StockSqlite()
  const sql = "create table t (a); attach ':memory:' as x"
  expect(() => applyChangeset(copy, [{ kind: 'schema', sql }])).toThrow(
    expect.objectContaining({ code: 'STATEMENT_REFUSED' }),
  )
  expect(copy.prepare(NAMES).all()).toEqual([])
})

test('the shadow table that FTS3 creates late makes no other statement a change of the schema', async () => {
  await execute('create virtual table f using fts3(a)')
  await run(enableChanges(scene.db))
  const { cursor } = (await run(read('snapshot'))).at(-1)!
  await execute("insert into f (f) values ('automerge=2'); pragma user_version = 1")
  expect((await run(read(cursor))).flatMap((batch) => batch.changes)).toEqual([])
})
