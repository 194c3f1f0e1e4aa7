// backup-0.2.json has the files of a backup that release 0.2.0 has written, each as gzip in base64.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { backup as addBackup, open, openArchive } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { valuesOf } from '../disaster/support.ts'

function unpack(): { backup: string; dataDir: string } {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorumlite-old-backup-'))
  onTestFinished(() => fs.rmSync(root, { recursive: true }))
  const files = fs.readFileSync(new URL('backup-0.2.json', import.meta.url), 'utf8')
  fs.mkdirSync(join(root, 'backup'))
  for (const [name, content] of Object.entries<string>(JSON.parse(files)))
    fs.writeFileSync(join(root, 'backup', name), gunzipSync(Buffer.from(content, 'base64')))
  return { backup: join(root, 'backup'), dataDir: join(root, 'data') }
}

test('a backup of release 0.2 becomes a cluster, and other calls say what it is', async () => {
  const { backup, dataDir } = unpack()
  const archive = await openArchive(pathToFileURL(backup).href)
  await expect(archive.list()).rejects.toThrow('a backup of release 0.2')
  await expect(archive.restoreCluster({ dataDir, at: new Date() })).rejects.toThrow('release 0.2')
  await archive.restoreCluster({ dataDir, keepTokens: true })
  await using ql = await open({ dataDir, bootstrap: true, threads: 'inline' })
  expect(await valuesOf(ql.database('shop'))).toEqual([1])
  expect(await ql.client.databases()).toMatchObject([{}, { name: 'shop', pagesMax: 256 }])
  expect(await ql.cluster.access.tokens()).toMatchObject([{ principal: 'api' }])

  // A later backup to the same directory is not hidden by the old one.
  const { index } = await addBackup(ql.client, backup)
  const later = await openArchive(backup)
  expect(await later.restoreCluster({ dataDir: `${dataDir}-later` })).toMatchObject({ index })
})

const replaceText = (from: string, to: string) => (path: string) =>
  fs.writeFileSync(path, fs.readFileSync(path, 'latin1').replace(from, to), 'latin1')

/** With the SHA-256 of the new manifest. */
const editManifest = (from: string, to: string) => (path: string) => {
  replaceText(from, to)(path)
  const sum = createHash('sha256').update(fs.readFileSync(path)).digest('hex')
  fs.appendFileSync(join(path, '../SHA256SUMS'), `${sum}  manifest.json\n`)
}

test.each<[string, (path: string) => void, string]>([
  ['shop.sqlite', replaceText('TABLE t', 'TABLE u'), 'shop.sqlite does not match'],
  ['shop.sqlite', (path) => fs.truncateSync(path, 4096), 'shop.sqlite has 4096 bytes'],
  ['shop.sqlite', fs.rmSync, 'ENOENT'],
  ['manifest.json', replaceText('"pagesMax": 256', '"pagesMax": 257'), 'manifest.json does not'],
  ['manifest.json', fs.rmSync, 'ENOENT'],
  ['manifest.json', editManifest('"id": 2', '"id": 1'), 'invalid id'],
  ['manifest.json', editManifest('"name": "shop"', '"name": "main"'), 'invalid name'],
  ['manifest.json', editManifest('"shop.sqlite"', '"../backup/shop.sqlite"'), 'invalid name'],
])('damage %# of %s is refused before anything is written', async (file, damage, reason) => {
  const { backup, dataDir } = unpack()
  damage(join(backup, file))
  const error = { code: 'BACKUP_DAMAGED', message: expect.stringContaining(reason) }
  await expect((await openArchive(backup)).restoreCluster({ dataDir })).rejects.toMatchObject(error)
  expect(fs.existsSync(dataDir)).toBe(false)
})
