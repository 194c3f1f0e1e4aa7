import { expect, test } from 'vitest'
import { systemClock } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'
import { ShortWriteTime } from '../../../../packages/core/sql/src/writer/short-write-time.ts'

const ENDLESS =
  'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n'
const LIMITS = { shortWriteMs: 50, shortWriteSteps: 2 ** 40, statementTimeLimitMs: 1_000 }

test.each([
  { cpuShare: 1, pollMs: 1, place: 'shared', endMs: 50, wasStarved: false },
  { cpuShare: 1 / 2, pollMs: 1, place: 'shared', endMs: 100, wasStarved: false },
  { cpuShare: 1 / 100, pollMs: 1, place: 'shared', endMs: 200, wasStarved: true },
  { cpuShare: 1, pollMs: 0.25, place: 'alone', endMs: 50, wasStarved: false },
  { cpuShare: 1, pollMs: 8, place: 'alone', endMs: 508, wasStarved: false },
  { cpuShare: 1, pollMs: 8, place: 'beside', endMs: 508, wasStarved: false },
  { cpuShare: 1 / 3, pollMs: 20, place: 'beside', endMs: 1_000, wasStarved: false },
])(
  '$place, with $cpuShare of a core and $pollMs ms for 1,000 steps, an attempt lasts $endMs ms',
  async ({ cpuShare, pollMs, place, endMs, wasStarved }) => {
    let nowMs = 0
    using engine = await createEngine({ monotonicMs: () => (nowMs += pollMs) })
    using store = engine.createStore('main')
    const restore = store.restore()
    restore.put(1, engine.blankPage1())
    restore.finish(1)
    using connection = store.connect({ profile: 'reader' })
    const clock = { ...systemClock, nowMs: () => nowMs, cpuMs: () => nowMs * cpuShare }
    const time = new ShortWriteTime(engine, clock, LIMITS as NodeLimits)
    time.onRequest(1)
    time.onRequest(place === 'alone' ? 1 : 2)
    const startedMs = nowMs
    const run = (): unknown => connection.exec(ENDLESS)
    expect(() => time.limit(startedMs, place === 'beside', run)).toThrow('interrupted')
    expect(nowMs - startedMs).toBeCloseTo(endMs, -1)
    expect(time.wasStarved).toBe(wasStarved)
  },
)
