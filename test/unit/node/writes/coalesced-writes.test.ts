import {
  decodeRecordedResult,
  encodeRecordedResult,
  encodeResultList,
  coalesceWrites,
  encodeWrite,
  decodeResultList,
  decodeEntryPayload,
  encodeParameters,
} from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import type { WriteOutcome } from '../../../../packages/core/node/src/replica/writes/pending-writes.ts'
import {
  applyAll,
  requests,
  setRole,
  beginLeading,
  executed,
  report,
  foreign,
  foreignCommit,
  key,
  kinds,
  log,
  OK,
  proposals,
  publish,
  session,
  state,
  submit,
  writes,
} from '../support/leading-writer.ts'

// Writes with consecutive sequence numbers are one request if each of them can be admitted.

beforeEach(beginLeading)

const FAILED = encodeRecordedResult({ kind: 'notExecuted' })
const RESULTS = encodeResultList([OK, FAILED, OK])

function kindOf(outcome: WriteOutcome): string {
  return outcome.kind === 'failure' ? outcome.error.code : decodeRecordedResult(outcome.result).kind
}

/** Writes 1 to 3 in one request. Returns the outcome of all as one, or of each. */
function submitCoalesced(): string[] {
  const inserts = [1, 2, 3].map((value) => {
    const statement = { sql: 'INSERT INTO t VALUES (?)', parameters: encodeParameters([value]) }
    return encodeWrite({ database: 'main', statements: [statement], foreignKeysOff: false })
  })
  const outcomes: string[] = []
  const operation = { kind: 'execute', writes: coalesceWrites(inserts) } as const
  writes.submit(key(1), operation, (outcome, position) => {
    if (position !== undefined) outcomes.push(`${1 + position}: ${kindOf(outcome)}`)
    else if (outcome.kind === 'failure') outcomes.push(`all ${outcome.error.code}`)
    else {
      const results = decodeResultList(outcome.result, 3).map(decodeRecordedResult)
      outcomes.push(...results.map(({ kind }) => `one of all: ${kind}`))
    }
  })
  return outcomes
}

function commit(): void {
  proposals.flush()
  applyAll()
  publish()
}

describe('coalesced writes', () => {
  test('are executed, committed and answered together', () => {
    const outcomes = submitCoalesced()
    expect(requests.map(({ command }) => command)).toMatchObject([
      { kind: 'execute', database: 1, count: 3 },
    ])
    executed(0, { result: RESULTS })
    proposals.flush()
    const { body } = decodeEntryPayload(log.at(-1)!.data)
    expect(body).toMatchObject({ kind: 'commit', value: { request: key(1), count: 3 } })
    expect(outcomes).toEqual([])
    applyAll()
    expect(outcomes).toEqual(['one of all: ok', 'one of all: notExecuted', 'one of all: ok'])
    expect(writes.pendingCount).toBe(0)
    // Each write has its own recorded result.
    expect([1, 2, 3].map((number) => submit(number).list)).toEqual([
      ['ok'],
      ['notExecuted'],
      ['ok'],
    ])
    expect(requests).toHaveLength(1)
  })

  test('complete later copies of their requests', () => {
    submitCoalesced()
    const copy = submit(2)
    const outcome = submit(3, { kind: 'outcome' })
    expect(requests).toHaveLength(1)
    executed(0, { result: RESULTS })
    commit()
    expect([copy.list, outcome.list]).toEqual([['notExecuted'], ['ok']])
  })

  test.each([
    ['one of them is in progress', () => void submit(3), [], [1, 1, 1]],
    ['one of them is completed', () => foreign(foreignCommit(0, 2)), ['2: ok'], [1, 1]],
    [
      'its session is unknown',
      () => foreign({ kind: 'closeSession', value: { session } }),
      [1, 2, 3].map((number) => `${number}: SESSION_EXPIRED`),
      [],
    ],
    ['queues are closed', () => writes.closeQueues(), [], []],
  ])('are admitted one by one if %s', (_, before, outcomes, counts) => {
    before()
    expect(submitCoalesced()).toEqual(outcomes)
    expect(requests.map(({ command }) => (command as { count?: number }).count)).toEqual(counts)
  })

  test('are answered one by one if the SQL worker splits them', () => {
    const outcomes = submitCoalesced()
    const copy = submit(3)
    requests[0]!.answer({ kind: 'writesSplit' })
    const run = (requestId: number, over: object): void => {
      const base = {
        kind: 'executed',
        requestId,
        database: 1,
        epoch: 0,
        term: 1,
        isFragmented: false,
      }
      report({
        ...base,
        speculation: 0,
        pages: new Uint8Array(0),
        others: [],
        ...over,
      })
    }
    run(1, { result: OK, others: [{ requestId: 2, result: FAILED }] })
    run(3, { result: OK })
    commit()
    expect(outcomes).toEqual(['1: ok', '2: notExecuted', '3: ok'])
    expect(copy.list).toEqual(['ok'])
    expect(writes.pendingCount).toBe(0)
  })

  test('are executed again one by one if their entry is rejected', () => {
    const outcomes = submitCoalesced()
    executed(0, { result: RESULTS })
    foreign(foreignCommit(0, 2))
    proposals.flush()
    applyAll()
    publish()
    expect(kinds()).toContain('abortSpeculation')
    // Write 2 was committed by another leader.
    expect(requests.slice(1).map(({ command }) => command.kind)).toEqual(['execute', 'execute'])
    expect(outcomes).toEqual(['2: ok'])
    executed(1, { epoch: 1 })
    executed(2, { epoch: 1 })
    commit()
    expect(outcomes).toEqual(['2: ok', '1: ok', '3: ok'])
  })

  test('fail at the end of the term, including copies of their requests', () => {
    const outcomes = submitCoalesced()
    const copy = submit(2)
    setRole('follower')
    writes.endTerm()
    expect(outcomes).toEqual(['all NOT_LEADER'])
    expect(copy.list).toEqual(['NOT_LEADER'])
    expect(writes.pendingCount).toBe(0)
  })

  test('lose their results one by one as the client acknowledges them', () => {
    submitCoalesced()
    executed(0, { result: RESULTS })
    commit()
    submit(4, { kind: 'outcome' })
    const body = {
      kind: 'keepSessions',
      value: { sessions: [session], lowWatermarks: [3] },
    } as const
    foreign(body)
    expect(state.sessions.encode()[0]?.records.map(({ sequenceNumber }) => sequenceNumber)).toEqual(
      [3],
    )
    expect([2, 3, 4].map((number) => state.sessions.lookup(session, number).kind)).toEqual([
      'belowWatermark',
      'completed',
      'new',
    ])
  })
})
