import { createVirtualClock } from '@quorumlite/testing'
import { expect, test, vi } from 'vitest'
import {
  type TokenUseFile,
  TokenUses,
} from '../../../../packages/core/node/src/server/access/token-uses.ts'

test('uses that could not be saved are saved by the next call, and then not again', async () => {
  const write = vi.fn<TokenUseFile['write']>(async () => undefined)
  write.mockRejectedValueOnce(new Error('the disk is full'))
  const disk = { run: (_: string, work: () => Promise<void>) => work() }
  const uses = new TokenUses(
    createVirtualClock(),
    disk as never,
    { read: async () => [], write },
    [],
  )
  const closed = Promise.resolve()
  uses.add({ tokenId: 'a', address: '10.0.0.1' } as never, closed)
  await closed
  for (let i = 0; i < 3; i++) await uses.save({ token: () => ({}) } as never)
  expect(write.mock.calls).toMatchObject([[[{ id: 'a' }]], [[{ id: 'a' }]]])
})
