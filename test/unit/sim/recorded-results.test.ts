import { expect, test } from 'vitest'
import { checkRecordedResult } from '../../sim/full/checks/recorded-results.ts'

const RESULT = Uint8Array.of(1, 2, 3)
const KEY = { session: 7, sequenceNumber: 1, lowWatermark: 1 }

/** Checks a response from entry 10, with this record in the session table. */
function check(record: object, result: Uint8Array = RESULT): string | undefined {
  const state = { sessions: { lookup: () => record } }
  const gateway = { nodeId: 1, state }
  return checkRecordedResult(gateway as never, KEY, { kind: 'recorded', index: 10, result })
}

const recorded = (index: number) => ({
  kind: 'completed',
  request: { sequenceNumber: 1, index, result: RESULT },
})

test('a response has to equal the recorded result', () => {
  expect(check(recorded(10))).toBeUndefined()
  expect(check({ kind: 'belowWatermark' })).toBeUndefined()
  expect(check({ kind: 'new' })).toContain('no result is recorded')
  expect(check(recorded(11))).toContain('recorded for entry 11')
  expect(check(recorded(10), Uint8Array.of(1, 2))).toContain('another result')
  expect(check(recorded(10), Uint8Array.of(1, 2, 4))).toContain('another result')
})
