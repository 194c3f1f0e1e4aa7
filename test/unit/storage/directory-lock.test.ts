import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { lockDirectory } from '../../../packages/core/storage/src/directory-lock.ts'

test('a directory is locked without the help of LevelDB, until the lock is disposed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-lock-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  {
    using _lock = await lockDirectory(directory)
    await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  }
  using _again = await lockDirectory(directory)
})
