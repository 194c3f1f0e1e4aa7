import { describe, expect, test } from 'vitest'
import { PublishedIndex } from '../../../../packages/core/sql/src/client/published-index.ts'

describe('the published index', () => {
  test('calls each waiter once, in order, or its `expire` after the deadline', () => {
    const published = new PublishedIndex(3)
    const seen: string[] = []
    const timeout = (deadlineMs: number): { deadlineMs: number; expire: () => void } => ({
      deadlineMs,
      expire: () => seen.push('late'),
    })
    published.whenPublished(3, () => seen.push('immediately'))
    published.whenPublished(5, () => seen.push('five'), timeout(100))
    published.whenPublished(4, () => seen.push('four'), timeout(100))
    published.whenPublished(9, () => seen.push('nine'), timeout(10))
    published.whenPublished(9, () => seen.push('nine without timeout'))
    published.advance(5)
    published.advance(4)
    expect(published.index).toBe(5)
    published.expire(9)
    published.expire(10)
    published.expire(1_000)
    published.advance(9)
    expect(seen).toEqual(['immediately', 'five', 'four', 'late', 'nine without timeout'])
    expect(published.waiting).toBe(0)
  })
})
