// Reads the backups, archives and device files that make-archives.mjs has recorded with each release.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { defineMutations } from '@quorumlite/sync'
import { file, openSynced } from '@quorumlite/sync/node'
import { createSyncHandler } from '@quorumlite/sync/server'
import { PRODUCT_VERSION } from '@quorumlite/wire'
import { connect, generateSecret, open } from 'quorumlite'
import { backup, openArchive } from 'quorumlite/archive'
import { describe, expect, test } from 'vitest'
import { directoryForTest } from '../support/directories.ts'

const RECORDINGS = join(import.meta.dirname, 'archives')
const RELEASES = readdirSync(RECORDINGS).map((name) => /^release-(.*)\.json$/.exec(name)[1])
const since = (first) =>
  RELEASES.filter((release) => release.localeCompare(first, 'en', { numeric: true }) >= 0)
const NOTES = ['first', 'a'.repeat(9000), 'earlier', 'last'].map((text) => ({ text }))
const SELECT = 'select text from notes order by id'

function unpack(release) {
  const root = directoryForTest()
  const recorded = JSON.parse(readFileSync(join(RECORDINGS, `release-${release}.json`), 'utf8'))
  for (const [name, lines] of Object.entries(recorded.files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    const bytes = brotliDecompressSync(Buffer.from(lines.join(''), 'base64'))
    writeFileSync(join(root, name), bytes, { mode: 0o600 })
  }
  return { ...recorded, root }
}

async function restoreAndOpen(archive) {
  const dataDir = join(directoryForTest(), 'node')
  await archive.restoreCluster({ dataDir, keepTokens: true })
  return open({
    dataDir,
    secret: generateSecret(),
    threads: 'inline',
    client: { timeoutMs: 120_000 },
  })
}

test('every release since the first one with backups has a recording', () => {
  const minor = Number(PRODUCT_VERSION.split('.')[1])
  const expected = Array.from({ length: minor - 1 }, (_, i) => `0.${i + 2}`)
  expect(RELEASES).toEqual(expect.arrayContaining(expected))
})

test.each([
  ...since('0.2').map((release) => [release, 'backup']),
  ...since('0.3').map((release) => [release, 'continuous']),
  ...since('0.4').map((release) => [release, 'encrypted']),
])(
  'release %s: its %s archive restores in every way, and is not changed',
  async (release, kind) => {
    const { root, token, columnToken } = unpack(release)
    const url = join(root, kind)
    const before = readdirSync(url, { recursive: true })
    const keys = kind === 'encrypted' ? { keys: { file: join(root, 'archive.keys') } } : {}
    const archive = await openArchive(url, keys)
    expect(await archive.verify()).toMatchObject({ timelines: 1, databases: 3 })
    const [{ databases }] = await archive.list()
    expect(databases.map(({ name }) => name)).toEqual(['copy', 'empty', 'main'])

    await using restored = await restoreAndOpen(archive)
    const { client, node } = restored
    expect(await client.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
    expect(await client.database('copy').query(SELECT)).toEqual(NOTES.slice(0, 2))
    expect(await client.databases()).toContainEqual(
      expect.objectContaining({ name: 'copy', pagesMax: 2048 }),
    )
    await using shop = await connect({ addresses: node.addresses, token, timeoutMs: 120_000 })
    expect(await shop.query(SELECT)).toEqual(NOTES)
    if (columnToken) {
      await using support = await connect({
        addresses: node.addresses,
        token: columnToken,
        timeoutMs: 120_000,
      })
      expect(await support.query('select text from notes')).toEqual(NOTES)
      await expect(support.query(SELECT)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    }

    await archive.restoreInto(client, 'main', { as: 'again' })
    expect(await client.database('again').query(SELECT)).toEqual(NOTES)
    expect(readdirSync(url, { recursive: true })).toEqual(before)
  },
)

test.each(since('0.3'))('release %s: its archive has the earlier states too', async (release) => {
  const { root, earlierIndex } = unpack(release)
  const archive = await openArchive(join(root, 'continuous'))
  using past = await archive.open('main', { at: { index: earlierIndex } })
  expect(past.query(SELECT)).toEqual(NOTES.slice(0, 3))
})

test.each(since('0.4'))('release %s: a device sends each queued mutation once', async (release) => {
  const { root } = unpack(release)
  await using restored = await restoreAndOpen(await openArchive(join(root, 'continuous')))
  const { client } = restored
  const mutations = defineMutations({
    add: (tx, n) => tx.execute('insert into tally (n) values (?)', [n]),
  })
  const authorize = () => ({ database: 'main', user: 'ann', canWrite: true })
  await using handler = createSyncHandler(client, { mutations, tables: ['tally'], authorize })
  let isOnline = false
  await using device = await openSynced({
    url: 'http://service/sync',
    name: 'tally',
    mutations,
    storage: file(join(root, 'device')),
    fetch: (url, init) =>
      isOnline ? handler.fetch(new Request(url, init)) : Promise.reject(new Error('offline')),
  })
  const tally = async (db) => (await db.query('select n from tally order by n')).map(({ n }) => n)
  expect(await tally(device)).toEqual([1, 2, 3, 4])
  await device.mutate.add(5)
  isOnline = true
  device.reconnect()
  await expect.poll(() => device.status.pending).toBe(0)
  expect(await tally(client)).toEqual([1, 2, 3, 4, 5])
  expect(await tally(device)).toEqual([1, 2, 3, 4, 5])
  expect(await device.rejections()).toEqual([])
})

describe('a backup of release 0.2', () => {
  const edit = (change) => (path) => writeFileSync(path, change(readFileSync(path)))

  test.each([
    ['main.sqlite', 'a changed byte', edit((bytes) => bytes.fill(1, 5000, 5001))],
    ['main.sqlite', 'a missing end', edit((bytes) => bytes.subarray(0, -4096))],
    ['main.sqlite', 'more pages', edit((bytes) => Buffer.concat([bytes, bytes]))],
    ['main.sqlite', 'no file', rmSync],
    ['manifest.json', 'an edit', edit((bytes) => String(bytes).replace('"write"', '"admin"'))],
    ['manifest.json', 'no file', rmSync],
    ['SHA256SUMS', 'no file', rmSync],
  ])('is refused if %s has %s', async (name, _, damage) => {
    const url = join(unpack('0.2').root, 'backup')
    damage(join(url, name))
    const archive = await openArchive(url)
    const error = { code: 'ARCHIVE_DAMAGED', message: expect.stringContaining(name) }
    await expect(archive.verify()).rejects.toMatchObject(error)
    await expect(restoreAndOpen(archive)).rejects.toMatchObject(error)
  })

  test('is not hidden by a new backup in its directory', async () => {
    const url = join(unpack('0.2').root, 'backup')
    await using restored = await restoreAndOpen(await openArchive(url))
    await expect(backup(restored.client, url)).rejects.toMatchObject({ code: 'ARCHIVE_REFUSED' })
    expect(await (await openArchive(url)).verify()).toMatchObject({ databases: 3 })
  })

  test('restores a file that equals its own, and offers no URL for Litestream', async () => {
    const { root } = unpack('0.2')
    const archive = await openArchive(join(root, 'backup'))
    await archive.restoreFile('main', join(root, 'main.db'))
    expect(readFileSync(join(root, 'main.db'))).toEqual(
      readFileSync(join(root, 'backup/main.sqlite')),
    )
    const [{ databases }] = await archive.list()
    expect(databases.filter(({ litestreamUrl }) => litestreamUrl)).toEqual([])
  })
})
