import { until, untilSucceeds } from '@quorumlite/harness/wait'
import { expect, test } from 'vitest'

const QUICKLY = { interval: 0 }

test('until returns the first truthy value', async () => {
  const values = [undefined, 0, 'third', 'fourth']
  expect(await until(async () => values.shift(), 'a value', QUICKLY)).toBe('third')
})

test('until fails on a timeout, and on the first error', async () => {
  await expect(until(() => false, 'a leader', { timeout: 0 })).rejects.toThrow('for a leader')
  await expect(until(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken')
})

test('untilSucceeds returns even a falsy result, and a timeout throws the last error', async () => {
  let attempts = 0
  const attempt = (): number => {
    if (++attempts < 3) throw new Error('not yet')
    return 0
  }
  expect([await untilSucceeds(attempt, QUICKLY), attempts]).toEqual([0, 3])
  const failing = untilSucceeds(() => Promise.reject(new Error('never')), { timeout: 0 })
  await expect(failing).rejects.toThrow('never')
})
