// @module-tag linux

import * as fs from 'node:fs'
import { basename, join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { EntryRecord } from '../../../../packages/extensions/run/src/directory/records.ts'
import { findDiffering } from '../../../../packages/extensions/run/src/directory/restore.ts'
import { readTree } from '../../../../packages/extensions/run/src/directory/scan.ts'
import {
  planQuarantine,
  preserve,
  quarantine,
} from '../../../../packages/extensions/run/src/directory/quarantine.ts'
import { withSnapshot } from '../../../../packages/extensions/run/src/store/snapshot-reader.ts'
import {
  createTempDirectory,
  describeFiles,
  listPaths,
  signal,
  Secondary,
  useMachines,
} from './machines.ts'

const DAMAGED = { code: 'STORAGE_DAMAGED' }
const FILE: EntryRecord = { mode: 0o100644, size: 0, mtimeMs: 0, target: '', fileId: 1_000 }
const DIRECTORY: EntryRecord = { ...FILE, mode: 0o40755, fileId: 0 }
const linkTo = (target: string): EntryRecord => ({ ...DIRECTORY, mode: 0o120777, target })

const start = useMachines()

describe('hostile records', () => {
  async function startHostile() {
    const { primary, secondary } = await start()
    const outside = createTempDirectory()
    const victim = join(outside, 'victim')
    fs.writeFileSync(victim, 'precious')
    const before = describeFiles(outside)
    const apply = async (records: Record<string, EntryRecord | undefined>): Promise<void> => {
      for (const [path, record] of Object.entries(records)) primary.writer.setEntry(path, record)
      await primary.writer.publish([], null)
      await secondary.update().finally(() => expect(describeFiles(outside)).toEqual(before))
    }
    return { secondary, outside, victim, apply }
  }

  test.each(['../OUT/victim', 'a/../../OUT/new', '/a', 'a/', '.', '', 'a\0b', 'missing/a'])(
    'cannot have the path %j',
    async (path) => {
      const { outside, apply } = await startHostile()
      const records = { a: DIRECTORY, [path.replace('OUT', basename(outside))]: FILE }
      await expect(apply(records)).rejects.toMatchObject(DAMAGED)
    },
  )

  test('neither write nor remove through a link', async () => {
    const { outside, victim, apply } = await startHostile()
    await apply({ a: DIRECTORY, 'a/victim': FILE, b: linkTo(victim) })
    await apply({ a: linkTo(outside), b: { ...FILE, fileId: 1_001 } })
    await apply({ 'a/victim': undefined })
    await expect(apply({ 'a/new': FILE })).rejects.toMatchObject(DAMAGED)
  })

  test('cannot put a link in the place of a file that is being renamed', async () => {
    const { victim, apply } = await startHostile()
    const temporary = `.quorumlite-renaming-${FILE.fileId}`
    await apply({ a: FILE, [temporary]: linkTo('a') })
    await apply({ a: undefined, b: FILE, [temporary]: linkTo(victim) })
  })

  test('make no setuid file and no device', async () => {
    const { secondary, apply } = await startHostile()
    await apply({ a: { ...FILE, mode: 0o106755 } })
    expect(fs.statSync(secondary.at('a')).mode).toBe(0o100755)
    await expect(apply({ b: { ...DIRECTORY, mode: 0o60666 } })).rejects.toMatchObject(DAMAGED)
  })

  test.each(["update block set data = x'01'", 'delete from block'])(
    'are noticed after %s',
    async (sql) => {
      const { store, primary, secondary } = await start()
      primary.write('a')
      await primary.commit()
      await store.db.execute(sql)
      await expect(secondary.update()).rejects.toMatchObject(DAMAGED)
    },
  )
})

describe('a secondary', () => {
  test.each(['changed', 'new', 'removed/old', 'removed/new'])(
    'does not destroy what was written to its file %s',
    async (path) => {
      const { primary, secondary, replicate } = await start()
      for (const it of ['changed', 'removed/old']) primary.write(it)
      await replicate()
      secondary.write(path, 'local')
      for (const it of ['changed', 'new']) primary.write(it, 'later')
      fs.rmSync(primary.at('removed'), { recursive: true })
      await expect(replicate()).rejects.toThrow(`${path} was modified on this machine`)
      expect(fs.readFileSync(secondary.at(path), 'utf8')).toBe('local')
    },
  )

  test('does not write to a backup that is a hard link', async () => {
    const { primary, secondary, expectReplicated } = await start()
    const backup = join(createTempDirectory(), 'a')
    secondary.write('a', 'old')
    fs.linkSync(secondary.at('a'), backup)
    primary.write('a', 'new')
    await expectReplicated()
    expect(fs.readFileSync(backup, 'utf8')).toBe('old')
  })

  test('does not write to such a backup from its time as the primary', async () => {
    const { store, primary, expectReplicated, secondary } = await start()
    const backup = join(createTempDirectory(), 'a')
    primary.write('a', 'old')
    fs.linkSync(primary.at('a'), backup)
    await expectReplicated()
    const former = new Secondary(store, primary.directory)
    former.current = { tree: primary.snapshotter.tree, position: primary.writer.position }
    const successor = await secondary.promote()
    successor.write('a', 'new')
    await successor.commit()
    await expect(former.update()).rejects.toThrow('modified on this machine')
    await former.update()
    expect([backup, former.at('a')].map((it) => fs.readFileSync(it, 'utf8'))).toEqual([
      'old',
      'new',
    ])
  })
})

describe('files that are quarantined', () => {
  test('are those that differ and their databases, in a private directory', async () => {
    const { store, primary, secondary, replicate } = await start()
    for (const path of ['db', 'db-wal', 'same']) primary.write(path)
    await replicate()
    secondary.write('db-wal', 'DB-WAL')
    secondary.write('deep/new')
    fs.symlinkSync('same', secondary.at('link'))
    const tree = await readTree(secondary.directory, await store.read(), signal)
    const whole = await withSnapshot(store.db, signal, (it) => it.whole())
    const parent = createTempDirectory()
    const plan = await planQuarantine(tree, findDiffering(tree, whole), parent)
    const directory = await quarantine(tree, plan, parent)
    expect(listPaths(directory)).toEqual(['db', 'db-wal', 'deep', 'deep/new', 'link'])
    expect(fs.readFileSync(join(directory, 'db-wal'), 'utf8')).toBe('DB-WAL')
    expect(fs.statSync(directory).mode & 0o777).toBe(0o700)
  })

  test('stay within 20 directories and 1 GiB', async () => {
    const { primary } = await start()
    primary.write('a')
    await primary.commit()
    const { tree } = primary.snapshotter
    tree.set('huge', { ...FILE, size: 2 ** 30, file: undefined })
    const parent = createTempDirectory()
    const numbers = (): number[] => fs.readdirSync(parent).map((it) => Number.parseInt(it))
    fs.mkdirSync(join(parent, `000001_earlier_${2 ** 30}`))
    const plan = await planQuarantine(tree, ['huge', 'a'], parent)
    expect(plan).toMatchObject({ copied: ['a'], skipped: ['huge'] })
    await quarantine(tree, plan, parent)
    expect(numbers()).toEqual([2])
    for (let i = 0; i < 20; i++) await quarantine(tree, plan, parent)
    expect(numbers()).toEqual(Array.from({ length: 20 }, (_, i) => 3 + i))
  })
})

test('excluded files that cannot be moved stay in place, and leave no empty directories', async ({
  skip,
}) => {
  const { primary } = await start({ excludes: ['*.local'] })
  // A move to another volume needs room for a copy.
  const parent = makeDirectory('quorumlite-preserved', '/dev/shm')
  onTestFinished(() => removeDirectory(parent))
  skip(fs.statSync(parent).dev === fs.statSync(primary.directory).dev, 'there is only one volume')
  const path = 'a/b/film.local'
  const { blocks, bsize } = fs.statfsSync(parent)
  primary.write(path)
  fs.truncateSync(primary.at(path), blocks * bsize)
  await expect(preserve(primary.snapshotter.tree, [path], parent)).rejects.toMatchObject({
    code: 'DISK_LOW',
  })
  expect(fs.readdirSync(parent)).toEqual([])
  expect(fs.statSync(primary.at(path)).size).toBe(blocks * bsize)
})
