import { expect, test } from 'vitest'
import { ApplyQueue } from '../../../../packages/core/node/src/replica/apply/apply-queue.ts'
import { SqlEvents } from '../support/checkpointer.ts'

/** A queue that allows three pages ahead. `apply` pushes a commit of 60 bytes that changes two. */
function setUp(): {
  queue: ApplyQueue
  done: number[]
  apply: (index: number) => void
  publish: (index: number) => void
} {
  const { on, emit } = new SqlEvents()
  const sql = { on, send: () => undefined }
  const queue = new ApplyQueue(sql as never, {} as never, { appliedAheadBytesMax: 3 * 4096 })
  const done: number[] = []
  const commit = { kind: 'committed', database: { id: 1 }, pages: new Uint8Array(60) }
  commit.pages[8] = 2
  const apply = (index: number): void => {
    queue.push({ ...commit, fragmented: undefined } as never)
    queue.markApplied(index)
    queue.whenDrained(() => done.push(index))
  }
  return { queue, done, apply, publish: (index) => emit({ kind: 'applied', index }) }
}

test('entries wait while the SQL worker is too far behind, and only the latest callback is called', () => {
  const { done, apply, publish } = setUp()
  for (const index of [1, 2, 3]) apply(index)
  expect(done).toEqual([1])
  publish(1)
  expect(done).toEqual([1])
  publish(2)
  expect(done).toEqual([1, 3])
  apply(4)
  expect(done).toEqual([1, 3])
  publish(4)
  expect(done).toEqual([1, 3, 4])
})

test('entries do not wait for changes that are dropped because of corruption', () => {
  const { queue, done, apply } = setUp()
  for (const index of [1, 2]) apply(index)
  queue.close()
  expect(done).toEqual([1, 2])
  apply(3)
  expect(done).toEqual([1, 2, 3])
})
