import {
  DATABASES_MAX,
  DATABASE_PAGES_MAX,
  decodeRecordedResult,
  type EntryBody,
} from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import type { ApplyResult } from '../../../../packages/core/node/src/replica/state-machine/apply-result.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import {
  append,
  beginLog,
  commit,
  create,
  index,
  key,
  openSession,
  state,
} from '../support/state-log.ts'

beforeEach(beginLog)

describe('databases', () => {
  test('are copied with the content of the source at that entry, once for each sequence number', () => {
    const source = create('a')
    const session = openSession()
    commit(source, key(session, 1), 0)
    const value = { source: 'a', name: 'b', request: key(session, 2), ifNotExists: false }
    const result = append({ kind: 'copyDatabase', value })
    const copy = state.databases.find('b')!
    expect(result).toEqual({ kind: 'copied', database: copy, source: state.databases.get(source) })
    const { checksum, pageCount, family } = state.databases.get(source)!
    expect(copy).toEqual({
      id: source + 1,
      name: 'b',
      sequence: 0,
      checksum,
      pageCount,
      createdIndex: index,
      family,
      pagesMax: 0,
    })
    expect(append({ kind: 'copyDatabase', value })).toMatchObject({ kind: 'rejected' })
    commit(source, key(session, 3), 1)
    expect(copy.checksum).toBe(checksum)
    expect(StateMachine.decode(state.encode()).databases.find('b')).toEqual(copy)
  })

  test('are not copied if the name exists or the source does not', () => {
    create('a')
    create('b')
    const session = openSession()
    let number = 0
    const copied = (source: string, name: string, ifNotExists = false): string => {
      const request = key(session, ++number)
      const body = { kind: 'copyDatabase', value: { source, name, request, ifNotExists } } as const
      expect(append(body)).toEqual({ kind: 'none' })
      const lookup = state.sessions.lookup(session, number)
      if (lookup.kind !== 'completed') throw new Error('the request is not completed')
      const result = decodeRecordedResult(lookup.request.result)
      return result.kind === 'failure' ? result.value.code : result.kind
    }
    expect(copied('a', 'b')).toBe('DATABASE_EXISTS')
    expect(copied('a', 'b', true)).toBe('ok')
    expect(copied('none', 'c')).toBe('DATABASE_NOT_FOUND')
    expect(state.databases.size).toBe(2)
  })

  test('have size limits, which are part of the replicated state and are copied', () => {
    const source = create('a')
    const session = openSession()
    let number = 0
    const limit = (database: string, pagesMax: number): ApplyResult =>
      append({
        kind: 'setSizeLimit',
        value: { database, pagesMax, request: key(session, ++number) },
      })
    const limitOf = (name: string, { databases } = state): number =>
      databases.pagesMaxOf(databases.find(name)!)
    expect(limitOf('a')).toBe(DATABASE_PAGES_MAX)
    expect(limit('', 100)).toEqual({ kind: 'limited', database: 0, pagesMax: 100 })
    expect(limitOf('a')).toBe(100)
    expect(limit('a', 50)).toEqual({ kind: 'limited', database: source, pagesMax: 50 })
    const value = { source: 'a', name: 'b', request: key(session, ++number), ifNotExists: false }
    append({ kind: 'copyDatabase', value })
    create('c')
    expect(['a', 'b', 'c'].map((name) => limitOf(name))).toEqual([50, 50, 100])
    expect(limit('none', 7)).toEqual({ kind: 'none' })
    const decoded = StateMachine.decode(state.encode())
    expect(['a', 'b', 'c'].map((name) => limitOf(name, decoded))).toEqual([50, 50, 100])
    expect(limit('a', 0)).toMatchObject({ kind: 'limited' })
    expect(limitOf('a')).toBe(100)
    expect(limit('', 0)).toMatchObject({ kind: 'limited' })
    expect(['a', 'b', 'c'].map((name) => limitOf(name))).toEqual([
      DATABASE_PAGES_MAX,
      50,
      DATABASE_PAGES_MAX,
    ])
  })

  test('have their limits set once for each sequence number', () => {
    create('a')
    const session = openSession()
    const body = (pagesMax: number, number: number): EntryBody => ({
      kind: 'setSizeLimit',
      value: { database: 'a', pagesMax, request: key(session, number) },
    })
    append(body(10, 1))
    append(body(20, 2))
    expect(append(body(10, 1))).toMatchObject({ kind: 'rejected', reason: 'alreadyCompleted' })
    expect(state.databases.find('a')).toMatchObject({ pagesMax: 20 })
  })

  test('above their size limit are not copied', () => {
    const source = create('a')
    const session = openSession()
    commit(source, key(session, 1), 0)
    const pageCount = state.databases.get(source)!.pageCount
    expect(pageCount).toBeGreaterThan(1)
    const value = { database: 'a', pagesMax: pageCount - 1, request: key(session, 2) }
    append({ kind: 'setSizeLimit', value })
    const request = key(session, 3)
    const copy = { source: 'a', name: 'b', request, ifNotExists: false }
    expect(append({ kind: 'copyDatabase', value: copy })).toEqual({ kind: 'none' })
    const lookup = state.sessions.lookup(session, 3)
    if (lookup.kind !== 'completed') throw new Error('the request is not completed')
    expect(decodeRecordedResult(lookup.request.result)).toMatchObject({
      kind: 'failure',
      value: { code: 'DATABASE_FULL' },
    })
    expect(state.databases.size).toBe(1)
  })

  test('are limited in number', () => {
    for (let i = 0; i < DATABASES_MAX; i++) create(`d${i}`)
    const session = openSession()
    const page1 = new Uint8Array(4096)
    const request = key(session, 1)
    const value = { name: 'more', page1, checksum: new Uint8Array(8), request, ifNotExists: true }
    expect(append({ kind: 'createDatabase', value })).toEqual({ kind: 'none' })
    expect(state.databases.find('more')).toBeUndefined()
  })

  test('have ids that are never reused', () => {
    const first = create('a')
    append({ kind: 'dropDatabase', value: { name: 'a', request: key(0, 0), ifExists: false } })
    expect(create('a')).toBe(first + 1)
  })

  test('with an existing name record a failure, or success with ifNotExists', () => {
    create('a')
    const session = openSession()
    const value = { name: 'a', page1: new Uint8Array(4096), checksum: new Uint8Array(8) }
    append({
      kind: 'createDatabase',
      value: { ...value, request: key(session, 1), ifNotExists: false },
    })
    append({
      kind: 'createDatabase',
      value: { ...value, request: key(session, 2), ifNotExists: true },
    })
    const kinds = [1, 2].map((number) => {
      const lookup = state.sessions.lookup(session, number)
      return lookup.kind === 'completed' && decodeRecordedResult(lookup.request.result).kind
    })
    expect(kinds).toEqual(['failure', 'ok'])
  })
})
