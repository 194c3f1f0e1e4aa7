import { projectTable } from '@quorumlite/wire'
import { expect, test } from 'vitest'

const rules = {
  hidden: ['Secret'],
  problemOf: (expression: string) => (expression.includes('ours') ? 'unknown' : undefined),
  mayReference: (table: string, columns: readonly string[]) => ![table, ...columns].includes('no'),
}

test.each([
  ['(secret, a /* secret */ int not null) strict', '(a int not null) strict', []],
  ['(a, "SECRET" text unique check (a <= 1), b decimal(1, 2))', '(a, b decimal(1, 2))', []],
  [
    '(a check (a>=0) constraint c check ([secret] > 0) default -1, secret)',
    '(a check (a>=0) default -1)',
    ['t.a CHECK'],
  ],
  [
    "(a, secret, unique (a, 'secret') on conflict ignore primary key (a))",
    '(a, primary key (a))',
    ['t UNIQUE'],
  ],
  [
    '(a, secret, foreign key (secret) references p, check (secret(a)))',
    '(a, check (secret(a)))',
    ['t FOREIGN KEY'],
  ],
  [
    '(a references p (no) on delete set default not deferrable not null, secret)',
    '(a not null)',
    ['t.a FOREIGN KEY'],
  ],
  [
    '(a references p (secret) on update set null, secret)',
    '(a references p (secret) on update set null)',
    [],
  ],
  ['(a, c as (b), b generated always as (secret) virtual, secret)', '(a)', ['t.b', 't.c']],
  [
    '(a int generated always as (ours()) stored not null, secret)',
    '(a int not null)',
    ['t.a GENERATED'],
  ],
  [
    '(generated default (ours()) collate nocase, secret)',
    '(generated collate nocase)',
    ['t.generated DEFAULT'],
  ],
])('%s is projected to %s', (body, expected, names) => {
  const { sql, omitted } = projectTable('t', `CREATE TABLE t${body}`, rules)
  expect([sql, omitted.map(({ name }) => name)]).toEqual([`CREATE TABLE t ${expected}`, names])
})

test('a definition from which nothing is removed keeps its text', () => {
  const sql = 'CREATE TABLE t( -- note\n a, b as (a) stored)'
  const columns = new Map(Object.entries({ a: false, b: true }))
  expect(projectTable('t', sql, {})).toEqual({ sql, columns, omitted: [] })
})
