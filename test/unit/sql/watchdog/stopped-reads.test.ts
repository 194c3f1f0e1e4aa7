import { expect, test } from 'vitest'
import { SLOW_STATEMENTS } from '../../../../bench/src/hostile/slow-statements.ts'
import { openLeaderWithReaders } from '../support/reader-services.ts'

test.each(['instr', 'common table expressions'])(
  '%s leaves the SQL worker, and is stopped in a reader thread',
  async (name) => {
    using worker = (await openLeaderWithReaders({ limits: { readerTimeLimitMs: 20 } })).worker
    const requestId = worker.query(SLOW_STATEMENTS[name]!)
    await worker.clock.advance(20)
    expect(worker.refusal(requestId).message).toContain('(limit readerTimeLimitMs)')
  },
)
