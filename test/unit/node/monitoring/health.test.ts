import { createVirtualClock } from '@quorumlite/testing'
import { expect, test, onTestFinished } from 'vitest'
import { HealthMonitor } from '../../../../packages/core/node/src/monitoring/health-monitor.ts'
import { serveHealth } from '../../../../packages/core/node/src/monitoring/health-server.ts'
import { unusedPort } from '../../transport/harnesses.ts'

test('a call that waits for the node rejects with the cause of its end', async () => {
  const monitor = new HealthMonitor(createVirtualClock(), undefined)
  const waiting = monitor.whileLive(() => new Promise(() => undefined))
  const cause = new Error('the disk has failed')
  monitor.end(cause)
  await expect(waiting).rejects.toBe(cause)
})

test('a node that is still starting has no metrics', async () => {
  const address = `127.0.0.1:${await unusedPort()}`
  const { health } = new HealthMonitor(createVirtualClock(), undefined)
  const server = await serveHealth(address, () => health)
  onTestFinished(() => server.close())
  expect((await fetch(`http://${address}/metrics`)).status).toBe(503)
  server.serveMetrics(async () => 'up 1\n')
  expect(await (await fetch(`http://${address}/metrics`)).text()).toBe('up 1\n')
})
