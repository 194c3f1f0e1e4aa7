// Disk errors, full disks, locks and missing permissions.

import { spawnSync } from 'node:child_process'
import { mkdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { type NodeStorage, openStorage } from '@quorumlite/storage'
import { createSimulatedDisk } from '@quorumlite/testing'
import { MemoryLevel } from 'memory-level'
import { describe, expect, it } from 'vitest'

import { checkpointAt, collectAll, writeCheckpoint } from '../../conformance/storage-fixtures.ts'
import { IDENTITY } from './sample-history.ts'
import { entry, pageKey, pageWrite } from './model.ts'

async function withEntries(storage: NodeStorage): Promise<void> {
  const group = storage.replica
  await group.append({
    hardState: { term: 1, vote: 1, commit: 1 },
    entries: [entry(1, 1, 0), entry(2, 1, 0)],
  })
}

describe('a failed sync', () => {
  it.each([
    { fault: 'EIO', code: 'NODE_FAILED', of: 'LevelDB' },
    { fault: 'ENOSPC', code: 'DISK_FULL', of: 'LevelDB' },
    { fault: 'EIO', code: 'NODE_FAILED', of: 'the blocks' },
    { fault: 'ENOSPC', code: 'DISK_FULL', of: 'the blocks' },
    { fault: 'EIO', code: 'NODE_FAILED', of: 'the journal' },
    { fault: 'ENOSPC', code: 'DISK_FULL', of: 'the journal' },
  ] as const)(
    'of $of with $fault is never retried: everything after it fails with $code',
    async ({ fault, code, of }) => {
      const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
      const storage = await openStorage({ ...disk.open() })
      await withEntries(storage)
      const group = storage.replica
      const { syncs, writes } = disk.counters
      disk.failNextSync(fault)
      // Some of these wait when the write fails, the others begin later.
      const checkpoint = (): Promise<void> =>
        writeCheckpoint(group, checkpointAt(1, 1), [pageWrite(pageKey(1, 1), 1)])
      const calls = {
        LevelDB: () => [
          storage.writeIdentity(IDENTITY),
          writeCheckpoint(group, checkpointAt(1, 1)),
        ],
        'the blocks': () => [checkpoint(), checkpoint()],
        'the journal': () => [group.append({ entries: [entry(3, 1, 0)] })],
      }
      const outcomes = await Promise.allSettled(calls[of]())
      const { failed } = storage
      expect(failed).toMatchObject({ code, retryable: false })
      expect(failed?.cause).toBeInstanceOf(Error)
      for (const outcome of outcomes)
        expect(outcome).toEqual({ status: 'rejected', reason: failed })
      const staging = await group.beginInstall()
      await staging.putPages([pageWrite(pageKey(1, 1), 1)])
      const commitOnly = { hardState: { term: 1, vote: 1, commit: 2 } }
      await expect(group.append(commitOnly)).rejects.toBe(failed)
      const later = await Promise.allSettled([
        group.append({ entries: [entry(3, 1, 0)] }),
        checkpoint(),
        staging.finish(checkpointAt(1, 1)),
        storage.writeIdentity(IDENTITY),
      ])
      for (const outcome of later) expect(outcome).toEqual({ status: 'rejected', reason: failed })
      expect(storage.failed).toBe(failed)
      // Durable data can still be read. Nothing more was written or synced.
      expect(group.lastIndex()).toBe(2)
      await storage.close()
      expect(disk.counters.syncs).toBe(syncs)
      expect(disk.counters.writes).toBe(writes + 1)
      disk.crash('all')
      const recovered = await openStorage({ ...disk.open() })
      expect(recovered.replica.lastIndex()).toBe(2)
      expect(recovered.failed).toBeUndefined()
      await recovered.close()
    },
  )

  it('in the background fails the storage too', async () => {
    const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
    const storage = await openStorage({ ...disk.open() })
    await withEntries(storage)
    const group = storage.replica
    disk.failNextSync('EIO')
    await collectAll(group)
    expect(storage.failed).toMatchObject({ code: 'NODE_FAILED' })
    await expect(group.append({ entries: [entry(3, 1, 0)] })).rejects.toBe(storage.failed)
    await storage.close()
  })
})

describe('a directory', () => {
  it('is accessible only to its owner', { tags: ['posix'] }, async () => {
    using directory = temporaryDirectory()
    const location = join(directory.location, 'a', 'b')
    await (await openStorage({ location })).close()
    expect((await stat(location)).mode & 0o777).toBe(0o700)
  })

  it('that is in use fails with STORAGE_LOCKED, and can be opened afterwards', async () => {
    using directory = temporaryDirectory()
    const { location } = directory
    const storage = await openStorage({ location })
    await withEntries(storage)
    await expect(openStorage({ location })).rejects.toMatchObject({
      code: 'STORAGE_LOCKED',
      message: expect.stringContaining(location) as unknown,
    })
    await storage.replica.append({ entries: [entry(3, 1, 0)] })
    await storage.close()
    const again = await openStorage({ location })
    expect(again.replica.lastIndex()).toBe(3)
    await again.close()
  })

  it('with an invalid path fails with INVALID_ARGUMENT', async () => {
    using directory = temporaryDirectory()
    const file = join(directory.location, 'file')
    await writeFile(file, '')
    for (const location of [file, join(file, 'below')]) {
      await expect(openStorage({ location })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    }
  })
})

it.each(['level', 'blocks'])(
  'a custom database (%s) with encodings other than bytes fails with INVALID_ARGUMENT',
  async (part) => {
    const level = new MemoryLevel<Uint8Array, Uint8Array>({ keyEncoding: 'utf8' })
    const parts = createSimulatedDisk({ random: { next: () => 0.5 } }).open()
    await expect(openStorage({ ...parts, [part]: level })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      hint: expect.stringContaining("keyEncoding: 'view'") as unknown,
    })
  },
)

function mountTmpfs(location: string, size: string): boolean {
  return spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', location]).status === 0
}

const isRoot = process.getuid?.() === 0

it.skipIf(!isRoot)(
  'a full disk fails with DISK_FULL, and acknowledged data is available once there is free space (needs root to mount a tmpfs)',
  { tags: ['linux'] },
  async (context) => {
    using directory = temporaryDirectory()
    const mounted = join(directory.location, 'disk')
    await mkdir(mounted)
    if (!mountTmpfs(mounted, '20m')) return context.skip('this user may not mount a tmpfs')
    try {
      const location = join(mounted, 'data')
      const storage = await openStorage({ location })
      const group = storage.replica
      const data = Uint8Array.from({ length: 100_000 }, (_, i) => (i * 31 + (i >> 8)) % 256)
      let acknowledged = 0
      let failure: unknown
      while (failure === undefined) {
        const index = acknowledged + 1
        await group.append({ entries: [{ index, term: 1, type: 0, data }] }).then(
          () => {
            acknowledged = index
          },
          (error: unknown) => {
            failure = error
          },
        )
      }
      expect(failure).toMatchObject({ code: 'DISK_FULL' })
      await expect(storage.writeIdentity(IDENTITY)).rejects.toBe(failure)
      await storage.close()
      expect(spawnSync('mount', ['-o', 'remount,size=64m', mounted]).status).toBe(0)
      const recovered = await openStorage({ location })
      expect(recovered.replica.lastIndex()).toBeGreaterThanOrEqual(acknowledged)
      expect(recovered.replica.entries(1, 2, 1)[0]?.data.length).toBe(data.length)
      await recovered.close()
    } finally {
      spawnSync('umount', [mounted])
    }
  },
)
