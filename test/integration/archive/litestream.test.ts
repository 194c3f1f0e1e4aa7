// The real Litestream reads an archive in a directory. reference-implementations.test.ts adds MinIO
// and large databases.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { backup, openArchive } from '@quorumlite/archive'
import { litestreamRestore, versionOf } from '@quorumlite/harness/minio'
import { digest } from '@quorumlite/harness/sample-database'
import { createTestDatabase } from 'quorumlite/testing'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { scrubbed } from '../../support/scrubbed-file.ts'
import { TABLE } from './archived-cluster.ts'

test.runIf(versionOf('litestream'))('Litestream restores the state of each backup', async () => {
  const directory = directoryForTest()
  const url = join(directory, 'archive')
  await using node = await createTestDatabase()
  const { client } = node
  const backups: { options: string[]; sha256: string }[] = []
  // The first backup is a snapshot, and the others are increments.
  for (const bytes of [500_000, 3_000, 20_000]) {
    await client.batch([TABLE, `insert into t (v) values (randomblob(${bytes}))`])
    const { sequence } = (await backup(client, url)).databases[0]!
    const sha256 = await digest(client.export())
    backups.push({ options: ['-txid', (sequence + 1).toString(16).padStart(16, '0')], sha256 })
  }

  const { litestreamUrl } = (await (await openArchive(url)).list())[0]!.databases[0]!
  const latest = { options: [], sha256: backups.at(-1)!.sha256 }
  for (const [i, { options, sha256 }] of [...backups, latest].entries()) {
    const path = join(directory, `restored-${i}`)
    await litestreamRestore(litestreamUrl!, path, {}, ...options)
    const restored = Readable.from([scrubbed(readFileSync(path))])
    expect(await digest(restored), options.join(' ')).toBe(sha256)
  }
})
