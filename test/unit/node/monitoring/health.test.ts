import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { HealthMonitor } from '../../../../packages/node/src/monitoring/health-monitor.ts'

test('a call that waits for the node rejects with the cause of its end', async () => {
  const monitor = new HealthMonitor(createVirtualClock(), undefined)
  const waiting = monitor.whileLive(() => new Promise(() => undefined))
  const cause = new Error('the disk has failed')
  monitor.end(cause)
  await expect(waiting).rejects.toBe(cause)
})
