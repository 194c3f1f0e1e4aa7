import { expect, test } from 'vitest'
import { systemClock } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'
import { ShortWriteTime } from '../../../../packages/core/sql/src/writer/short-write-time.ts'

const ENDLESS = 'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n'
const LIMITS = { shortWriteMs: 50, shortWriteSteps: 2 ** 40, statementTimeLimitMs: 1_000 }

test.each([
  { cpuShare: 1, isBesideLongWrite: false, endMs: 50, wasStarved: false },
  { cpuShare: 1 / 2, isBesideLongWrite: false, endMs: 100, wasStarved: false },
  { cpuShare: 1 / 100, isBesideLongWrite: false, endMs: 200, wasStarved: true },
  { cpuShare: 1, isBesideLongWrite: true, endMs: 500, wasStarved: false },
  { cpuShare: 1 / 3, isBesideLongWrite: true, endMs: 1_000, wasStarved: false },
])(
  'with $cpuShare of a core (beside a long write: $isBesideLongWrite), an attempt lasts $endMs ms',
  async ({ cpuShare, isBesideLongWrite, endMs, wasStarved }) => {
    // Each of the engine's polls takes a millisecond.
    let nowMs = 0
    using engine = await createEngine({ monotonicMs: () => ++nowMs })
    using store = engine.createStore('main')
    using connection = store.connect({ profile: 'reader' })
    const clock = { ...systemClock, nowMs: () => nowMs, cpuMs: () => nowMs * cpuShare }
    const time = new ShortWriteTime(engine, clock, LIMITS as NodeLimits)
    const startedMs = nowMs
    const run = (): unknown => connection.exec(ENDLESS)
    expect(() => time.limit(startedMs, isBesideLongWrite, run)).toThrow('interrupted')
    expect(nowMs - startedMs).toBeCloseTo(endMs, -1)
    expect(time.wasStarved).toBe(wasStarved)
  },
)
