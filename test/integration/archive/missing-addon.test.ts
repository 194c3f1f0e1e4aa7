import { expect, test, vi } from 'vitest'
import { loadLz4 } from '../../../packages/extensions/archive/src/ltx/libraries.ts'

vi.mock('lz4-napi', () => {
  throw new Error('Cannot find native binding')
})

test('a system without the binary of lz4-napi is told how to get it', async () => {
  await expect(loadLz4()).rejects.toMatchObject({
    code: 'ARCHIVE_REFUSED',
    message: expect.stringContaining('lz4-napi'),
    hint: expect.stringContaining('optional dependencies'),
  })
})
