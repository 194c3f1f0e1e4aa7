import { splitSchemaChange, storedDefinition } from '@quorumlite/wire'
import { expect, test } from 'vitest'

test.each([
  "CREATE TABLE t (\n  a, -- first; really\n  b /* second; */ default ';'\n) /* last */",
  'CREATE TABLE sys$log(a, [b;c], "as", g as (a / 2))',
  'CREATE UNIQUE INDEX i ON t (a)',
  'CREATE VIEW v AS SELECT 4\n  / 2 AS\n  go, 1',
  'CREATE VIRTUAL TABLE f USING "FTS5"(a, tokenize="unicode61 tokenchars \'@#(;\'")',
  'CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; -- end;\n SELECT 2; END',
])('%j stays as it is, and loses what follows it', (sql) => {
  for (const rest of ['', ';', '; attach 1', ' -- a', ' /* a', '\0, b); attach 1', " ; '"])
    expect(storedDefinition(sql + rest)).toBe(sql)
  expect(splitSchemaChange(`; /* a */ ${sql} -- b\n;\n${sql};`)).toEqual([sql, sql])
})

test.each([
  '',
  "attach 'x' as x",
  "vacuum into 'x'",
  'pragma writable_schema = on',
  'create temp table t (a)',
  'create table t as select (1)',
  'create table t (a',
  "create view v as select 'a",
  'create trigger g after insert on t begin select 1;',
  "create virtual table z using zipfile('x')",
  'create virtual table f using fts4(a;\nattach x as x;\n)',
  ...['$a', '@a', ':a', '#a', '#1é', '$a::', '$a::b'].map(
    (name) => `create virtual table f using fts4(a ${name}(')); attach x as x; --'))`,
  ),
])('%j is refused', (sql) => {
  expect(storedDefinition(sql)).toBeUndefined()
  expect(splitSchemaChange(sql)).toBeUndefined()
  if (sql !== '') expect(splitSchemaChange(`drop table t; ${sql}`)).toBeUndefined()
})

test('a stored text cannot alter or drop', () => {
  expect(storedDefinition('drop table t')).toBeUndefined()
})

test.each(['go', ' GO -- a', '/', '/ /* a */'])(
  'the line %j does not end the statement for the sqlite3 shell',
  (line) => {
    const sql = storedDefinition(`create view v as select -- b\n${line}\n.shell x`)!
    expect(sql.split('\n')[1]).toBe(line.replace(/\S/, '/**/$&'))
    expect(storedDefinition(sql)).toBe(sql)
  },
)
