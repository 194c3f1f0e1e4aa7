import { describe, expect, test } from 'vitest'
import { FragmentedCommits } from '../../../../packages/core/node/src/replica/state-machine/fragmented-commits.ts'

describe('fragments of a commit', () => {
  const fragment = (
    commitId: number,
    ordinal: number,
    database = 1,
  ): Parameters<FragmentedCommits['add']>[0] => ({
    database,
    term: 1,
    commitId,
    ordinal,
    pages: new Uint8Array(1),
  })
  const commit = (
    commitId: number,
    count: number,
    sequence = 5,
  ): Parameters<FragmentedCommits['find']>[1] => ({ commitId, count, sequence })

  test('are joined when they are complete and in order', () => {
    const fragments = new FragmentedCommits()
    fragments.enterTerm(1)
    expect(fragments.add(fragment(1, 0), 10, 5)?.indexes).toEqual([10])
    expect(fragments.find(1, commit(1, 2))).toBeUndefined()
    expect(fragments.add(fragment(1, 1), 12, 5)?.indexes).toEqual([10, 12])
    expect(fragments.add(fragment(2, 1, 2), 13, 0)).toBeUndefined()
    expect(fragments.firstIndex).toBe(10)
    expect(fragments.find(1, commit(1, 2, 6))).toBeUndefined()
    expect(fragments.find(1, commit(3, 2))).toBeUndefined()
    const whole = fragments.find(1, commit(1, 2))!
    expect(whole.indexes).toEqual([10, 12])
    fragments.complete(whole)
    expect(fragments.firstIndex).toBe(Infinity)
    expect(fragments.takeDiscarded()).toEqual([])
  })

  test('of an earlier term are discarded, and reported as discarded', () => {
    const fragments = new FragmentedCommits()
    fragments.enterTerm(1)
    fragments.add(fragment(1, 0), 10, 5)
    fragments.enterTerm(2)
    expect(fragments.firstIndex).toBe(Infinity)
    expect(fragments.takeDiscarded()).toEqual([1])
    expect(fragments.takeDiscarded()).toEqual([])
    expect(fragments.add(fragment(1, 1), 12, 5)).toBeUndefined()
  })

  test('are discarded if one is missing', () => {
    const fragments = new FragmentedCommits()
    fragments.enterTerm(1)
    fragments.add(fragment(1, 0), 10, 5)
    expect(fragments.add(fragment(1, 2), 11, 5)).toBeUndefined()
    expect(fragments.firstIndex).toBe(Infinity)
    expect(fragments.takeDiscarded()).toEqual([1])
  })
})
