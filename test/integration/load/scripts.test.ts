// Scripts and database files as other tools write them, through `load` and the shell.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { afterAll, describe, expect, test } from 'vitest'
import { readImage } from '../../../packages/cli/src/load/database-image.ts'
import { FakeTerminal, startShell } from '../../support/fake-terminal.ts'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 43, nodes: 1 })
const directory = makeDirectory('scripts')
afterAll(() => removeDirectory(directory))

const all = async (sql) => [...(await on.run(on.db.query(sql, [], { values: true })))]

async function load(script, options) {
  const image = await readImage(Readable.from([script]), options)
  await on.run(on.client.importDatabase(on.db.name, image, { replace: true }))
}

async function shell(script) {
  const terminal = new FakeTerminal({ isTTY: false })
  const { exit } = startShell(on.cluster, terminal, { database: on.db.name })
  terminal.input.end(script)
  if ((await on.run(exit)) !== 0) throw new Error(terminal.errors.join('\n'))
  return terminal.text
}

const SCRIPT = "create table t (v);\r\ninsert into t values ('5 €\r\n;\n')"
const D1 = `PRAGMA defer_foreign_keys=TRUE;
CREATE TABLE berth (port_id integer references port (id));
INSERT INTO berth VALUES (1);
CREATE TABLE port (id integer primary key);
INSERT INTO port VALUES (1);`

describe.each(Object.entries({ load, shell }))('%s', (_, run) => {
  test.each([SCRIPT, `\ufeff${SCRIPT}`, Buffer.from(`\ufeff${SCRIPT}`, 'utf16le')])(
    'keeps the line endings in a value (%#)',
    async (script) => {
      await run(script)
      expect(await all('select v from t')).toEqual([['5 €\r\n;\n']])
    },
  )

  test.each([
    ['begin;\ncreate table t (v unique);\n/* a\n*/ insert into t\nvalues (1), (1);', /line 4/],
    ["create table t (v);\n\ninsert into t values ('a);\n".padEnd(9000, 'b'), /line 3/],
    [`select 1;\nselect 1 x ${'y'.repeat(9000)};`, /line 2/],
    ['select 1;\n-- a\rcreate table t (v);\r', /line 2 ends without a line feed/],
    [Buffer.from("select 1;\nselect '\x80';", 'latin1'), /line 2 .*windows-1252/],
    ['--\n-- PostgreSQL database dump\n--\n\nSET lock_timeout = 0;', /pg_dump/],
    ['PGDMP\x01\x0e\0', /pg_dump/],
  ])('explains a failure briefly (%#)', async (script, message) => {
    const error = await run(script).catch((error) => error)
    expect(error.message).toMatch(message)
    expect(error.message.length).toBeLessThan(600)
  })
})

test('the shell points to load for a script that only load can run', async () => {
  await expect(shell(`.mode csv\n${D1}`)).rejects.toThrow(/at line 4[^]*quorumlite load/)
  await load(D1)
  expect(await all('select * from berth')).toEqual([[1]])
})

test('load reads gzip and legacy encodings', async () => {
  await load(gzipSync(SCRIPT))
  expect(await all('select v from t')).toEqual([['5 €\r\n;\n']])
  const ansi = Buffer.from("create table t as select '\x80 \x93a\x94' as v", 'latin1')
  await load(ansi, { encoding: 'windows-1252' })
  expect(await all('select v from t')).toEqual([['€ “a”']])
  const image = await readImage(Buffer.from(SCRIPT))
  await load(gzipSync(await buffer(image.stream())))
  expect(await all('select v from t')).toEqual([['5 €\r\n;\n']])
})

test('strings in double quotes are accepted by load, and stay errors afterward', async () => {
  await load(`create table job (state check (state in ("open", "job")));
    create table log (v);
    create index job_open on job (state) where state = "open";
    create view labelled as select "job-" || "state" as label from job;
    create trigger logging after insert on job begin insert into log values ("it's new"); end;
    insert into job values ("open");`)
  for (const sql of ["insert into job values ('job')", 'vacuum', 'alter table log rename to l'])
    await on.run(on.db.execute(sql))
  expect(await all('select * from labelled order by 1')).toEqual([['job-job'], ['job-open']])
  expect(await all('select * from l')).toEqual([["it's new"], ["it's new"]])
  await expect(shell('select "stat" from job;')).rejects.toThrow('single quotes')
})

test('a schema whose only double quotes are strings is converted too', async () => {
  await load('create view greeting as select "hello" as word')
  expect(await all('select word from greeting')).toEqual([['hello']])
})

test("libSQL's RANDOM ROWID is named, in a script and in a file", async () => {
  const hint = expect.stringContaining('RANDOM ROWID')
  await expect(load('create table t (v) RANDOM ROWID')).rejects.toMatchObject({ hint })
  const edited = `create table t (v); pragma writable_schema = on;
    update sqlite_schema set sql = sql || ' RANDOM ROWID'`
  const message = expect.stringContaining('libSQL')
  await expect(load(edited)).rejects.toMatchObject({ message, hint })
})

test('.import loads the exact output of the shell', async () => {
  await shell(`create table a (i integer, r real, t text, b blob);
    insert into a values (9223372036854775807, 2, '', x'00'), (1, 3, '007', null), (null, null, null, null);`)
  const file = join(directory, 'a b.csv')
  // The fake terminal drops carriage returns.
  writeFileSync(file, (await shell('.mode csv-exact\nselect * from a;')).replaceAll('\n', '\r\n'))
  await shell(`.import "${file}" copy --exact`)
  const cells = (table) => all(`select quote(i), quote(r), quote(t), quote(b) from ${table}`)
  expect(await cells('copy')).toEqual(await cells('a'))
  await expect(shell(`\n.import "${file}" copy --skip 1`)).rejects.toThrow(/--skip.*at line 2/)
})

test('.import in a script reports a skipped title on standard error', async () => {
  const file = join(directory, 'title.csv')
  writeFileSync(file, 'Stock of May\n\nitem,qty\nx,1\n')
  const terminal = new FakeTerminal({ isTTY: false })
  const { exit } = startShell(on.cluster, terminal, { database: on.db.name })
  terminal.input.end(`.import "${file}" stock`)
  expect(await on.run(exit)).toBe(0)
  expect(terminal.errors).toEqual(['skipped 2 lines above the header'])
  expect(terminal.text).toBe('')
})
