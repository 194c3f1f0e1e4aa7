// The keys of an encrypted archive are replaced while it is written and read.

import { copyFileSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { addArchiveKey, listArchiveKeys, retireArchiveKey } from '@quorumlite/archive'
import { clusterOf } from '@quorumlite/cluster'
import { runCommand } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { systemClock, type Clock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { ArchivedCluster } from './archived-cluster.ts'

/** A retirement waits for writers, which these tests do not need. */
const HASTY_CLOCK: Clock = {
  ...systemClock,
  setTimer: (delayMs, callback) => systemClock.setTimer(delayMs < 10_000 ? 0 : delayMs, callback),
}

async function createKeyFile(): Promise<{ file: string; oldId: string; oldKeys: string }> {
  const file = join(directoryForTest(), 'archive.keys')
  const oldId = await addArchiveKey(file)
  return { file, oldId, oldKeys: readFileSync(file, 'utf8') }
}

function retire(s3: FakeS3, file: string, id: string): ReturnType<typeof retireArchiveKey> {
  return retireArchiveKey(s3.url, id, { ...s3.options, keys: { file }, clock: HASTY_CLOCK })
}

test('a key stays in the file unless no object needs it', async () => {
  const { file, oldId, oldKeys } = await createKeyFile()
  const world = await ArchivedCluster.start()
  const { sha256 } = await world.write('main', 'insert into t (v) values (randomblob(200000))')
  await world.backup({ keys: oldKeys })
  const s3 = world.s3.copy()
  await expect(retire(s3, file, oldId)).rejects.toThrow(/is the newest key/)
  const newId = await addArchiveKey(file)
  await expect(retire(s3, file, 'abc')).rejects.toThrow(
    /does not contain a key with the specified ID/,
  )
  await expect(retire(new FakeS3(), file, oldId)).rejects.toMatchObject({ code: 'NOT_IN_ARCHIVE' })

  const ltx = s3.keys(/\.ltx$/)[0]!
  const intact = s3.objects.get(ltx)!
  s3.objects.set(ltx, intact.subarray(0, -1))
  await expect(retire(s3, file, oldId)).rejects.toMatchObject({ objects: [ltx] })
  s3.objects.set(ltx, intact)
  s3.fault = ({ method, key }) => (method === 'PUT' && key === ltx ? '500' : undefined)
  await expect(retire(s3, file, oldId)).rejects.toMatchObject({ code: 'ARCHIVE_UNAVAILABLE' })
  expect(await listArchiveKeys({ file })).toEqual([oldId, newId])

  s3.fault = () => undefined
  const { objects, retiredFile } = await retire(s3, file, oldId)
  expect([objects, readFileSync(retiredFile, 'utf8')]).toEqual([1, oldKeys])
  expect(await listArchiveKeys({ file })).toEqual([newId])
  const archive = await world.open(s3, { file })
  expect(await archive.verify()).toMatchObject({ keys: [newId] })
  expect(await world.restore(archive, 'main')).toMatchObject({ sha256 })
  await expect(world.open(s3, oldKeys)).rejects.toMatchObject({ code: 'ARCHIVE_WRONG_KEYS' })
})

test(
  'an upload that outlasts the retirement of its key does not appear',
  { tags: ['nightly'] },
  async () => {
    const { file, oldId } = await createKeyFile()
    const s3 = new FakeS3()
    let nowMs = 0
    const options = { ...s3.options, keys: { file }, clock: { ...systemClock, nowMs: () => nowMs } }
    const store = openStore(s3.url, options, new AbortController().signal)
    async function* slowly(): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(10)
      await addArchiveKey(file)
      await retire(s3, file, oldId)
      nowMs += 4_000
    }
    const key = `${'a'.repeat(32)}-${'b'.repeat(32)}/db/long`
    await expect(store.create(key, slowly())).rejects.toThrow(/was retired during an upload/)
    expect(s3.objects.has(key)).toBe(false)
  },
)

test(
  'the commands rotate the key of a running node, which stops while its file is out of date',
  { tags: ['posix', 'nightly'] },
  async () => {
    await using cluster = await ProcessCluster.prepare(1)
    const at = (name: string): string => join(cluster.directory, name)
    const [url, file, nodeFile] = [at('archive'), at('archive.keys'), at('node.keys')]
    const archiveCommand = async (...args: string[]): Promise<string> =>
      (await runCommand('archive', ...args)).trim()
    const distribute = (): void => {
      copyFileSync(file, at('copy'))
      renameSync(at('copy'), nodeFile)
    }
    const oldId = await archiveCommand('keys', 'add', file)
    expect(statSync(file).mode & 0o777).toBe(0o600)
    distribute()
    cluster.startOptions.push({
      args: ['--archive', url, '--archive-keys', nodeFile, '--archive-every', '50ms'],
    })
    await cluster.startNode(0)
    await using client = await cluster.connect()
    const status = async () => (await clusterOf(client).status()).archive
    await expect.poll(status).toMatchObject({ state: 'following' })
    await client.execute('create table t (a)')

    const newId = await archiveCommand('keys', 'add', file)
    await archiveCommand('keys', 'retire', file, oldId, url)
    const { position } = await client.execute("insert into t values ('after the retirement')")
    await expect.poll(async () => (await status())?.error).toContain('ARCHIVE_WRONG_KEYS')
    distribute()
    await expect
      .poll(async () => (await status())?.to?.index)
      .toBeGreaterThanOrEqual(position.index)

    expect(await archiveCommand('keys', 'list', file)).toBe(newId)
    expect(await archiveCommand('verify', url, '--keys', file)).toMatch(
      new RegExp(`in use: ${newId}$`),
    )
    await expect(archiveCommand('list', url)).rejects.toThrow(/ARCHIVE_WRONG_KEYS/)
    const query = ['sql', 'select a from t', '--archive']
    expect(await runCommand(...query, url, '--archive-keys', file)).toContain(
      'after the retirement',
    )
    await archiveCommand('decrypt', url, at('plain'), '--keys', file)
    await runCommand('restore', at('plain'), '-o', at('plain.db'))
    await runCommand('restore', url, '--keys', file, '-o', at('restored.db'))
    expect(readFileSync(at('plain.db'))).toEqual(readFileSync(at('restored.db')))
    await expect(archiveCommand('decrypt', url, at('plain'), '--keys', file)).rejects.toThrow(
      /not empty/,
    )
    writeFileSync(file, 'a chosen phrase')
    await expect(archiveCommand('keys', 'add', file)).rejects.toThrow(
      /not a valid quorumlite archive key/,
    )
  },
)
