import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import { Deadline } from '../../../../packages/core/client/src/timing/deadline.ts'
import { DIALS_MAX } from '../../../../packages/core/client/src/limits.ts'
import { Semaphore } from '../../../../packages/core/client/src/timing/semaphore.ts'

const unlimited = (): Deadline => new Deadline({ clock: systemClock })

/** Connection attempts that the test completes. */
function dials(semaphore: Semaphore, count: number, deadline = unlimited()) {
  const running: { readonly place: number; end(error?: Error): void }[] = []
  const started: number[] = []
  const results = Array.from({ length: count }, (_, place) =>
    semaphore.run(() => {
      started.push(place)
      return new Promise<number>((resolve, reject) => {
        const end = (error?: Error): void => (error ? reject(error) : resolve(place))
        running.push({ place, end })
      })
    }, deadline),
  )
  return { running, started, results }
}

describe('the connection attempts of a process', () => {
  test('run eight at a time, first come, first served', async () => {
    const { running, started, results } = dials(new Semaphore(DIALS_MAX), 20)
    expect(started).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
    for (let place = 0; place < 20; place++) {
      running[place]!.end()
      expect(await results[place]).toBe(place)
      expect(started).toHaveLength(Math.min(20, 9 + place))
    }
  })

  test('continue after a failed one', async () => {
    const semaphore = new Semaphore(DIALS_MAX)
    const { running, started, results } = dials(semaphore, 9)
    running[0]!.end(new Error('refused'))
    await expect(results[0]).rejects.toThrow('refused')
    expect(started).toContain(8)
  })

  test('skip those whose deadline has ended', async () => {
    const semaphore = new Semaphore(DIALS_MAX)
    const first = dials(semaphore, 8)
    const ended = unlimited()
    const second = dials(semaphore, 2, ended)
    const third = dials(semaphore, 1)
    ended.end(new QuorumliteError('TIMEOUT', 'too late'))
    for (const result of second.results) await expect(result).rejects.toThrow('too late')
    await expect(dials(semaphore, 1, ended).results[0]).rejects.toThrow('too late')
    first.running[3]!.end()
    await first.results[3]
    expect(second.started).toEqual([])
    expect(third.started).toEqual([0])
  })
})
