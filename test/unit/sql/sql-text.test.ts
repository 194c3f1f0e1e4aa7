import { expect, test } from 'vitest'
import { firstWord } from '../../../packages/sql/src/execution/sql-text.ts'

test.each([
  ['INSERT INTO t', 'insert'],
  [' \n\t-- a comment\n/* another; */ Update t', 'update'],
  ['/**//***/delete from t', 'delete'],
  ['-- nothing but a comment', ''],
  ['/* never closed', ''],
  ['; ;insert or fail', 'insert'],
  ['', ''],
  ['(SELECT 1)', ''],
])('the first word of %j is %j', (sql, word) => {
  expect(firstWord(sql)).toBe(word)
})

test('the time to skip comments is linear in their length', () => {
  expect(firstWord('/* */ '.repeat(100_000) + 'with')).toBe('with')
})
