import type { PagePosition } from '@quorumlite/storage'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { Scrubber } from '../../../packages/node/src/replica/integrity/scrubber.ts'

test('a scrubber that is restarted again and again reaches the last page, and begins anew', async () => {
  const clock = createVirtualClock()
  const slices = 200
  let stored: PagePosition | undefined
  const read: number[] = []
  const inspectPages = ({ pgno } = { pgno: 0 }) => {
    read.push(pgno)
    const next = pgno + 1 < slices ? { database: 1, pgno: pgno + 1 } : undefined
    return { pages: [], corrupt: [], next }
  }
  for (let run = 0; run < 4; run++) {
    const scrubber = new Scrubber({
      position: { read: () => stored, store: (after: PagePosition) => void (stored = after) },
      storage: { inspectPages },
      sql: { request: () => ({ pages: 0 }) },
      databases: {},
      repair: {},
      clock,
      limits: { scrubBytesPerSecond: 1 << 20 },
      onFailure: (cause: unknown) => expect.fail(String(cause)),
    } as never)
    scrubber.start()
    await clock.advance(70_000)
    scrubber.stop()
  }
  expect(new Set(read).size).toBe(slices)
  expect(read.filter((pgno) => pgno === 0)).toHaveLength(2)
  expect(stored).toBeUndefined()
})
