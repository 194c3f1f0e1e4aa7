// The contract of stores, and an archive, in real S3 servers. .ci/run installs them.

import { join } from 'node:path'
import { checkArchive } from '@quorumlite/archive'
import { Minio, versionOf } from '@quorumlite/harness/minio'
import { open } from 'quorumlite'
import { backup, openArchive, runArchiver } from 'quorumlite/archive'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { testObjectStore } from '../../conformance/object-store-cases.ts'
import { directoryForTest } from '../../support/directories.ts'
import { isInstalled, startRclone, startSeaweed, type S3Server } from '../../support/s3-servers.ts'
import { packArchive } from './pack-archive.ts'

const SERVERS = [
  { name: 'MinIO', isThere: !!versionOf('minio'), start: () => Minio.start() },
  { name: 'SeaweedFS', isThere: isInstalled('weed'), start: startSeaweed },
  { name: 'rclone', isThere: isInstalled('rclone'), start: startRclone, singleArchiver: true },
]

for (const { name, isThere, start, singleArchiver = false } of SERVERS) {
  describe.skipIf(!isThere)(`the store ${name}`, () => {
    let server: S3Server
    beforeAll(async () => void (server = await start()))
    afterAll(() => server?.[Symbol.asyncDispose]())

    testObjectStore(() => {
      const options = { credentials: server.credentials, singleArchiver }
      return openStore(server.url('odd (path)+ä~%2541&'), options, new AbortController().signal)
    }, 1_000)

    test(`${singleArchiver ? 'needs' : 'does not need'} a single archiver`, async () => {
      const hint = await checkArchive(server.url('strict'), {
        credentials: server.credentials,
      }).then(
        () => 'accepted',
        (error: { hint: string }) => error.hint,
      )
      expect(hint).toContain(singleArchiver ? 'singleArchiver' : 'accepted')
    })

    test('takes backups, a continuous archive and packs', async () => {
      const [url, { credentials }] = [server.url('shop'), server]
      await using node = await open({
        dataDir: join(directoryForTest(), 'node'),
        bootstrap: true,
      })
      const restored = async (): Promise<unknown> => {
        const archive = await openArchive(url, { credentials })
        using past = await archive.open('main')
        return past.query('select count(*) as n from note')[0]!['n']
      }
      await node.db.execute('create table note (what)')
      for (const rows of [1, 2]) {
        await node.db.execute("insert into note values ('backup')")
        await backup(node.client, url, { credentials })
        expect(await restored()).toBe(rows)
      }
      const stop = new AbortController()
      let archivedIndex = 0
      const running = runArchiver(node.client, {
        url,
        credentials,
        singleArchiver,
        everyMs: 20,
        signal: stop.signal,
        onStatus: ({ range }) => void (archivedIndex = range?.to.index ?? 0),
      })
      for (let row = 0; row < 3; row++) {
        const { position } = await node.db.execute("insert into note values ('archive')")
        await expect.poll(() => archivedIndex).toBeGreaterThanOrEqual(position.index)
      }
      stop.abort()
      await running
      await backup(node.client, url, { credentials })
      await packArchive(url, { credentials })
      expect(await restored()).toBe(5)
      await (await openArchive(url, { credentials })).verify()
    })
  })
}
