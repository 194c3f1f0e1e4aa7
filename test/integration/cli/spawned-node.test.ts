// How the demo ends its child processes. A script that only waits takes the place of the node.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { SpawnedNode } from '../../../packages/cli/src/demo/spawned-node.ts'
import { directoryForTest } from '../../support/directories.ts'

afterEach(() => void vi.useRealTimers())

async function writeScript(isReady: boolean): Promise<string> {
  const main = join(directoryForTest(), 'main.cjs')
  const ready = isReady ? 'console.log(JSON.stringify({ pid: process.pid }))' : ''
  writeFileSync(main, `setTimeout(() => {}, 600_000); ${ready}`)
  return main
}

test('a node that does not start in time is killed', async () => {
  const main = await writeScript(false)
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  const starting = SpawnedNode.start([], { main })
  vi.runOnlyPendingTimers()
  vi.useRealTimers()
  await expect(starting).rejects.toThrow('a node did not start')
})

test('a node is killed when its parent exits', async () => {
  const node = await SpawnedNode.start([], { main: await writeScript(true) })
  onTestFinished(() => node.kill())
  process.listeners('exit')[0]!(1)
  await node.exited
  expect(node.running).toBe(false)
})

test('a released node runs on, and does not keep its parent running', async () => {
  const node = await SpawnedNode.start([], { main: await writeScript(true), detached: true })
  onTestFinished(() => node.kill())
  expect(process.getActiveResourcesInfo()).toContain('ProcessWrap')
  node.release()
  expect(process.getActiveResourcesInfo()).not.toContain('ProcessWrap')
  expect(node.running).toBe(true)
})
