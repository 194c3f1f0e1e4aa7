import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { expect, test } from 'vitest'
import { directoryScratchDisk } from '../../../../packages/core/sql/src/writer/threads/directory-scratch-disk.ts'
import { failSystemCall } from '../../../support/fail-system-call.ts'

test('a file that cannot be unlinked is not used for an upload, which would outlive it', async () => {
  using directory = temporaryDirectory()
  failSystemCall('unlink', 'EPERM')
  await expect(
    directoryScratchDisk(directory.location, 'upload').createUpload(),
  ).rejects.toMatchObject({ code: 'EPERM' })
})
