import {
  checksumFromHex,
  decodeReplicatedState,
  storedDatabases,
  type AdoptDraft,
} from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import type { ApplyResult } from '../../../../packages/core/node/src/replica/state-machine/apply-result.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import {
  OK,
  append,
  applyData,
  beginLog,
  commit,
  create,
  enterTerm,
  index,
  key,
  openSession,
  pages,
  state,
} from '../support/state-log.ts'

const NO_BYTES = new Uint8Array(0)

let target: number
let session: number

beforeEach(() => {
  beginLog()
  target = create('a')
  session = openSession()
  commit(target, key(session, 1), 0)
})

function begin(over: object = {}): ApplyResult {
  const baseSequence = state.databases.get(target)?.sequence ?? 0
  const value = { target, baseSequence, page1: NO_BYTES, checksum: NO_BYTES, ...over }
  return append({ kind: 'beginDraft', value })
}

/** Returns the id of a draft of 900 pages. */
function fill(): number {
  const draft = state.databases.nextId
  begin()
  for (const base of [0, 1]) commit(draft, key(0, 0), base, { pages: pages(900, 70 + base) })
  return draft
}

function adopt(draft: number, over: Partial<AdoptDraft> = {}): ApplyResult {
  const checksum = checksumFromHex('47'.padStart(16, '0'))
  const baseSequence = state.databases.get(target)?.sequence ?? 0
  const value = { draft, request: key(session, 2), result: OK, baseSequence, checksum, ...over }
  return append({ kind: 'adoptDraft', value })
}

const ended = (): number[] => state.databases.takeEndedDrafts().map(({ id }) => id)

test('a draft begins as a copy of its target or blank, on the sequence number that it states', () => {
  const source = state.databases.get(target)!
  const { checksum, family } = source
  expect(begin()).toMatchObject({
    kind: 'copied',
    source,
    database: { name: '', target, checksum, family, pageCount: 2, createdIndex: index },
  })
  const blank = { page1: new Uint8Array(4096), checksum: new Uint8Array(8).fill(1) }
  expect(begin(blank)).toMatchObject({
    kind: 'created',
    database: { name: '', target, checksum: '01'.repeat(8), pageCount: 1 },
  })
  expect(begin({ baseSequence: 0 })).toEqual({ kind: 'rejected', reason: 'baseMismatch' })
  expect(begin({ target: target + 1 })).toEqual({ kind: 'rejected', reason: 'unknownDatabase' })
})

test('a draft is stored, but not listed or counted', async () => {
  const before = state.databases.encode()
  const draft = fill()
  const later = create('b')
  append({ kind: 'dropDatabase', value: { name: 'b', request: key(0, 0), ifExists: false } })
  create('c')
  const encoded = state.encode()
  for (const { databases } of [state, StateMachine.decode(encoded)]) {
    expect(databases.encode().slice(0, -1)).toEqual(before)
    expect([databases.size, databases.pageCount, databases.find('')]).toEqual([2, 3, undefined])
    expect(databases.stored().map(({ id }) => id)).toEqual([target, draft, later + 1])
  }
  expect(storedDatabases(decodeReplicatedState(encoded))).toEqual(state.databases.stored())
})

test('an adoption is one commit, and records its result once, also after a restart', () => {
  const draft = fill()
  state.restore(state.encode())
  expect(adopt(draft)).toMatchObject({ kind: 'adopted', draft: { id: draft } })
  const adopted = { ...state.databases.get(target) }
  expect(adopted).toMatchObject({ sequence: 2, pageCount: 900, checksum: '0000000000000047' })
  expect(state.databases.pageCount).toBe(900)
  expect(state.sessions.lookup(session, 2)).toMatchObject({ request: { index, result: OK } })
  expect(adopt(fill())).toEqual({ kind: 'rejected', reason: 'alreadyCompleted' })
  expect(state.databases.stored()).toEqual([adopted])
  expect(ended()).toEqual([draft, draft + 1])
})

test.each([
  ['baseMismatch', { baseSequence: 0 }],
  ['incompleteDraft', { checksum: new Uint8Array(8) }],
  ['unknownSession', { request: key(999, 1) }],
])('an adoption that is rejected with %s only ends the draft', (reason, over) => {
  const before = state.databases.encode()
  const draft = fill()
  expect(adopt(draft, over)).toEqual({ kind: 'rejected', reason })
  expect([ended(), state.databases.stored()]).toEqual([[draft], before])
  expect(state.sessions.lookup(session, 2).kind).toBe('new')
})

test.each<[string, (draft: number) => unknown]>([
  ['dropDraft', (draft) => append({ kind: 'dropDraft', value: { draft } })],
  [
    'a drop of its target',
    () =>
      append({ kind: 'dropDatabase', value: { name: 'a', request: key(0, 0), ifExists: true } }),
  ],
  [
    'the first entry of a later term, also after a restart',
    () => {
      state.restore(state.encode())
      enterTerm(2)
      applyData(NO_BYTES)
    },
  ],
])('a draft ends with %s', (_, end) => {
  const draft = fill()
  expect(ended()).toEqual([])
  end(draft)
  expect(ended()).toEqual([draft])
  const rejected = { kind: 'rejected', reason: 'unknownDatabase' }
  expect([commit(draft, key(0, 0), 2), adopt(draft)]).toEqual([rejected, rejected])
})

test('the state keeps four intervals that cover all adoptions of a database, until it is dropped', () => {
  const first = index + 1
  for (let number = 2; number < 8; number++) adopt(fill(), { request: key(session, number) })
  state.restore(state.encode())
  const intervals = state.databases
    .encodeDrafts()
    .adoptions.map(({ beginIndex, adoptIndex }) => [beginIndex - first, adoptIndex - first])
  expect(intervals.join(' ')).toBe('0,11 12,15 16,19 20,23')
  append({ kind: 'dropDatabase', value: { name: 'a', request: key(0, 0), ifExists: true } })
  expect(state.databases.encodeDrafts().adoptions).toEqual([])
})

describe('a provisional database', () => {
  const createNew = (provisional: boolean, request = key(0, 0)): ApplyResult => {
    const blank = { page1: new Uint8Array(4096), checksum: new Uint8Array(8) }
    const value = { name: 'new', ...blank, request, ifNotExists: provisional, provisional }
    return append({ kind: 'createDatabase', value })
  }
  let id: number

  beforeEach(() => {
    id = state.databases.nextId
    createNew(true)
    createNew(true)
    state.restore(state.encode())
  })

  test('is stored, but not found or listed, until it is dropped', () => {
    expect(state.databases.stored().map((each) => each.id)).toEqual([target, id])
    expect([state.databases.find('new'), state.databases.list().length]).toEqual([undefined, 1])
    const copy = { source: 'a', name: 'new', request: key(0, 0), ifNotExists: false }
    expect(append({ kind: 'copyDatabase', value: copy }).kind).toBe('none')
    expect(append({ kind: 'dropDraft', value: { draft: id } }).kind).toBe('dropped')
    expect(state.databases.stored()).toHaveLength(1)
  })

  test.each<[string, () => unknown]>([
    ['a commit', () => commit(id, key(session, 2), 0)],
    ['a creation', () => createNew(false, key(session, 2))],
  ])('survives a late drop after %s', (_, confirm) => {
    confirm()
    state.restore(state.encode())
    append({ kind: 'dropDraft', value: { draft: id } })
    expect(state.databases.find('new')).toMatchObject({ id })
  })
})
