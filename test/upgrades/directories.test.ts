// Opens the data directories that make-directory.mjs has recorded with each release.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { brotliDecompressSync, crc32 } from 'node:zlib'
import type { DatabaseInfo, WriteHandle } from '@quorumlite/client'
import { verifyDirectory } from '@quorumlite/node'
import { openStorage } from '@quorumlite/storage'
import { CLUSTER_VERSION } from '@quorumlite/wire'
import { ClassicLevel } from 'classic-level'
import { changes, open, recover } from 'quorumlite'
import { expect, test, vi } from 'vitest'
import { read } from '../architecture/sources.ts'
import { findInFiles } from '../support/find-markers.ts'
import { type Rows, Scratch, withRows } from '../support/node-directory.ts'

interface RecordedDirectory {
  readonly databases: DatabaseInfo[]
  readonly writes: WriteHandle[]
  /** Of the change feed, before both writes. From cluster version 3 on. */
  readonly cursor?: string
  /** By path: compressed with Brotli, in lines of base64. */
  readonly files: Record<string, string[]>
}

const VERSIONS = Array.from({ length: CLUSTER_VERSION }, (_, i) => i + 1)

test.each(VERSIONS)(
  'a directory of cluster version %i has all its data and sessions',
  async (version) => {
    await using scratch = await Scratch.create('upgrades')
    const { databases, writes, cursor } = unpack(version, scratch.path)
    expect((await verifyDirectory(scratch.path)).findings).toEqual([])

    await using opened = await open({
      dataDir: scratch.path,
      threads: 'inline',
      limits: { clusterVersionMax: version },
      client: { timeoutMs: 120_000 },
    })
    const { client, node } = opened
    expect(await client.databases()).toMatchObject(databases)
    expect((await client.status(node.nodeId)).clusterVersion.current).toBe(version)
    expect(await client.database('copy').query('select text from notes')).toEqual([
      { text: 'in the checkpoint' },
      { text: 'in the log' },
    ])
    expect(await Promise.all(writes.map((write) => client.outcomeOf(write)))).toMatchObject([
      { kind: 'executed', results: [{ lastInsertRowid: 1 }] },
      { kind: 'executed', results: [{ lastInsertRowid: 2 }] },
    ])
    expect(await opened.cluster.access.tokens()).toMatchObject(
      version > 1 ? [{ principal: 'shop' }] : [],
    )
    if (version > 2) {
      const fed = []
      for await (const batch of changes(client, { after: cursor!, follow: false }))
        fed.push(...batch.changes)
      expect(fed).toMatchObject([
        { op: 'insert', table: 'notes', after: { id: 1, text: 'in the checkpoint' } },
        { op: 'insert', table: 'notes', after: { id: 2, text: 'in the log' } },
      ])
    }
    await client.execute('delete from filler')
    expect(await client.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  },
)

test('verify, and recover without a confirmation, do not convert a directory of release 0.2', async () => {
  await using scratch = await Scratch.create('upgrades')
  unpack(2, scratch.path)
  const before = await readStorage(scratch.path)
  expect(await verifyDirectory(scratch.path)).toMatchObject({
    sound: true,
    databases: [{ content: 'matches' }, { content: 'matches' }],
  })
  expect((await recover([scratch.path], { confirm: () => false })).recovered).toBeUndefined()
  expect(await readStorage(scratch.path)).toEqual(before)
})

test('a purge erases the rows in which release 0.2 had the pages', async () => {
  await using scratch = await Scratch.create('upgrades')
  unpack(2, scratch.path)
  const location = join(scratch.path, 'storage')
  const findInRows = (): string[] =>
    findInFiles(location, ['in the checkpoint']).filter((name) => dirname(name) === '.')
  expect(findInRows()).not.toEqual([])
  {
    await using storage = await openStorage({ location })
    await storage.convert()
    for await (const _ of storage.group(1).beginPurge().eraseGarbage());
    expect(findInRows()).toEqual([])
  }
  expect((await verifyDirectory(scratch.path)).findings).toEqual([])
})

test('a conversion that fills the disk changes no row and leaves no blocks', async () => {
  await using scratch = await Scratch.create('upgrades')
  const { databases } = unpack(2, scratch.path)
  const before = await readStorage(scratch.path)
  const { batch: begin } = ClassicLevel.prototype as {
    batch: (this: Rows) => ReturnType<Rows['batch']>
  }
  const full = vi.spyOn(ClassicLevel.prototype, 'batch').mockImplementation(function (this: Rows) {
    const batch = begin.call(this)
    if (!this.location.endsWith('blocks')) return batch
    const write = batch.write.bind(batch)
    const error = new Error('IO error: 000003.log: No space left on device')
    return Object.assign(batch, { write: () => write().then(() => Promise.reject(error)) })
  })
  const options = {
    dataDir: scratch.path,
    threads: 'inline',
    client: { timeoutMs: 120_000 },
  } as const
  await expect(open(options).finally(() => full.mockRestore())).rejects.toMatchObject({
    code: 'DISK_FULL',
  })
  expect(await readStorage(scratch.path)).toEqual(before)
  await using opened = await open(options)
  expect(await opened.client.databases()).toMatchObject(databases)
})

function unpack(version: number, dataDir: string): RecordedDirectory {
  const text = read(`test/upgrades/directories/cluster-version-${version}.json`)
  const recorded = JSON.parse(text) as RecordedDirectory
  for (const [name, lines] of Object.entries(recorded.files)) {
    const path = join(dataDir, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, brotliDecompressSync(Buffer.from(lines.join(''), 'base64')), {
      mode: 0o600,
    })
  }
  return recorded
}

async function readStorage(dataDir: string): Promise<{ rows: string[]; hasBlocks: boolean }> {
  const rows: string[] = []
  await withRows(dataDir, async (level) => {
    for await (const [key, value] of level.iterator()) rows.push(`${key.join()}: ${crc32(value)}`)
  })
  return { rows, hasBlocks: existsSync(join(dataDir, 'storage', 'blocks')) }
}
