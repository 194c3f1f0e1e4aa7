import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import type { StateMachine } from '../../../packages/node/src/replica/state-machine/state-machine.ts'
import { createCheckpointer, createState } from './support/checkpointer.ts'

/** The last checkpoint has databases 1 and 2. `pin` sets the databases that the SQL worker pins for the next one. */
async function setUp(): Promise<{
  state: StateMachine
  done: string[]
  failures: unknown[]
  pin: (databases: readonly number[]) => void
  checkpoint: () => Promise<void>
}> {
  const done: string[] = []
  const failures: unknown[] = []
  const note = (what: string) => (): Promise<void> => {
    done.push(what)
    return Promise.resolve()
  }
  const storage = {
    checkpoint: { index: 5 },
    beginCheckpoint: note('begin'),
    finishCheckpoint: note('finish'),
    dropDatabasePages: (database: number) => note(`delete ${database}`)(),
    lastIndex: () => 5,
    firstIndex: () => 1,
    indexBeforeBytes: () => 0,
    compact: note('compact'),
  }
  let pinned: readonly number[] = [1, 2]
  const sql = {
    send: () => undefined,
    request: () => {
      const content = { version: 7, pageCount: 1, checksum: '' }
      const databases = pinned.map((database) => ({ database, ...content }))
      return Promise.resolve({ databases })
    },
  }
  const state = createState()
  for (const name of ['a', 'b']) state.databases.create(name, '0'.repeat(16), 3)
  const onFailure = (cause: unknown): void => void failures.push(cause)
  const clock = createVirtualClock()
  const checkpointer = createCheckpointer(clock, storage, sql, { state, onFailure })
  await checkpointer.adopt()
  return {
    state,
    done,
    failures,
    pin: (databases) => (pinned = databases),
    checkpoint: () => checkpointer.checkpoint(),
  }
}

test('a checkpoint deletes the pages of a database that was dropped', async () => {
  const { state, done, failures, pin, checkpoint } = await setUp()
  state.databases.drop('b')
  pin([1])
  await checkpoint()
  expect(failures).toEqual([])
  expect(done).toEqual(['begin', 'finish', 'delete 2'])
})

test('a checkpoint without one of its databases fails the node, and deletes nothing', async () => {
  const { done, failures, pin, checkpoint } = await setUp()
  pin([1])
  await checkpoint()
  expect(failures).toMatchObject([{ message: /every database of its state/ }])
  expect(done).toEqual([])
})
