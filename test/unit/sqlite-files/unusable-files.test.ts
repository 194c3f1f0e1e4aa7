import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { expect, test } from 'vitest'
import { readCommitted } from '../../../packages/extensions/sqlite-files/src/read-committed-file.ts'

test('a file whose WAL cannot be read is not loaded without its latest commits', async () => {
  using directory = temporaryDirectory()
  const path = join(directory.location, 'app.db')
  writeFileSync(path, 'pages')
  mkdirSync(`${path}-wal`)
  await expect(readCommitted(path)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('app.db-wal cannot be read'),
  })
})
