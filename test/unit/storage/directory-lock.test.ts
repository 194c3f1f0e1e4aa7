import { Server } from 'node:net'
import { expect, test, vi } from 'vitest'
import { lockDirectory } from '../../../packages/core/storage/src/directory-lock.ts'
import { openLevelDirectory } from '../../../packages/core/storage/src/open-storage.ts'
import { directoryForTest } from '../../support/directories.ts'

test('a directory is locked without the help of LevelDB, until the lock is disposed', async () => {
  const directory = directoryForTest('lock')
  {
    using _lock = await lockDirectory(directory)
    await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  }
  using _again = await lockDirectory(directory)
})

test(
  'without a socket, a directory that LevelDB has open is refused',
  { tags: ['linux'] },
  async () => {
    const location = directoryForTest('lock')
    const level = openLevelDirectory(location)
    await level.open()
    vi.spyOn(Server.prototype, 'listen').mockImplementation(() => {
      throw new Error('a sandbox forbids sockets')
    })
    await expect(lockDirectory(location)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
    await level.close()
    {
      using _lock = await lockDirectory(location)
      await expect(lockDirectory(location)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
    }
    using _again = await lockDirectory(location)
  },
)
