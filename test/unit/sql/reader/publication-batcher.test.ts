import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { PublicationBatcher } from '../../../../packages/core/sql/src/client/publication-batcher.ts'
import type { SqlCommand } from '../../../../packages/core/sql/src/protocol/messages.ts'

function start() {
  const clock = createVirtualClock()
  const posted: (number | string)[] = []
  const state = { isAwaited: false }
  const post = (command: SqlCommand): void =>
    void posted.push(command.kind === 'markApplied' ? command.index : command.kind)
  const batcher = new PublicationBatcher({ post }, clock, () => state.isAwaited)
  const publish = (...indexes: number[]): void =>
    indexes.forEach((index) => batcher.post({ kind: 'markApplied', index }))
  return { clock, posted, state, batcher, publish }
}

test('an entry after a pause is published at once, and later ones once in an interval', async () => {
  const { clock, posted, publish } = start()
  publish(1, 2, 3)
  expect(posted).toEqual([1])
  await clock.advance(10)
  publish(4)
  expect(posted).toEqual([1, 2, 3])
  await clock.advance(20)
  expect(clock.timerCount).toBe(0)
  publish(5)
  expect(posted).toEqual([1, 2, 3, 4, 5])
})

test('no command overtakes an entry, and none waits while a publication is awaited', () => {
  const { posted, state, batcher, publish } = start()
  publish(1, 2)
  batcher.post({ kind: 'ping' })
  publish(3)
  state.isAwaited = true
  publish(4)
  expect(posted).toEqual([1, 2, 'ping', 3, 4])
})
