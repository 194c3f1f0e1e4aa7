// Windows refuses to rename or delete a directory that contains an open file, or to rename a file
// over an open one. These tests apply the same rule on Linux.
//
// @module-tag linux

import { readdirSync, readlinkSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { setDataAside, verifyDirectory } from '@quorumlite/node'
import { open, type Quorumlite } from 'quorumlite'
import { type Archive, backup, openArchive } from 'quorumlite/archive'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'

vi.mock('node:fs/promises', async (importOriginal) => {
  const fs = await importOriginal<typeof import('node:fs/promises')>()
  return {
    ...fs,
    async rm(path: string, options: object) {
      refuseIfOpen((file) => file.startsWith(`${path}/`))
      await fs.rm(path, options)
    },
    async rename(from: string, to: string) {
      refuseIfOpen((file) => file.startsWith(`${from}/`) || file === to)
      await fs.rename(from, to)
    },
  }
})

// A slow `close` exposes code that does not wait for it.
vi.mock('node:fs', async (importOriginal) => {
  const fs = await importOriginal<typeof import('node:fs')>()
  return { ...fs, close: (fd: number, done: () => void) => setTimeout(fs.close, 100, fd, done) }
})

function refuseIfOpen(isAffected: (file: string) => boolean): void {
  for (const fd of readdirSync('/proc/self/fd')) {
    const file = pathOf(fd)
    if (isAffected(file)) throw new Error(`${file} is still open`)
  }
}

function pathOf(fd: string): string {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`)
  } catch {
    return ''
  }
}

const root = realpathSync(makeDirectory('open-files'))
let source: Quorumlite
let archive: Archive

async function startNode(name: string): Promise<Quorumlite> {
  const ql = await open({ dataDir: join(root, name), bootstrap: true, threads: 'inline' })
  await ql.db.execute('create table t as select 1 as a, zeroblob(1000000) as b')
  return ql
}

beforeAll(async () => {
  source = await startNode('source')
  await backup(source.client, join(root, 'archive'))
  archive = await openArchive(join(root, 'archive'))
})

afterAll(async () => {
  await source.close()
  removeDirectory(root)
})

test('a past database can be opened, and leaves no files behind', async () => {
  const scratchDirectory = makeDirectory('scratch', root)
  using past = await archive.open('main', { scratchDirectory })
  expect(past.get('select a from t')).toEqual({ a: 1 })
  expect(readdirSync(scratchDirectory)).toEqual([])
})

test('a restore whose upload stops halfway reports the cause, and leaves no files behind', async () => {
  const scratchDirectory = makeDirectory('scratch', root)
  const cause = new Error('the connection was lost')
  const { client } = source
  using _ = vi.spyOn(client, 'importDatabase').mockImplementation(async (_name, file) => {
    await (file as { stream(): AsyncIterable<Uint8Array> }).stream()[Symbol.asyncIterator]().next()
    throw cause
  })
  await expect(
    archive.restoreInto(client, 'main', { replace: true, scratchDirectory }),
  ).rejects.toBe(cause)
  expect(readdirSync(scratchDirectory)).toEqual([])
})

test('a cluster can be restored', async () => {
  const dataDir = join(root, 'restored')
  await archive.restoreCluster({ dataDir })
  expect(readdirSync(dataDir)).toContain('storage')
})

test('a node that has just stopped can be verified and quarantined', async () => {
  const dataDir = join(root, 'stopped')
  await (await startNode('stopped')).close()
  expect(await verifyDirectory(dataDir)).toMatchObject({ findings: [] })
  expect(readdirSync((await setDataAside(dataDir))!)).toContain('storage')
})
