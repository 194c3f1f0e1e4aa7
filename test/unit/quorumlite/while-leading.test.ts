import { systemClock } from '@quorumlite/runtime'
import { expect, test, vi } from 'vitest'
import { whileLeading } from '../../../packages/quorumlite/src/services/while-leading.ts'

test.each(['during', 'after'])(
  'an election %s a role check is noticed without a timer',
  async (when) => {
    const stop = new AbortController()
    let isLeader = false
    let notify: () => void
    const watchHealth = (listener: () => void): Disposable => {
      notify = listener
      return { [Symbol.dispose]: () => undefined }
    }
    const elect = (): void => {
      isLeader = true
      notify()
    }
    const isLeading = (): boolean => {
      if (isLeader) return true
      if (when === 'during') elect()
      else setImmediate(elect)
      return false
    }
    using _timers = vi.spyOn(systemClock, 'setTimer').mockReturnValue({ cancel: () => undefined })
    await whileLeading({ watchHealth }, isLeading, stop.signal, async () => stop.abort())
    expect(stop.signal.aborted).toBe(true)
  },
)
