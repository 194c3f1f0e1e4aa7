import { expect, test } from 'vitest'
import { lockDirectory } from '../../../packages/core/storage/src/directory-lock.ts'
import { directoryForTest } from '../../support/directories.ts'

test('a directory is locked without the help of LevelDB, until the lock is disposed', async () => {
  const directory = directoryForTest('lock')
  {
    using _lock = await lockDirectory(directory)
    await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  }
  using _again = await lockDirectory(directory)
})
