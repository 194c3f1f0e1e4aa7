import { expect, test } from 'vitest'
import { createCsvWriter, needsEscaping } from '../../../packages/extensions/console/src/sql/csv.ts'
import {
  hasUnusedOff,
  isDestructive,
  splitScript,
  verbOf,
} from '../../../packages/extensions/console/src/sql/script.ts'

test.each([
  ['DELETE FROM t', 'delete', true],
  ['delete from t -- where x', 'delete', true],
  ["update t set a = (select 1 where b), c = 'where'", 'update', true],
  ['with old as (select 1 where 1) delete from t', 'delete', true],
  ['drop table t', 'drop', true],
  ['alter table t drop column a', 'alter', true],
  ['delete from t where a', 'delete', false],
  ['insert into t values (1) on conflict do update set a = 1', 'insert', false],
  ['explain query plan delete from t', 'explain', false],
])('%s has the verb %s; asks first: %s', (text, verb, asks) => {
  const [statement] = splitScript(text)
  expect([verbOf(statement!), isDestructive(statement!)]).toEqual([verb, asks])
})

test('CSV for a spreadsheet keeps text as text, and exact CSV changes nothing', () => {
  const values = ['=1', '+4915112345678', '00123', 1234567890123456789n, -5n, 2]
  expect(createCsvWriter(true).line(values)).toBe(
    "\ufeff'=1,'+4915112345678,'00123,'1234567890123456789,-5,2.0\r\n",
  )
  expect(createCsvWriter(false).line(values)).toBe(
    '=1,"+4915112345678","00123",1234567890123456789,-5,2.0\r\n',
  )
  expect(values.map((value) => needsEscaping([['name'], [value]]))).toEqual([
    true,
    true,
    true,
    true,
    false,
    false,
  ])
})

test.each([
  ['PRAGMA foreign_keys=OFF', true],
  ["drop table t; pragma main.foreign_keys('no'); pragma foreign_keys; select 1", true],
  ['pragma foreign_keys = 0; drop table t', false],
  ['pragma foreign_keys = 0; pragma foreign_keys = on', false],
  ['pragma defer_foreign_keys = off', false],
])('%s turns foreign keys off for nothing: %s', (text, expected) => {
  expect(hasUnusedOff(splitScript(text))).toBe(expected)
})
