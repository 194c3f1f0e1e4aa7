import { normalizeSql, SqlNormalizer } from '@quorumlite/wire'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'

test.each([
  ["a in (1, 'x', -2.5e3, NULL, x'00', ?, ?3, $4)", 'a in (?, …)'],
  ['a IN(7) and b in (c, 1) and d in (select 1)', 'a IN(?, …) and b in (c, ?) and d in (select ?)'],
  ["insert into t values (1, 'a'), (2, null),\n(-3, 'c')", 'insert into t values (?, ?), …'],
  ['values (1), (2), (f(3)), (4) limit 1', 'values (?), …, (f(?)), … limit ?'],
  ['select -1, a - 1, a -1 where b = -.5', 'select ?, a - ?, a -? where b = ?'],
  ["select a is distinct from 'x', 'y' from t", 'select a is distinct from ?, ? from t'],
  ["select 1 from t, f('x') join u on a = 'y', v", 'select ? from t, f(?) join u on a = ?, v'],
  ["update t set a = 'x', (b, c) = ('y', 'z')", 'update t set a = ?, (b, c) = (?, ?)'],
  [
    "select 1 from (select 'x', 'y') order by 'a', 'b'",
    'select ? from (select ?, ?) order by ?, ?',
  ],
  ["select 1 from (values ('x', 'y'))", 'select ? from (values (?, ?))'],
  [
    "insert into t (a) values ('x') returning 'y', 'z'",
    'insert into t (a) values (?) returning ?, ?',
  ],
  ["select * from t where a = 'O'Brien' and b = 1", 'select * from t where a = ?…'],
  [
    'select /*legacy quotes*/ "t"."a" as "b", "x" from "t" where "c" = "y"',
    'select "t"."a" as "b", ? from "t" where "c" = ?',
  ],
])('%s', (sql, expected) => {
  expect(normalizeSql(sql, {})).toBe(expected)
})

test('the error of a statement reveals literals that are quoted wrongly', () => {
  const sql = "insert into t values ('O'Brien', 'O'Hara')"
  expect(normalizeSql(sql, { error: 'near "Brien": syntax error' })).toBe(
    'insert into t values (?…',
  )
})

test('a statement that may not have compiled keeps only keywords and known names', () => {
  const options = { isKnownName: (name: string) => ['t', 'a'].includes(name) }
  const sql = `select p@ss#w0rd, :A, ?2 from "T", 'u' where "x" = a and a in (1, 2) or $$x$$`
  const expected = 'select ?, :A, ?2 from "T", ? where ? = a and a in (?, …) or ?'
  expect(normalizeSql(sql, options)).toBe(expected)
  expect(normalizeSql(normalizeSql(sql, {}), options)).toBe(expected)
})

test.each([
  `/* ${'x'.repeat(100_000)} */ delete from users`,
  `select ${'1 + '.repeat(20_000)}1 from users`,
  "select * from 'users'",
  "select * from t, ('u', 'users')",
  "select * from t join u on a = b, main.'users'",
  "update or replace 'users' set a = 1",
  "insert into 'users' values (1)",
  "drop table if exists 'users'",
  "select 1 where 1 in 'users'",
  "select $a('), b from users --'",
  "select #a::1('), b from users --'",
  'delete /*legacy quotes*/ from "users"',
  "with a as (select 'x'y) delete from users; select 'unclosed",
])('statement %# cannot hide its table', (sql) => {
  expect(normalizeSql(sql, {})).toContain('users')
})

test('statements that differ only in literals, comments and list lengths are the same', async () => {
  const literal = fc.oneof(
    fc
      .string({ unit: fc.constantFrom(...'ab \'"-/*;(),\n'.split('')) })
      .map((it) => `'${it.replaceAll("'", "''")}'`),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
    fc.constant("x'AB'"),
  )
  const list = fc.array(literal, { minLength: 1 })
  await fc.assert(
    fc.property(literal, list, list, (value, values, rows) => {
      const sql = `with v(a) as (values (1), (${rows.join('), (')})) -- it's
        update t set a = ${value} /* ' */ where b in (${values.join()}) returning f(${value})`
      const normalizer = new SqlNormalizer(sql, {})
      let normalized
      while (normalized === undefined) normalized = normalizer.advance(3)
      expect(normalized).toBe(
        'with v(a) as (values (?), …) update t set a = ? where b in (?, …) returning f(?)',
      )
    }),
  )
})
