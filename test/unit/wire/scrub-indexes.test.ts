// Files that node:sqlite has written are scrubbed, and then checked by node:sqlite.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import {
  DELETED,
  indexedQueries,
  indexedWrites,
  integrityCheck,
  KINDS,
} from '../../support/indexed-tables.ts'
import { scaled } from '../../support/scale.mjs'
import { scrubbed } from '../../support/scrubbed-file.ts'
import { SEED } from '../../support/seed.ts'

function openFile(content: Uint8Array = new Uint8Array()) {
  const path = join(directoryForTest('scrub-indexes'), 'file.db')
  writeFileSync(path, content)
  const db = new DatabaseSync(path, { defensive: false })
  db.exec('pragma synchronous = off; pragma journal_mode = memory; pragma secure_delete = off')
  const all = (sql: string) => db.prepare(sql).all().map(Object.values)
  return Object.assign(db, { all, file: () => readFileSync(path) })
}

test.each(Object.keys(KINDS).map((name, i) => [name, ['none', 'full'][(SEED + i) % 2]!]))(
  'the index of %s keeps its entries and loses deleted ones, with auto_vacuum = %s',
  (name, mode) => {
    using original = openFile()
    original.exec(`pragma auto_vacuum = ${mode}`)
    for (const script of indexedWrites(name, SEED, scaled(15, { nightly: 300 })))
      original.exec(`begin; ${script}; commit`)
    const file = scrubbed(original.file())
    expect(file.indexOf(DELETED)).toBe(-1)
    using copy = openFile(file)
    const compare = () => {
      expect(copy.all('pragma integrity_check')).toEqual([['ok']])
      copy.exec(integrityCheck(name))
      for (const sql of indexedQueries(name)) expect(copy.all(sql), sql).toEqual(original.all(sql))
    }
    compare()
    // The copy can be changed like the original.
    const [[first]] = original.all(indexedQueries(name)[0]!) as [[string]]
    for (const db of [original, copy]) {
      if (!KINDS[name]!.storage) db.exec(`delete from ${name} where rowid = ${first}`)
      if (name !== 'boxes') db.exec(`insert into ${name} (${name}) values ('optimize')`)
    }
    compare()
  },
)

const SERIES = (count: number) =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})`

test.each(['fts5', 'fts4'])('a large %s index can make the file grow', (module) => {
  using original = openFile()
  // Without free space in its pages, the index is smaller than the rewritten one.
  original.exec(`pragma auto_vacuum = full; create virtual table t using ${module} (a, content='');
    ${module === 'fts5' ? "insert into t (t, rank) values ('pgsz', 65000);" : ''}
    ${SERIES(40_000)} insert into t (rowid, a) select i, 'all all ' || printf('%.60c', 'p') || hex(randomblob(40)) from n;
    insert into t (t) values ('optimize'); vacuum`)
  const file = scrubbed(original.file())
  if (module === 'fts5') expect(file.length).toBeGreaterThan(original.file().length)
  using copy = openFile(file)
  expect(copy.all('pragma integrity_check')).toEqual([['ok']])
  for (const term of ['all', `${'p'.repeat(60)}a*`, `all ${'p'.repeat(60)}ab*`]) {
    const sql = `select count(*), sum(rowid) from t where t match '${term}'`
    expect(copy.all(sql)).toEqual(original.all(sql))
  }
})

test('an index without live rows becomes empty, and a corrupt one is kept', () => {
  using original = openFile()
  original.exec(`create virtual table a using fts5 (v); create virtual table b using fts4 (v);
    create virtual table corrupt using fts5 (v); insert into corrupt values ('lost'); insert into corrupt values ('found');
    delete from corrupt_data where id = (select min(id) from corrupt_data where id > 10);
    insert into a values ('${DELETED}'); insert into b values ('${DELETED}'); delete from a where rowid = 1; delete from b where rowid = 1`)
  const file = scrubbed(original.file())
  expect(file.indexOf(DELETED)).toBe(-1)
  using copy = openFile(file)
  expect(copy.all('select * from corrupt_data')).toEqual(original.all('select * from corrupt_data'))
  copy.exec("drop table corrupt; insert into a values ('new'); insert into b values ('new')")
  expect(copy.all('pragma integrity_check')).toEqual([['ok']])
  expect(copy.all("select * from a('new'), b where b match 'new'")).toEqual([['new']])
})

test("the keys of deleted rows are not kept in a table's interior pages", () => {
  const fileWithout = (offset: number) => {
    using db = openFile()
    // The deleted keys differ, and each is the last one of its leaf.
    db.exec(`create table t (id integer primary key, v);
      ${SERIES(1500)} insert into t select (i - 300) * 1000003 + iif(i % 3 = 0, ${offset}, 0), zeroblob(1300) from n;
      delete from t where id % 1000003 <> 0`)
    return db.file()
  }
  const [first, second] = [scrubbed(fileWithout(1)), scrubbed(fileWithout(2))]
  expect(first.findIndex((byte, i) => byte !== second[i])).toBe(-1)
  using copy = openFile(first)
  expect(copy.all('pragma integrity_check')).toEqual([['ok']])
  copy.exec(`${SERIES(1500)} insert into t select (i - 300) * 1000003 + 1, zeroblob(900) from n`)
  expect(copy.all('pragma integrity_check')).toEqual([['ok']])
  expect(copy.all('select count(*) from t a join t b using (id)')).toEqual([[2500]])
})
