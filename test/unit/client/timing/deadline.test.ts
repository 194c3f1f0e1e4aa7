import { createVirtualClock } from '@quorumlite/testing'
import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { Deadline } from '../../../../packages/core/client/src/timing/deadline.ts'

test('a signal can end any number of deadlines without a leak warning', () => {
  const abort = new AbortController()
  const listening = (): number => getEventListeners(abort.signal, 'abort').length
  const clock = createVirtualClock()
  const begin = (): Deadline[] =>
    Array.from({ length: 20 }, () => new Deadline({ clock, signal: abort.signal }))
  const over = begin()
  expect(listening()).toBe(1)
  for (const deadline of over) deadline[Symbol.dispose]()
  expect(listening()).toBe(0)
  const open = begin()
  // The second dispose() must not remove listeners that were added later.
  over[0]![Symbol.dispose]()
  abort.abort()
  expect(open.map(({ reason }) => reason?.code)).toEqual(open.map(() => 'ABORTED'))
  expect(over.map(({ reason }) => reason)).toEqual(over.map(() => undefined))
  expect(listening()).toBe(0)
})
