import { allowingQuotedStrings } from '@quorumlite/wire'
import { afterAll, expect, test } from 'vitest'
import { readCopy } from '../../../../packages/core/sql/src/execution/lineage/read-copy.ts'
import { openDatabase, rows } from '../../sqlite/support.ts'

const database = await openDatabase()
afterAll(() => database[Symbol.dispose]())
const { writer } = database
writer.exec(`create table t (id integer primary key, a, twice as (a || a), b, c);
  create index t_c on t (c, a);
  create table w (a, b, id primary key, c) without rowid;
  create table loose (a);
  create view v (id, a, b, c) as select id, b, a, c || '' from t;
  create virtual table f using fts5 (id, a, b, c);
  create table target (x, computed as (x), y);
  create table keyed (k integer primary key, y);
  with n (i) as (values (1), (2), (3)) insert into t select i, 'ta' || i, 'tb' || i, 'tc' || i from n;
  insert into w select 'w' || a, 'w' || b, id, 'w' || c from t;
  insert into f select id, 'f' || a, 'f' || b, 'f' || c from t`)

function describeCopy(sql: string): string | undefined {
  const copy = readCopy(writer, sql)
  const columns = copy?.columns.map(({ name, isUnchanged, sources }) => {
    const names = sources.map(({ table, column }) => `${table}.${column}`).sort()
    return `${name}=${isUnchanged ? names[0] : `(${names.join()})`}`
  })
  return copy && `${copy.target.schema}.${copy.target.table} ${columns!.join(' ')}`
}

test.each([
  ['insert into target select b, a from t;', 'main.target x=t.b y=t.a'],
  ['REPLACE INTO "Main".[Target] AS n (`Y`) SELECT A FROM v -- end', 'main.target y=t.b'],
  ['insert into target select coalesce(a, b), 1 from t /* open', 'main.target x=(t.a,t.b) y=()'],
  ['insert into target select twice, upper(c) from t', 'main.target x=t.twice y=(t.c)'],
  ['insert into target select id + 1, b || ?1 from w', 'main.target x=(w.id) y=(w.b)'],
  ['insert into keyed (oid, y) select rowid, a from loose', 'main.keyed k=loose.rowid y=loose.a'],
  ['insert into loose (rowid) select _rowid_ from t returning a', 'main.loose rowid=t.id'],
  ['insert into loose select a from t where 1 on conflict do nothing', 'main.loose a=t.a'],
  ['insert into loose select a from t union all select b from w', 'main.loose a=(t.a,w.b)'],
  ['insert into loose select value from json_each(?)', 'main.loose a=()'],
  ['insert into target select a, lower(b) from f', 'main.target x=f.a y=(f.b)'],
  [
    'with q (n) as (select c from t) insert or ignore into loose with r as (select n from q) select * from r',
    'main.loose a=t.c',
  ],
  ['create temp table if not exists t as select b as a, 1 n from t', 'temp.t a=t.b n=()'],
  ['create table c as select a, a from loose', 'main.c a=loose.a a:1=loose.a'],
  [allowingQuotedStrings('insert into target select "a", "z" from t'), 'main.target x=t.a y=()'],
  ['insert into loose values ((select max(a) from t))', undefined],
  ['create view c as select a from t', undefined],
  ['with q as (select 1) select * from q', undefined],
])('%s', (sql, expected) => expect(describeCopy(sql)).toBe(expected))

const SOURCES = [
  't',
  'w',
  'v',
  'f',
  '(select distinct * from w)',
  '(select * from t order by c limit 2)',
  '(select id, a, b, c from t union all select id, c, b, a from w)',
  '(select id, a, w.b, t.c from t join w using (id, a) union select id, a, b, c from f)',
  '(select t.id, w.a, t.b, w.c from t left join w on w.id = t.id + 0)',
]
const EXPRESSIONS = [
  'a',
  'b || c',
  'max(b) over ()',
  'group_concat(a)',
  '(select c from w where w.id = s.id)',
]

test.each(SOURCES)('names every column whose change alters a copy of %s', (source) => {
  for (const expression of EXPRESSIONS) {
    const query = `select ${expression} from ${source} s`
    const { sources, isUnchanged } = readCopy(writer, `insert into loose ${query}`)!.columns[0]!
    const named = sources.map(({ table, column }) => `${table}.${column}`)
    const before = rows(writer, query).flat()
    for (const table of ['t', 'w', 'f']) {
      for (const column of ['a', 'b', 'c']) {
        const stored = [null, ...rows(writer, `select ${column} from ${table}`).flat()]
        writer.exec(`begin; update ${table} set ${column} = ${column} || '!'`)
        const after = rows(writer, query).flat()
        writer.exec('rollback')
        const isNamed = named.includes(`${table}.${column}`)
        if (String(after) !== String(before)) expect(isNamed, query).toBe(true)
        if (isNamed && isUnchanged) expect(stored, query).toEqual(expect.arrayContaining(before))
      }
    }
  }
})
