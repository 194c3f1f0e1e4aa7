import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { openStorage } from '@quorumlite/storage'
import { expect, test } from 'vitest'

const OPEN_STORAGE = `
import('@quorumlite/storage')
  .then(({ openStorage }) => openStorage({ location: process.argv[1] }))
  .catch((error) => console.log(error.code))`

// The journal's thread has started by then, but has had no write after which it could become idle.
test('a process ends by itself after its storage has failed to open', async ({ signal }) => {
  using directory = temporaryDirectory()
  const { location } = directory
  await (await openStorage({ location })).close()
  await writeFile(join(location, 'CURRENT'), 'no manifest\n')

  const options = { cwd: import.meta.dirname, signal }
  const ended = promisify(execFile)(process.execPath, ['-e', OPEN_STORAGE, location], options)
  expect((await ended).stdout).toBe('STORAGE_DAMAGED\n')
})
