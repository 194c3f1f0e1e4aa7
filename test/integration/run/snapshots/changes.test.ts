// @module-tag linux

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'
import { systemClock } from '@quorumlite/runtime'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ChangeWatcher } from '../../../../packages/extensions/run/src/directory/change-watcher.ts'
import { readTree } from '../../../../packages/extensions/run/src/directory/scan.ts'
import { scrub } from '../../../../packages/extensions/run/src/directory/scrub.ts'
import { listUnlinkedFiles } from '../../../../packages/extensions/run/src/program/inspection.ts'
import { createTempDirectory, type Primary, useMachines, writeAt } from './machines.ts'
import { FRAME_BYTES, walOf } from './wal-file.ts'

const O_TMPFILE = 0o20000000 | fs.constants.O_DIRECTORY
const NOBODY = 65_534

const start = useMachines()

describe('a snapshot', () => {
  test('is one instant, although the pause has no effect', async () => {
    const writers = { pause: vi.fn(), resume: vi.fn() }
    const { primary, expectReplicated } = await start({ writers })
    let version = 0
    const writeBoth = (): void => {
      version++
      for (const path of ['a', 'b']) primary.write(path, String(version))
    }
    writeBoth()
    primary.onCompared = (path) => path === 'a' && version < 10 && writeBoth()
    await expectReplicated()
    expect(writers.pause).toHaveBeenCalled()
    expect(writers.resume).toHaveBeenCalledOnce()
  })

  test('has a change whose event is still queued', async () => {
    const { primary, expectReplicated } = await start()
    // The test continues in the poll phase, so the next immediate precedes the next poll.
    await fs.promises.stat(primary.directory)
    primary.write('a')
    await expectReplicated()
  })

  test('has the changes that an overflow of inotify has hidden', async () => {
    const { primary, expectReplicated } = await start()
    for (const path of ['0', '1', 'deep/changed', 'deep/removed']) primary.write(path)
    await expectReplicated()
    const queueLength = Number(fs.readFileSync('/proc/sys/fs/inotify/max_queued_events', 'utf8'))
    // The kernel merges equal events in a row, so two files alternate.
    for (let i = 0; i <= queueLength; i++) fs.chmodSync(primary.at(String(i % 2)), 0o600)
    writeAt(primary.at('deep/changed'), 0, Buffer.from('X'))
    fs.unlinkSync(primary.at('deep/removed'))
    primary.write('new/file')
    await expectReplicated()
  })

  test.each([
    { name: 'is known to be open', unlinked: (inode: string) => new Set([inode]) },
    { name: 'may be open', unlinked: () => undefined },
  ])('has writes through an unlinked name that $name', async ({ unlinked }) => {
    let inode = ''
    const writers = { pause: vi.fn(), resume: vi.fn(), listUnlinked: () => unlinked(inode) }
    const { primary, expectReplicated } = await start({ writers })
    const fd = fs.openSync(join(createTempDirectory(), 'temporary'), 'w')
    const temporary = fs.readlinkSync(`/proc/self/fd/${fd}`)
    const { dev, ino } = fs.fstatSync(fd, { bigint: true })
    inode = `${dev}:${ino}`
    fs.linkSync(temporary, primary.at('final'))
    fs.unlinkSync(temporary)
    for (const text of ['first', 'second']) {
      await expectReplicated()
      await primary.snapshotter.releaseWatches()
      fs.writeSync(fd, text)
    }
    await expectReplicated()
    fs.closeSync(fd)
  })

  test('has writes to a file that was created with O_TMPFILE', async () => {
    let unlinked = new Set<string>()
    const writers = { pause: vi.fn(), resume: vi.fn(), listUnlinked: () => unlinked }
    const { primary, expectReplicated } = await start({ writers })
    const fd = fs.openSync(primary.directory, O_TMPFILE | fs.constants.O_RDWR, 0o600)
    // Node has no linkat() that follows the link in /proc.
    execFileSync('ln', ['--logical', `/proc/${process.pid}/fd/${fd}`, primary.at('final')])
    unlinked = listUnlinkedFiles([process.pid])
    for (const text of ['first', 'second']) {
      await expectReplicated()
      await primary.snapshotter.releaseWatches()
      fs.writeSync(fd, text)
    }
    await expectReplicated()
    fs.closeSync(fd)
  })

  test('has a write through a temporary link to an existing file', async () => {
    let unlinked = new Set<string>()
    const writers = { pause: vi.fn(), resume: vi.fn(), listUnlinked: () => unlinked }
    const { primary, expectReplicated } = await start({ writers })
    primary.write('existing')
    await expectReplicated()
    await primary.snapshotter.releaseWatches()
    fs.linkSync(primary.at('existing'), primary.at('temporary'))
    const fd = fs.openSync(primary.at('temporary'), 'r+')
    fs.unlinkSync(primary.at('temporary'))
    unlinked = listUnlinkedFiles([process.pid])
    fs.writeSync(fd, 'changed')
    await expectReplicated()
    fs.closeSync(fd)
  })

  test('sends no content for a rename', async () => {
    const { primary, secondary, expectReplicated } = await start()
    primary.write('incoming/upload', Buffer.alloc(100_000, 'x'))
    await expectReplicated()
    const { ino, birthtimeMs } = fs.statSync(secondary.at('incoming/upload'))
    for (const [from, to] of Object.entries({ incoming: 'done', 'done/upload': 'photo' })) {
      fs.renameSync(primary.at(from), primary.at(to))
      await expectReplicated()
      expect(primary.bytes.changed).toBe(0)
    }
    expect(fs.statSync(secondary.at('photo'))).toMatchObject({ ino, birthtimeMs })
  })

  test('reads an old file in a renamed directory only if it was written before its watch', async () => {
    const writers = { pause: vi.fn(), resume: vi.fn(), listUnlinked: () => new Set<string>() }
    const { primary, expectReplicated } = await start({ writers })
    // A scan relies on the stamp of a file only if its last change was some seconds ago.
    const clock = vi.spyOn(systemClock, 'wallMs').mockImplementation(() => Date.now() + 60_000)
    onTestFinished(() => clock.mockRestore())
    primary.write('first/a')
    await expectReplicated()
    fs.renameSync(primary.at('first'), primary.at('second'))
    await expectReplicated()
    expect(primary.bytes.compared).toBe(0)

    await primary.snapshotter.releaseWatches()
    const watch = vi.spyOn(ChangeWatcher.prototype, 'watchNewFile')
    onTestFinished(() => watch.mockRestore())
    watch.mockImplementationOnce(function (this: ChangeWatcher, path, inode) {
      const outside = join(createTempDirectory(), 'link')
      fs.linkSync(primary.at(path), outside)
      fs.appendFileSync(outside, 'without an event')
      return this.watchNewFile(path, inode)
    })
    fs.renameSync(primary.at('second'), primary.at('third'))
    await expectReplicated()
    expect(primary.bytes.changed).toBeGreaterThan(0)
  })

  test('has empty files without any permissions', async () => {
    if (process.geteuid?.() === 0) {
      // The node loads some modules at their first use, and that user may be unable to read them.
      await (await start()).replicate()
      process.seteuid?.(NOBODY)
      onTestFinished(() => process.seteuid?.(0))
    }
    const { store, primary, secondary, replicate } = await start()
    primary.write('emptied')
    await replicate()
    for (const path of ['emptied', 'new']) {
      primary.write(path, '')
      fs.chmodSync(primary.at(path), 0)
    }
    await replicate()
    for (const path of ['emptied', 'new'])
      expect(fs.statSync(secondary.at(path))).toMatchObject({ size: 0, mode: fs.constants.S_IFREG })
    await primary.collectAllGarbage()
    expect(await store.db.query('select id from block')).toEqual([])
    await secondary.promote()
  })

  test('reads nothing through a link that has replaced a directory', async () => {
    const { primary, expectReplicated } = await start()
    primary.write('uploads/a')
    await expectReplicated()
    const outside = createTempDirectory()
    fs.writeFileSync(join(outside, 'a'), 'secret')
    fs.rmSync(primary.at('uploads'), { recursive: true })
    fs.symlinkSync(outside, primary.at('uploads'))
    await expectReplicated()
    expect(primary.bytes.compared).toBe(0)
  })

  test.each(['gone', 'empty'])('fails if the volume is %s', async (state) => {
    const { primary, secondary } = await start()
    primary.write('a')
    await primary.commit()
    fs.rmSync(primary.directory, { recursive: true })
    if (state === 'empty') fs.mkdirSync(primary.directory)
    await expect(primary.commit()).rejects.toThrow('removed, replaced or unmounted')
    await secondary.update()
    expect(secondary.paths()).toEqual(['a'])
  })

  test('fails if a bind mount in the directory is gone', async ({ skip }) => {
    const root = makeDirectory('mount')
    const [volume, mountPoint] = [join(root, 'volume'), join(root, 'data', 'my uploads')]
    const unmount = (): unknown => spawnSync('umount', [mountPoint])
    onTestFinished(() => {
      unmount()
      removeDirectory(root)
    })
    for (const path of [volume, mountPoint]) fs.mkdirSync(path, { recursive: true })
    skip(spawnSync('mount', ['--bind', volume, mountPoint]).status !== 0, 'mounting needs root')
    const { signal } = new AbortController()
    const tree = await readTree(join(root, 'data'), { seed: '1', excludes: [] }, signal)
    unmount()
    expect(() => tree.assertVolumes()).toThrow('my uploads was removed, replaced or unmounted')
  })
})

describe('the scrubber', () => {
  const hasPython = spawnSync('python3', ['-V']).status === 0

  async function findMissed(primary: Primary): Promise<string[]> {
    const missed: string[] = []
    await scrub(primary.snapshotter, {
      settle: async () => {
        await primary.commit()
      },
      pace: async () => undefined,
      onMissed: (path) => missed.push(path),
    })
    return missed
  }

  test.runIf(hasPython)(
    'reports and mends a write through a mapping of a hidden process',
    async () => {
      const { primary, expectReplicated } = await start()
      primary.write('deep/mapped')
      await primary.commit()
      const script = `import mmap, os, sys
mapping = mmap.mmap(os.open('deep/mapped', os.O_RDWR), 0); mapping[0] = 1
print('written', flush=True); sys.stdin.read()`
      await using python = new Subprocess(['python3', '-c', script], {
        cwd: primary.directory,
        stdin: true,
      })
      await until(() => python.stdout.includes('written'))
      expect(await findMissed(primary)).toEqual(['deep/mapped'])
      await expectReplicated()
    },
  )

  test('finds a write through a hard link outside, which is watched from then on', async () => {
    const writers = { pause: vi.fn(), resume: vi.fn(), listUnlinked: () => new Set<string>() }
    const { primary, expectReplicated } = await start({ writers })
    primary.write('a', '1')
    await primary.commit()
    await primary.snapshotter.releaseWatches()
    const outside = join(createTempDirectory(), 'link')
    fs.linkSync(primary.at('a'), outside)
    fs.writeFileSync(outside, '2')
    expect(await findMissed(primary)).toEqual(['a'])
    await expectReplicated()
    fs.writeFileSync(outside, '3')
    await expectReplicated()
  })

  test('does not report a change that has an event', async () => {
    const { primary } = await start()
    primary.write('a', '1')
    await primary.commit()
    primary.write('a', '2')
    expect(await findMissed(primary)).toEqual([])
  })
})

describe('a WAL', () => {
  /** Writes each version over the start of the file, and expects it at the secondary. */
  async function overwrite(...versions: Buffer[]) {
    const machines = await start()
    machines.primary.write('db-wal', '')
    for (const version of versions) {
      writeAt(machines.primary.at('db-wal'), 0, version)
      await machines.expectReplicated()
    }
    return machines
  }
  const earlier = walOf('X'.repeat(40), 7)

  test('is compared only around its last commits', async () => {
    const versions = ['', 'A', 'AB'].map((end) => walOf('aB'.repeat(10) + end))
    const { primary } = await overwrite(earlier, ...versions)
    expect(primary.bytes.compared).toBeLessThan(5 * FRAME_BYTES)
  })

  test('may have its last commit overwritten', async () => {
    await overwrite(walOf('A'), walOf('ABcdeF'), walOf('ABG'))
  })

  test('may have stale commits behind its end', async () => {
    const stale = walOf('ABcdefGHI')
    walOf('ABJ').copy(stale)
    await overwrite(walOf('A'), stale, walOf('ABJK'))
  })

  test('may have frames without a salt', async () => {
    const spilled = walOf('Abcdef')
    for (let at = 32 + FRAME_BYTES; at < spilled.length; at += FRAME_BYTES)
      spilled.fill(0, at + 8, at + 24)
    await overwrite(earlier, walOf('A'), spilled, walOf('AbcdeF'))
  })

  test('may begin again under a new header', async () => {
    await overwrite(walOf('A'), walOf('ABCDE'), walOf('F', 2))
  })

  test.each(['A', 'ABC', 'AXYZW'])('may be replaced by its copy with the frames %s', async (it) => {
    const copy = Buffer.from(earlier)
    walOf(it).copy(copy)
    await overwrite(earlier, walOf('A'), walOf('ABCdefghI'), copy)
    await overwrite(earlier, walOf('ABCdefghI'), copy)
  })

  test('may be copied over while it is compared', async () => {
    const { primary, expectReplicated } = await overwrite(walOf('A'))
    const wal = walOf('AB'.repeat(50))
    primary.write('db-wal', wal)
    const steps = [Buffer.alloc(0), wal]
    primary.onCompared = () => {
      const content = steps.shift()
      if (content) primary.write('db-wal', content)
    }
    await expectReplicated()
  })
})

describe('what is left out', () => {
  const database = 'SQLite format 3\0'
  const index = Buffer.alloc(32_768)
  index.writeUInt32LE(3_007_000)

  test.each([
    ['db', ['*-wal', '*-journal', '*-mj*'], true],
    ['db', ['*', '!db'], true],
    ['db', ['db'], false],
    ['my-journal', ['my-journal'], true],
  ])('%s stays with its journals under the patterns %j', async (name, excludes, isKept) => {
    const { primary, secondary, replicate } = await start({ excludes })
    for (const ending of ['', '-wal', '-journal', '-mj12AB349CD']) primary.write(name + ending)
    await replicate()
    expect(secondary.paths()).toEqual(isKept ? primary.paths() : [])
  })

  test('an excluded file or a FIFO makes no commit', async () => {
    const { primary } = await start({ excludes: ['*.log', 'cache/'] })
    primary.write('access.log')
    primary.write('cache/a')
    execFileSync('mkfifo', [primary.at('fifo')])
    expect(await primary.commit()).toBe(false)
  })

  test('an upload is kept although its name ends in -shm', async () => {
    const { primary, expectReplicated } = await start()
    primary.write('x-shm', Buffer.alloc(32_768))
    primary.write('y-wal')
    primary.write('y-shm', Buffer.alloc(32_768, 'y'))
    await expectReplicated()
  })

  test.each(['db', 'db-wal'])('an index that precedes %s blocks no failover', async (path) => {
    const { primary, secondary, replicate } = await start()
    primary.write('db-shm', index)
    await replicate()
    primary.write(path, database)
    await replicate()
    await secondary.promote()
    expect(secondary.paths()).toEqual([path])
  })

  test('an index is stored once it has no database', async () => {
    const { primary, replicate, expectReplicated } = await start()
    primary.write('db', database)
    primary.write('db-shm', index)
    await replicate()
    fs.unlinkSync(primary.at('db'))
    await expectReplicated()
  })
})
