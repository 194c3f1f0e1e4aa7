import { expect, test } from 'vitest'
import {
  alteredTable,
  lackingFunction,
  toDeviceDefinition,
  visibleObjects,
  withoutHiddenKeys,
} from '../../../packages/extensions/sync/src/server/visible-schema.ts'

const isSynced = (table: string): boolean => ['a', 'b'].includes(table.toLowerCase())

function isKept(body: string, when = ''): boolean {
  const sql = `create trigger t after update of x, hidden on a ${when} begin ${body}; end`
  return (
    visibleObjects([{ type: 'trigger', name: 't', table: 'A', sql }], isSynced).triggers.length > 0
  )
}

test.each([
  'insert into hidden (x) values (1)',
  'insert or replace into "hidden" values (1)',
  'update or ignore hidden set x = 1',
  'delete from b; delete from [hidden]',
  'select 1 from main.hidden',
  'select 1 from b, (select 1), hidden',
  'select 1 from (b, hidden)',
  'select 1 from (hidden)',
  'select 1 from b left join hidden using (x)',
  'select 1 from b join a on (a.x = b.x), hidden',
  'update b set x = 1 from hidden',
  'select 1 where 1 in hidden',
  'insert into json_log (x) values (1)',
  'select (select 1 from /* b */ hidden)',
])('a trigger that names a hidden table is left out: %s', (body) => {
  expect(isKept(body)).toBe(false)
})

test('a trigger whose condition names a hidden table is left out', () => {
  expect(isKept('select 1', 'when exists (select 1 from hidden)')).toBe(false)
})

test.each([
  'insert into B (x, hidden) values (new.x, new.hidden)',
  'update or ignore b set x = 1, hidden = 2 where x in (1, 2)',
  "select raise(abort, 'from hidden') where new.x is distinct from old.x",
  'insert into b select x, hidden from a order by x, hidden on conflict (x) do update set x = 1, hidden = 2',
  'insert into b select x, hidden from a join b on 1 on conflict do update set x = 1, hidden = 2',
  'select 1 from a, (select x, hidden from main.b) as c, json_each(c.x, hidden) where coalesce(x, hidden)',
  'delete from b; select x, hidden from a',
])('a trigger that names only synced tables is kept: %s', (body) => {
  expect(isKept(body)).toBe(true)
})

test.each([
  ['x references hidden, y references b', 'x check (1), y references b'],
  ['x unique references "hidden" (id) not null', 'x unique check (1) not null'],
  [
    'x check (x > 0) references hidden on delete set null on update no action match full',
    'x check (x > 0) check (1)',
  ],
  ['x references hidden not deferrable default 1', 'x check (1) default 1'],
  [
    'x, y, constraint c foreign key (x, y) references hidden (p, q) deferrable initially deferred',
    'x, y, constraint c check (1)',
  ],
  ["x default 'references hidden'", "x default 'references hidden'"],
])('a foreign key to a hidden table is removed: %s', (columns, expected) => {
  const result = withoutHiddenKeys(`create table a (${columns})`, isSynced)
  expect(result.replaceAll('  ', ' ')).toBe(`create table a (${expected})`)
})

test('the table of an ALTER TABLE is found however it is written', () => {
  const statements = [
    'ALTER TABLE a add x',
    'alter /**/ table main . "a" add x',
    'drop table a',
    '',
  ]
  expect(statements.map(alteredTable)).toEqual(['a', 'a', undefined, undefined])
})

test.each([
  [
    "create table t (a check (a regexp 'x') not null, check (a > 1))",
    'create table t (a check (1) not null, check (a > 1))',
  ],
  [
    'create table t (a, constraint c check (if(1 = a, 2, 3)))',
    'create table t (a, constraint c check (1))',
  ],
  [
    'create table regexp (regexp vector(3), constraint regexp check (1 and regexp not null))',
    undefined,
  ],
])('only checks that call a function which devices lack are left out: %s', (sql, expected) => {
  const definition = toDeviceDefinition(sql, () => true)
  expect(definition).toBe(expected ?? sql)
  expect(lackingFunction(definition)).toBeUndefined()
})
