// `quorumlite run` requires Linux, but its directory can be exported on any platform. On other
// platforms than Windows, these tests imitate the rules of Windows.

import * as fs from 'node:fs'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { createTestDatabase } from 'quorumlite/testing'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { BLOCK_BYTES } from '../../../../packages/extensions/run/src/directory/records.ts'
import { createTree } from '../../../../packages/extensions/run/src/directory/tree.ts'
import { exportDirectory } from '../../../../packages/extensions/run/src/operations/export-directory.ts'
import { Store } from '../../../../packages/extensions/run/src/store/store.ts'
import { claim, createTempDirectory, signal } from './machines.ts'

const flushed = vi.hoisted(() => new Set<bigint>())

vi.mock('node:fs', async (importOriginal) => {
  const real = await importOriginal<typeof import('node:fs')>()
  return {
    ...real,
    fsync(fd: number, done: () => void) {
      // Truncating to the same size fails unless the descriptor is open for writing.
      const { size, ino } = real.fstatSync(fd, { bigint: true })
      if (process.platform === 'win32') real.ftruncateSync(fd, Number(size))
      flushed.add(ino)
      real.fsync(fd, done)
    },
    renameSync(from: string, to: string) {
      if (real.existsSync(to)) throw new Error(`EPERM: ${to} exists`)
      real.renameSync(from, to)
    },
  }
})

let client: Client
beforeAll(async () => {
  const db = await createTestDatabase()
  client = db.client
  return () => db.close()
})

/** Stores a directory `sub`, and files that contain their own path. Then exports them to `target`. */
async function exportOnWindows(modes: Record<string, number>, target: string): Promise<void> {
  const store = new Store(client, `run-${crypto.randomUUID()}`)
  await store.create()
  const writer = await claim(store)
  const { hash } = await createTree(createTempDirectory(), await store.read())
  const entry = { mtimeMs: 0, target: '' }
  writer.setEntry('sub', { ...entry, mode: 0o40755, size: 0, fileId: 0 })
  for (const [path, mode] of Object.entries(modes)) {
    const fileId = writer.newFileId()
    const block = Buffer.alloc(BLOCK_BYTES)
    writer.setEntry(path, { ...entry, mode: 0o100000 | mode, size: block.write(path), fileId })
    writer.setBlock(fileId, 0, hash(block), block)
  }
  await writer.publish([], null)

  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  onTestFinished(() => platform.mockRestore())
  await exportDirectory(store.db, target, { signal })
}

test('an export into an empty directory flushes each file, and keeps read-only files so', async () => {
  const target = createTempDirectory()
  const modes = { 'app.db': 0o644, 'sub/key': 0o400 }
  await exportOnWindows(modes, target)
  for (const [path, mode] of Object.entries(modes)) {
    const stats = fs.statSync(join(target, path), { bigint: true })
    expect(fs.readFileSync(join(target, path), 'utf8')).toBe(path)
    expect(Number(stats.mode) & 0o200).toBe(mode & 0o200)
    expect(flushed).toContain(stats.ino)
  }
})

test.each(['..\\outside', 'app.db:stream', 'app.db.', '.. /outside'])(
  'an export refuses the path %j, which Windows would take for another one',
  async (path) => {
    const parent = createTempDirectory()
    await expect(exportOnWindows({ [path]: 0o644 }, join(parent, 'copy'))).rejects.toThrow(
      'is not valid on Windows',
    )
    expect(fs.readdirSync(parent)).toEqual([])
  },
)
