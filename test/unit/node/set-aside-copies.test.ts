import { withResolvers } from '@quorumlite/runtime'
import type { DiskQueue, NodeIdentity } from '@quorumlite/storage'
import { expect, test } from 'vitest'
import { SetAsideCopies } from '../../../packages/core/node/src/lifecycle/set-aside-copies.ts'

test('a node is ready only when the copy from its expiry is deleted', async () => {
  const deletion = withResolvers<void>()
  const files = { list: async () => [], deleteExpired: () => deletion.promise }
  const disk = { run: (_: string, work: () => unknown) => work() } as DiskQueue
  const copies = new SetAsideCopies(files, {} as NodeIdentity, disk)
  const reports: boolean[] = []
  const onHealth = copies.deleteBeforeReady(({ ready }) => reports.push(ready))
  onHealth({ live: true, ready: true, leader: false })
  await new Promise(setImmediate)
  expect(reports).toEqual([false])
  deletion.resolve()
  await copies.listKept()
  expect(reports).toEqual([false, true])
})
