import { createEngine } from '@quorumlite/sqlite'
import {
  COMMIT_FLAG_FRAGMENTED,
  COMMIT_HEADER,
  readCommitField,
  readCommitHeader,
  pageNumbersOf,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import * as abi from '../../../packages/core/sqlite/src/module/abi.ts'

test('wire and sqlite have the same layout of the header of a commit', () => {
  expect(COMMIT_HEADER).toMatchObject({ ...abi.ENTRY_AT, bytes: abi.ENTRY_HEADER_BYTES })
  expect(COMMIT_FLAG_FRAGMENTED).toBe(abi.ENTRY_FLAG_FRAGMENTED)
})

test('wire reads the header that the page store has written', async () => {
  using engine = await createEngine()
  const store = engine.createStore('main')
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  store
    .connect({ view: 'speculative', writable: true, profile: 'unrestricted' })
    .exec('create table t as select zeroblob(20000)')
  const { bytes, pageCount, checksumAfter } = store.takeCommit()!
  expect(readCommitHeader(bytes)).toEqual({ pageCount, checksumAfter })
  expect(readCommitField(bytes, COMMIT_HEADER.length)).toBe(bytes.length)
  expect(readCommitField(bytes, COMMIT_HEADER.recordCount)).toBe(
    pageNumbersOf(bytes, COMMIT_HEADER.bytes).length,
  )
})
