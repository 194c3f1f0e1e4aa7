// What `verify` reports for a damaged directory.

import { cp, readdir, readFile, stat, unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { verifyDirectory, type DirectoryVerification } from '@quorumlite/node'
import { openStorage } from '@quorumlite/storage'
import { open } from 'quorumlite'
import { quorumlite } from '../../support/command-line.ts'
import {
  blockKeysOf,
  keysOf,
  middle,
  withBlocks,
  withRows,
  type Rows,
} from '../../support/node-directory.ts'
import { withRecords } from '../../support/node-journal.ts'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

let root: string
/** The directory of a node that was stopped normally. */
let image: string
let copies = 0

beforeAll(async () => {
  root = makeDirectory('verify')
  image = join(root, 'image')
  const limits = {
    checkpointLogBytes: 64 << 10,
    experimental: { trailingEntries: 16, commitHistoryMs: 0 },
  }
  const node = await open({ dataDir: image, bootstrap: true, threads: 'inline', limits })
  await node.db.execute('create table t (k integer primary key, v blob)')
  for (let i = 0; i < 60; i++) {
    await node.db.execute('insert into t(v) values (randomblob(6000))')
  }
  await node.close()
})

afterAll(() => removeDirectory(root))

async function copyOf(source: string): Promise<string> {
  const copy = join(root, `copy-${++copies}`)
  await cp(source, copy, { recursive: true })
  return copy
}

const KINDS = ['directory', 'write number', 'superblock', 'checkpoint', 'page', 'page map'] as const

/** Calls `work` with a row or a block of this kind. */
async function withKey(
  dataDir: string,
  kind: (typeof KINDS)[number],
  work: (rows: Rows, key: Uint8Array) => Promise<void>,
): Promise<void> {
  if (kind !== 'page' && kind !== 'page map') {
    return withRows(dataDir, async (rows) => work(rows, middle(await keysOf(rows, kind))))
  }
  const { root: map, pages } = await blockKeysOf(dataDir)
  await withBlocks(dataDir, (blocks) => work(blocks, kind === 'page' ? middle(pages) : map))
}

function messages({ findings }: DirectoryVerification): string {
  return findings.map(({ message }) => message).join('\n')
}

/** Names, sizes, times and content of every file. */
async function shotOf(dataDir: string): Promise<unknown> {
  const names = (await readdir(dataDir, { recursive: true })).toSorted()
  return await Promise.all(
    names.map(async (name) => {
      const path = join(dataDir, name)
      const { size, mtimeMs, ino } = await stat(path)
      const isFile = (await stat(path)).isFile()
      return [name, isFile && [size, mtimeMs, ino, crc32(await readFile(path))]]
    }),
  )
}

describe('verify', () => {
  test('reads the whole directory of a stopped node, and changes nothing', async () => {
    const before = await shotOf(image)
    const phases = new Set<string>()
    const found = await verifyDirectory(image, { onProgress: ({ phase }) => phases.add(phase) })
    expect(messages(found)).toBe('')
    expect(found).toMatchObject({ sound: true, findingsTotal: 0 })
    expect(found.databases).toMatchObject([{ name: 'main', content: 'matches' }])
    expect(found.pages).toBeGreaterThan(60)
    expect(found.entries).toBeGreaterThan(10)
    expect(found.rows).toBeGreaterThan(4)
    expect([...phases]).toEqual(expect.arrayContaining(['rows', 'databases']))
    expect(await shotOf(image)).toEqual(before)
    const { code, out: text } = await quorumlite('verify', '--data', image)
    expect(code).toBe(0)
    expect(text).toContain('no corruption found')
  })

  test.each(KINDS)('reports a %s with a flipped bit', async (kind) => {
    const copy = await copyOf(image)
    await withKey(copy, kind, async (rows, key) => {
      const row = (await rows.get(key))!
      row[Math.floor(row.length * 0.6)]! ^= 0x10
      await rows.put(key, row)
    })
    const found = await verifyDirectory(copy)
    expect(found.sound).toBe(false)
    expect(messages(found)).toMatch(new RegExp(`${kind}.* is corrupt`))
    const { code, out: text } = await quorumlite('verify', '--data', copy, '--json')
    expect(code).toBe(1)
    expect(JSON.parse(text)).toMatchObject({
      sound: false,
      findings: [{ code: 'STORAGE_DAMAGED' }],
    })
  })

  test.each(KINDS)('reports a missing %s', async (kind) => {
    const copy = await copyOf(image)
    await withKey(copy, kind, (rows, key) => rows.del(key))
    const found = await verifyDirectory(copy)
    expect(found.sound).toBe(false)
    if (kind.startsWith('page')) expect(found.databases).toMatchObject([{ content: 'differs' }])
  })

  test('computes page hashes instead of trusting the stored ones', async () => {
    const copy = await copyOf(image)
    {
      await using storage = await openStorage({ location: join(copy, 'storage') })
      const group = storage.replica
      const page = middle((await group.inspectPages(undefined, 50)).pages)
      page.data[100]! ^= 1
      using writer = group.beginCheckpoint(group.checkpoint!.index)
      await writer.write([page])
      await writer.finish(group.checkpoint!)
    }
    expect(messages(await verifyDirectory(copy))).toMatch(
      /^database 'main' is corrupt: page \d+ does not match its hash$/,
    )
  })

  test('detects an invalid entry in a record with a correct checksum', async () => {
    const copy = await copyOf(image)
    await withRecords(copy, (records) => void records.at(-1)!.fill(0xff, 96))
    expect((await verifyDirectory(copy)).sound).toBe(false)
  })

  test('reports every damaged page, not only the first one', async () => {
    const copy = await copyOf(image)
    const { pages } = await blockKeysOf(copy)
    await withBlocks(copy, async (rows) => {
      for (const key of pages) {
        const row = (await rows.get(key))!
        row[40]! ^= 1
        await rows.put(key, row)
      }
    })
    const { findings, findingsTotal } = await verifyDirectory(copy)
    expect(findingsTotal).toBeGreaterThan(60)
    expect(findings.length).toBe(Math.min(100, findingsTotal))
  })

  test('reports an unknown key', async () => {
    const copy = await copyOf(image)
    await withRows(copy, (rows) => rows.put(Uint8Array.of(0x77, 1), Uint8Array.of(1)))
    expect(messages(await verifyDirectory(copy))).toMatch(/^the unknown key 7701 is corrupt/)
  })

  test.each([
    ['a table with a flipped bit', 'ldb', 'flip'],
    ['a table that is gone', 'ldb', 'remove'],
    ['the file CURRENT that is gone', 'CURRENT', 'remove'],
    ['the MANIFEST that is gone', 'MANIFEST', 'remove'],
    ['a segment of the journal with a flipped bit', '.journal', 'flip'],
    ['a segment of the journal that is gone', '.journal', 'remove'],
  ] as const)('reports %s', async (_what, file, damage) => {
    const copy = await copyOf(image)
    await withRows(copy, (rows) => rows.compactRange(Uint8Array.of(0), Uint8Array.of(0xff)))
    const storage = join(copy, 'storage')
    const name = (await readdir(storage, { recursive: true })).find(
      (each) => !each.startsWith('blocks') && each.includes(file),
    )!
    if (damage === 'remove') await unlink(join(storage, name))
    else {
      const bytes = await readFile(join(storage, name))
      bytes[Math.floor(bytes.length / 2)]! ^= 1
      await writeFile(join(storage, name), bytes)
    }
    const found = await verifyDirectory(copy)
    expect(found.sound).toBe(false)
    expect(messages(found)).toContain('is corrupt')
    expect(found.findings[0]?.hint).toContain('let the node rejoin')
  })

  test('refuses a directory that another process uses', async () => {
    const copy = await copyOf(image)
    await using node = await NodeSubprocess.start(['--data', copy])
    await expect(verifyDirectory(copy)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
    await node.kill()
    // The directory of a killed node is intact, too, and its lock is gone.
    expect(messages(await verifyDirectory(copy))).toBe('')
  })

  test('refuses a directory that this process uses', async () => {
    const copy = await copyOf(image)
    const node = await open({ dataDir: copy, threads: 'inline' })
    await expect(verifyDirectory(copy)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
    await node.db.execute('insert into t(v) values (1)')
    await node.close()
    expect((await verifyDirectory(copy)).sound).toBe(true)
  })

  test('refuses a directory without a node', async () => {
    await expect(verifyDirectory(root)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })
})
