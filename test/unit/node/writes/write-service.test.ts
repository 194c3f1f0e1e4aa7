import {
  QuorumliteError,
  decodeEntryPayload,
  encodeRecordedResult,
  errorToFailure,
} from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import {
  OK,
  clock,
  state,
  proposals,
  writes,
  log,
  term,
  applied,
  sent,
  requests,
  session,
  beginLeading,
  setRole,
  enterTerm,
  clearSent,
  clearRequests,
  foreign,
  applyAll,
  publish,
  key,
  submit,
  insertInto,
  executed,
  kinds,
  foreignCommit,
} from '../support/leading-writer.ts'

beforeEach(beginLeading)

describe('a write', () => {
  test('is answered when its entry is committed, not when it was executed', () => {
    const answers = submit(1)
    executed(0)
    proposals.flush()
    expect(answers.list).toEqual([])
    applyAll()
    expect(answers.list).toEqual(['ok'])
  })

  test('that failed in SQL is recorded in the log, too', () => {
    submit(1)
    const failure = encodeRecordedResult({
      kind: 'failure',
      value: errorToFailure(new QuorumliteError('SQL_ERROR', 'no')),
    })
    executed(0, { pages: new Uint8Array(0), speculation: 0, result: failure })
    proposals.flush()
    const { body } = decodeEntryPayload(log.at(-1)!.data)
    expect(body).toMatchObject({ kind: 'commit', value: { request: key(1), baseSequence: 0 } })
    applyAll()
    expect(state.sessions.lookup(session, 1).kind).toBe('completed')
    expect(kinds()).toEqual([])
  })

  test('publishes its speculative commit', () => {
    submit(1)
    executed(0)
    proposals.flush()
    applyAll()
    expect(sent).toEqual([{ kind: 'publishCommit', database: 1, speculation: 1 }])
  })

  test('is based on the previous write, even if that is not published', () => {
    submit(1)
    submit(2)
    executed(0)
    executed(1)
    proposals.flush()
    const bases = log.slice(-2).map(({ data }) => {
      const { body } = decodeEntryPayload(data)
      return body.kind === 'commit' ? body.value.baseSequence : undefined
    })
    expect(bases).toEqual([0, 1])
  })

  test('shares its entry with the writes of the same transaction', () => {
    const answers = [1, 2, 3].map((number) => submit(number))
    executed(0, { others: [2, 3].map((requestId) => ({ requestId, result: OK })) })
    proposals.flush()
    const { body } = decodeEntryPayload(log.at(-1)!.data)
    const others = [2, 3].map((number) => ({ request: key(number), result: OK }))
    expect(body).toMatchObject({ value: { commit: { request: key(1) }, others } })
    applyAll()
    publish()
    expect(answers.map(({ list }) => list)).toEqual([['ok'], ['ok'], ['ok']])
    expect(kinds()).toEqual(['publishCommit'])
    expect(writes.pendingCount).toBe(0)
  })

  test('is executed again if its entry is rejected because of another write in it', () => {
    foreign({
      kind: 'openSession',
      value: { ttlMs: 60_000, peer: 'client', replacesUnused: false },
    })
    const other = { session: applied, sequenceNumber: 1, lowWatermark: 0 }
    const expired: string[] = []
    const answers = submit(1)
    writes.submit(other, insertInto('main'), (outcome) => {
      expired.push(outcome.kind === 'failure' ? outcome.error.code : 'recorded')
    })
    executed(0, { others: [{ requestId: 2, result: OK }] })
    foreign({ kind: 'closeSession', value: { session: other.session } })
    proposals.flush()
    applyAll()
    expect(kinds()).toEqual(['abortSpeculation'])
    expect(expired).toEqual(['SESSION_EXPIRED'])
    expect(requests).toHaveLength(3)
    executed(2, { epoch: 1 })
    proposals.flush()
    applyAll()
    publish()
    expect(answers.list).toEqual(['ok'])
  })

  test('and the others of its transaction are executed again if their epoch was aborted', () => {
    submit(1)
    submit(2)
    foreign(foreignCommit(0))
    executed(0, { others: [{ requestId: 2, result: OK }] })
    expect(requests).toHaveLength(4)
  })

  test('is not executed twice if a copy is in flight, and both are answered', () => {
    const first = submit(1)
    const second = submit(1)
    expect(requests).toHaveLength(1)
    executed(0)
    proposals.flush()
    applyAll()
    publish()
    const third = submit(1)
    expect([first.list, second.list, third.list]).toEqual([['ok'], ['ok'], ['ok']])
    expect(requests).toHaveLength(1)
  })

  test('fails if its session expired during the execution', () => {
    const answers = submit(1)
    const behind = submit(2)
    executed(0)
    executed(1)
    foreign({ kind: 'closeSession', value: { session } })
    proposals.flush()
    applyAll()
    publish()
    expect(answers.list).toEqual(['SESSION_EXPIRED'])
    expect(behind.list).toEqual(['SESSION_EXPIRED'])
    expect(kinds()).toEqual(['abortSpeculation'])
    expect(writes.pendingCount).toBe(0)
  })

  test('based on a rejected one is executed again in a new epoch', () => {
    foreign({
      kind: 'openSession',
      value: { ttlMs: 60_000, peer: 'client', replacesUnused: false },
    })
    const other = applied
    const expired: string[] = []
    writes.submit(
      { session: other, sequenceNumber: 1, lowWatermark: 0 },
      insertInto('main'),
      (outcome) => {
        expired.push(outcome.kind === 'failure' ? outcome.error.code : 'recorded')
      },
    )
    const answers = submit(1)
    executed(0)
    executed(1)
    foreign({ kind: 'closeSession', value: { session: other } })
    proposals.flush()
    applyAll()
    expect(kinds()).toEqual(['abortSpeculation'])
    expect(requests).toHaveLength(3)
    executed(2, { epoch: 1 })
    proposals.flush()
    applyAll()
    publish()
    expect(expired).toEqual(['SESSION_EXPIRED'])
    expect(answers.list).toEqual(['ok'])
    expect(sent.at(-1)).toEqual({ kind: 'publishCommit', database: 1, speculation: 3 })
  })

  test('of an aborted epoch is executed again, but an explicit transaction is lost', () => {
    const answers = submit(1)
    const commit = submit(2, { kind: 'commit', transaction: 7, database: 1 })
    foreign(foreignCommit(0))
    executed(0)
    executed(1)
    expect(requests).toHaveLength(3)
    expect(answers.list).toEqual([])
    expect(commit.list).toEqual(['TRANSACTION_LOST'])
  })

  test('of an aborted epoch has to be sent again if its upload has moved to the SQL worker', () => {
    const answers = submit(1, { ...writeOf(1), upload: new ArrayBuffer(1) })
    foreign(foreignCommit(0))
    executed(0)
    expect(requests).toHaveLength(1)
    expect(answers.list).toEqual(['UNAVAILABLE'])
  })

  test('does not get a result that is not kept if its entry is rejected', () => {
    const answers = submit(1)
    const result = {
      changes: 0,
      lastInsertRowid: new Uint8Array(0),
      columns: [],
      rowCount: 0,
      cells: new Uint8Array(1e5),
    }
    executed(0, { result: encodeRecordedResult({ kind: 'ok', value: { results: [result] } }) })
    foreign({ kind: 'closeSession', value: { session } })
    proposals.flush()
    applyAll()
    expect(answers.list).toEqual(['SESSION_EXPIRED'])
  })

  test('fails if its database is dropped during the execution', () => {
    const running = submit(1)
    const proposed = submit(2)
    executed(1)
    foreign({
      kind: 'dropDatabase',
      value: {
        name: 'main',
        request: { session: 0, sequenceNumber: 0, lowWatermark: 0 },
        ifExists: false,
      },
    })
    executed(0)
    proposals.flush()
    applyAll()
    publish()
    expect(running.list).toEqual(['DATABASE_NOT_FOUND'])
    expect(proposed.list).toEqual(['DATABASE_NOT_FOUND'])
    expect(kinds()).toEqual(['dropDatabase'])
  })

  test('to an unknown database is recorded as not executed, so that a late copy cannot run after a database of that name is created', () => {
    const refused = submit(1, insertInto('other'))
    expect(refused.list).toEqual([])
    proposals.flush()
    applyAll()
    publish()
    expect(refused.list).toEqual(['DATABASE_NOT_FOUND'])
    expect(state.sessions.lookup(session, 1).kind).toBe('completed')
    expect(submit(1, insertInto('other')).list).toEqual(['notExecuted'])
  })

  test('is refused if too many are pending or their size is too large, but a single large one is not', () => {
    const large = writeOf(900)
    expect(submit(1, large).list).toEqual([])
    expect(submit(2, large).list).toEqual(['TOO_MANY_REQUESTS'])
    for (const number of [3, 4, 5]) expect(submit(number).list).toEqual([])
    expect(submit(6).list).toEqual(['TOO_MANY_REQUESTS'])
    requests[0]!.answer({
      kind: 'refused',
      failure: errorToFailure(
        new QuorumliteError('DATABASE_NOT_FOUND', 'the database was dropped'),
      ),
    })
    expect(submit(2, large).list).toEqual([])
    writes.endTerm()
    writes.beginTerm(term)
    expect(submit(1, writeOf(5_000)).list).toEqual([])
  })
})

describe('a committed entry', () => {
  test('that is not the oldest speculative commit aborts speculation and is applied', () => {
    submit(1)
    executed(0)
    foreign(foreignCommit(0))
    expect(kinds()).toEqual(['abortSpeculation', 'applyCommit'])
  })

  test('with the index of a proposal but another term does not complete that proposal', () => {
    const answers = submit(1)
    executed(0)
    proposals.flush()
    // The entry of a new leader replaced the proposal before this node noticed the new term.
    log.pop()
    enterTerm(2)
    foreign(foreignCommit(0), 2)
    expect(kinds()).toEqual(['abortSpeculation', 'applyCommit'])
    publish()
    expect(answers.list).toEqual([])
    writes.endTerm()
    expect(answers.list).toEqual(['NOT_LEADER'])
  })

  test('is applied by a follower without an abort', () => {
    writes.endTerm()
    clearSent()
    foreign(foreignCommit(0))
    expect(kinds()).toEqual(['applyCommit'])
  })
})

describe('the end of a term', () => {
  test('fails all pending writes once, stops proposals and aborts speculation', () => {
    const running = submit(1)
    const proposed = submit(2)
    executed(1)
    writes.closeQueues()
    const held = submit(3)
    writes.endTerm()
    expect([running.list, proposed.list, held.list]).toEqual([
      ['NOT_LEADER'],
      ['NOT_LEADER'],
      ['NOT_LEADER'],
    ])
    expect(sent).toEqual([{ kind: 'setLeadership', term: 0, epochs: [{ database: 1, epoch: 1 }] }])
    const before = log.length
    proposals.flush()
    expect(log.length).toBe(before)
    // Results that the SQL worker reports later are ignored.
    executed(0)
    proposals.flush()
    expect(log.length).toBe(before)
    expect(running.list).toHaveLength(1)
  })

  test('does not affect entries in the log: a later copy gets the recorded result', () => {
    const answers = submit(1)
    executed(0)
    proposals.flush()
    writes.endTerm()
    clearSent()
    applyAll()
    publish()
    expect(answers.list).toEqual(['NOT_LEADER'])
    expect(kinds()).toEqual(['applyCommit'])
    expect(submit(1).list).toEqual(['ok'])
  })

  test('discards executions of the old term', () => {
    submit(1)
    writes.endTerm()
    enterTerm(2)
    expect(() => writes.beginTerm(2)).toThrow('an entry of the term is applied')
    foreign({ kind: 'keepSessions', value: { sessions: [], lowWatermarks: [] } })
    writes.beginTerm(2)
    executed(0, { term: 1 })
    const before = log.length
    proposals.flush()
    expect(log.length).toBe(before)
    // The client got an error and may retry, so the old request must not run again.
    expect(requests).toHaveLength(1)
  })

  test('clears the queue of proposals if the Raft node notices it first', () => {
    submit(1)
    executed(0)
    const before = log.length
    setRole('follower')
    proposals.flush()
    expect(log.length).toBe(before)
    expect(proposals.isEmpty).toBe(true)
  })
})

describe('before a term has begun', () => {
  beforeEach(() => {
    writes.endTerm()
    clearRequests()
    clearSent()
  })

  test('a follower refuses writes, and a new leader queues them until it has applied an entry of its term', () => {
    setRole('follower')
    expect(submit(1).list).toEqual(['NOT_LEADER'])
    setRole('leader')
    const unknown = submit(1)
    const known = submit(100)
    expect(requests).toEqual([])
    foreign(foreignCommit(0))
    publish()
    writes.beginTerm(term)
    expect(known.list).toEqual(['ok'])
    expect(unknown.list).toEqual([])
    expect(requests).toHaveLength(1)
  })

  test('writes of unknown sessions are refused when it begins', () => {
    const answers: string[] = []
    writes.submit(
      { session: 999, sequenceNumber: 1, lowWatermark: 0 },
      insertInto('main'),
      (outcome) => {
        answers.push(outcome.kind === 'failure' ? outcome.error.code : 'recorded')
      },
    )
    writes.beginTerm(term)
    expect(answers).toEqual(['SESSION_EXPIRED'])
  })
})

describe('a transfer of the leadership', () => {
  test('queues new writes, completes those in flight and commits, and resumes if it fails', () => {
    submit(1)
    writes.closeQueues()
    const held = submit(2)
    submit(3, { kind: 'commit', transaction: 7, database: 1 })
    expect(requests.map(({ command }) => command.kind)).toEqual(['execute', 'commit'])
    expect(writes.isDrained).toBe(false)
    executed(0)
    executed(1, { pages: new Uint8Array(0), speculation: 0 })
    proposals.flush()
    applyAll()
    expect(writes.isDrained).toBe(true)
    expect(held.list).toEqual([])
    writes.reopenQueues()
    expect(requests.map(({ command }) => command.kind)).toEqual(['execute', 'commit', 'execute'])
  })
})

describe('the outcome of a sequence number', () => {
  test('without a recorded result is recorded as not executed, and a late copy gets that result', () => {
    const outcome = submit(1, { kind: 'outcome' })
    const late = submit(1)
    expect(requests).toEqual([])
    proposals.flush()
    applyAll()
    publish()
    expect(outcome.list).toEqual(['notExecuted'])
    expect(late.list).toEqual(['notExecuted'])
    expect(submit(1).list).toEqual(['notExecuted'])
    expect(requests).toEqual([])
  })
})

describe('proposals that the Raft node does not accept yet', () => {
  test('wait in order, and are not proposed twice', () => {
    submit(1)
    executed(0)
    submit(2)
    executed(1)
    const before = log.length
    setRole('full')
    proposals.flush()
    expect(log.length).toBe(before)
    setRole('leader')
    proposals.flush()
    proposals.flush()
    expect(log.length).toBe(before + 2)
    applyAll()
    expect(kinds()).toEqual(['publishCommit', 'publishCommit'])
  })
})

describe('the log clock', () => {
  const clockOf = (): number => decodeEntryPayload(log.at(-1)!.data).logClockMs

  test('advances from the last entry with the monotonic clock of the leader, not with the wall clock', async () => {
    state.logClockMs = 5_000
    writes.endTerm()
    clock.shiftWall(24 * 3_600_000)
    await clock.advance(700)
    writes.beginTerm(term)
    await clock.advance(300)
    submit(1, { kind: 'outcome' })
    proposals.flush()
    expect(clockOf()).toBe(5_300)
  })
})

function writeOf(bytes: number) {
  const writes = { database: 'main', count: 1, statements: new Uint8Array(bytes) }
  return { kind: 'execute', writes } as const
}
