import { expect, test } from 'vitest'
import {
  changedPages,
  type RecentCommit,
  RecentCommits,
} from '../../../../packages/core/sql/src/execution/recent-commits.ts'

const commit = (version: number, more: Partial<RecentCommit> = {}): RecentCommit => ({
  before: String(version - 1),
  after: String(version),
  pageCountBefore: 3,
  pageCount: 3,
  pageNumbers: [2],
  encoded: new Uint8Array(1_024),
  ...more,
})

test('all databases share the limits, but an idle one keeps its last commit', () => {
  const commits = new RecentCommits()
  for (const version of [1, 2]) commits.add(1, commit(version))
  for (let version = 1; version <= 10_000; version++) commits.add(2, commit(version))
  expect(commits.between(1, '0', '2')).toBeUndefined()
  expect(commits.between(1, '1', '2')).toEqual([commit(2, { encoded: undefined })])
  expect(commits.between(2, '1000', '10000')).toBeUndefined()
  expect(commits.between(2, '2000', '10000')!.filter(({ encoded }) => encoded)).toHaveLength(4_096)
})

test('a truncation changes the removed pages, and a huge one affects only its own database', () => {
  const commits = new RecentCommits()
  commits.add(1, commit(1, { pageCountBefore: 5 }))
  commits.add(1, commit(2))
  commits.add(2, commit(1, { pageCountBefore: 1e9 }))
  expect(changedPages(commits.between(1, '0', '2')!)).toEqual([2, 4, 5, 2])
  expect(commits.between(2, '0', '1')).toBeUndefined()
})

test('an unrecorded change breaks the history', () => {
  const commits = new RecentCommits()
  for (const version of [1, 3]) commits.add(1, commit(version))
  expect(commits.between(1, '0', '3')).toBeUndefined()
  expect(commits.between(1, '2', '4')).toBeUndefined()
})
