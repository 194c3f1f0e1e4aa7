import { decodeEntryPayload, errorToFailure, type EntryBody } from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import {
  state,
  proposals,
  writes,
  log,
  term,
  sent,
  requests,
  beginLeading,
  clearSent,
  foreign,
  applyAll,
  submit,
  pageRecords,
  executed,
  kinds,
  foreignCommit,
} from '../support/leading-writer.ts'

// Commits on the leader that are larger than a log entry.

beforeEach(beginLeading)

describe('a commit that is larger than an entry', () => {
  const bodies = (from: number): string[] =>
    log.slice(from).map(({ data }) => decodeEntryPayload(data).body.kind)
  const begin = (): void => {
    submit(1)
    executed(0, { isFragmented: true, pages: new Uint8Array(0) })
    proposals.flush()
  }
  /** Answers the last request for a fragment and proposes the fragment. */
  const answerFragment = (): void => {
    const { command, answer } = requests.at(-1)!
    expect(command).toMatchObject({ kind: 'encodeFragment', database: 1, speculation: 1 })
    answer({ kind: 'encodedFragment', fragment: new Uint8Array(50), header: undefined })
    proposals.flush()
  }
  const end = (): void => {
    const last = requests.findLast(({ command }) => command.kind === 'encodeFragment')!
    last.answer({ kind: 'encodedFragment', fragment: undefined, header: pageRecords() })
    proposals.flush()
  }

  test('is proposed in fragments, two at a time, and published when all are applied', () => {
    const before = log.length
    begin()
    answerFragment()
    answerFragment()
    expect(requests.length).toBe(3)
    proposals.flush()
    expect(requests.length, 'two fragments are in flight').toBe(3)
    applyAll()
    proposals.flush()
    expect(requests.length).toBe(4)
    answerFragment()
    end()
    expect(kinds(), 'the leader stages no fragments').toEqual([])
    applyAll()
    expect(bodies(before)).toEqual(['fragment', 'fragment', 'fragment', 'commit'])
    expect(kinds()).toEqual(['publishCommit'])
  })

  test('delays later commits of its database only', () => {
    begin()
    answerFragment()
    submit(2)
    executed(requests.length - 1, { speculation: 2 })
    submit(3, { kind: 'outcome' })
    const before = log.length
    proposals.flush()
    expect(bodies(before)).toEqual(['notExecuted'])
    end()
    expect(bodies(before)).toEqual(['notExecuted', 'commit', 'commit'])
  })

  test('is rejected and executed again if its speculation is aborted', () => {
    const answers = submit(1)
    executed(0, { isFragmented: true, pages: new Uint8Array(0) })
    proposals.flush()
    answerFragment()
    requests.at(-1)!.answer({ kind: 'refused', failure: errorToFailure(new Error('gone')) })
    proposals.flush()
    applyAll()
    expect(state.isAtCommitBoundary).toBe(true)
    expect(answers.list).toEqual([])
    expect(requests.at(-1)!.command.kind).toBe('execute')
  })

  const foreignFragment = (ordinal: number): EntryBody => ({
    kind: 'fragment',
    value: { database: 1, term, commitId: 9, ordinal, pages: new Uint8Array(50) },
  })
  const foreignEnd = (fragments: number, baseSequence = 0): EntryBody => {
    const body = foreignCommit(baseSequence) as Extract<EntryBody, { kind: 'commit' }>
    return { kind: 'commit', value: { ...body.value, fragments, commitId: 9 } }
  }

  test('of another leader is staged fragment by fragment', () => {
    writes.endTerm()
    clearSent()
    foreign(foreignFragment(0))
    foreign(foreignFragment(1))
    foreign(foreignEnd(2))
    expect(sent).toMatchObject([
      { kind: 'stageFragment', first: true },
      { kind: 'stageFragment', first: false },
      { kind: 'applyStagedCommit' },
    ])
  })

  test('of another leader is discarded if it stays incomplete', () => {
    writes.endTerm()
    clearSent()
    foreign(foreignFragment(0))
    foreign({ kind: 'keepSessions', value: { sessions: [], lowWatermarks: [] } }, 2)
    expect(kinds()).toEqual(['stageFragment', 'discardStagedCommit'])
  })

  // A long write of the new epoch may be using the page store's only staging area.
  test.each([
    { outcome: 'rejected', baseSequence: 7, expected: [] },
    {
      outcome: 'committed',
      baseSequence: 0,
      expected: ['abortSpeculation', 'stageFragment', 'stageFragment', 'applyStagedCommit'],
    },
  ])(
    'of an aborted epoch is not staged while the leader can run writes: $outcome',
    ({ baseSequence, expected }) => {
      foreign(foreignFragment(0))
      foreign(foreignFragment(1))
      expect(kinds()).toEqual([])
      foreign(foreignEnd(2, baseSequence))
      expect(kinds()).toEqual(expected)
    },
  )

  test('is staged from the log if its leader steps down before the last fragment', () => {
    begin()
    answerFragment()
    answerFragment()
    applyAll()
    expect(kinds()).toEqual([])
    proposals.flush()
    end()
    writes.endTerm()
    clearSent()
    applyAll()
    expect(kinds()).toEqual(['stageFragment', 'stageFragment', 'applyStagedCommit'])
  })
})
