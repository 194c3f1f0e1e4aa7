import { expect, test } from 'vitest'
import { Listeners } from '../../../../packages/core/client/src/timing/listeners.ts'

test('returns the remaining listeners in the order in which they were added', () => {
  const listeners = new Listeners()
  const heard: number[] = []
  const removals = [0, 1, 2, 3, 4].map((n) => listeners.add(() => heard.push(n)))
  for (const n of [0, 2, 4]) removals[n]!()
  listeners.add(() => heard.push(5))
  for (const call of listeners.removeAll()) call()
  expect(heard).toEqual([1, 3, 5])
  expect(listeners.removeAll()).toEqual([])
})

test('removing a listener twice does not remove another one', () => {
  const listeners = new Listeners()
  const heard: string[] = []
  const remove = listeners.add(() => heard.push('gone'))
  remove()
  listeners.add(() => heard.push('first'))
  listeners.add(() => heard.push('second'))
  remove()
  for (const call of listeners.removeAll()) call()
  expect(heard).toEqual(['first', 'second'])
})
