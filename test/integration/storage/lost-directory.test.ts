// @module-tag posix

import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { join } from 'node:path'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { openNode } from '@quorumlite/node'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { recordOffsets } from '../../support/node-journal.ts'

const LOST = { code: 'STORAGE_LOST' }

test('an idle node stops acknowledging writes when its directory is deleted', async () => {
  using directory = temporaryDirectory()
  const dataDir = join(directory.location, 'data')
  const ql = await open({ dataDir, bootstrap: true, threads: 'inline' })
  fs.rmSync(dataDir, { recursive: true })
  await expect.poll(() => ql.health().live).toBe(false)
  expect(await ql.failed).toMatchObject(LOST)
  await expect(ql.db.execute('create table t (a)')).rejects.toThrow('was deleted')
  await expect(ql.close()).rejects.toMatchObject(LOST)
  expect(fs.existsSync(dataDir)).toBe(false)
})

test('close fails right after the loss, in the owner and in a guest', async () => {
  using directory = temporaryDirectory()
  const options = { dataDir: join(directory.location, 'data'), bootstrap: true }
  const owner = await open(options)
  const guest = await open(options)
  await guest.db.execute('create table t (a)')
  fs.renameSync(options.dataDir, `${options.dataDir}.moved`)
  await expect(guest.close()).rejects.toMatchObject(LOST)
  await expect(owner.close()).rejects.toMatchObject(LOST)
  fs.renameSync(`${options.dataDir}.moved`, options.dataDir)
  await using restarted = await open(options)
  expect(await restarted.db.query('select * from t')).toEqual([])
})

test('a guest does not take over a copy that has replaced the directory', async () => {
  using directory = temporaryDirectory()
  const dataDir = join(directory.location, 'data')
  const options = { dataDir, bootstrap: true, threads: 'inline' } as const
  const owner = await open(options)
  const guest = await open(options)
  fs.renameSync(dataDir, `${dataDir}.moved`)
  fs.cpSync(`${dataDir}.moved`, dataDir, { recursive: true })
  await expect.poll(() => guest.health().live).toBe(false)
  expect(await guest.failed).toMatchObject(LOST)
  for (const each of [owner, guest]) await expect(each.close()).rejects.toMatchObject(LOST)
})

test('a guest does not recreate the directory of an owner that was killed', async () => {
  await using cluster = await ProcessCluster.start(1)
  const dataDir = join(cluster.directory, 'node-0')
  const guest = await open({ dataDir, secret: { file: cluster.secretFile } })
  fs.renameSync(dataDir, `${dataDir}.moved`)
  await cluster.nodes[0]!.kill()
  expect(await guest.failed).toMatchObject(LOST)
  await expect(guest.close()).rejects.toMatchObject(LOST)
  expect(fs.existsSync(dataDir)).toBe(false)
})

test('a node exits when cp overwrites its files in place with an older copy', async () => {
  await using cluster = await ProcessCluster.start(1)
  const dataDir = join(cluster.directory, 'node-0')
  const guest = await open({ dataDir, secret: { file: cluster.secretFile } })
  execFileSync('cp', ['-R', dataDir, `${dataDir}.old`])
  await guest.db.execute('create table t as select randomblob(10000)')
  execFileSync('cp', ['-R', `${dataDir}.old/.`, dataDir])
  await expect.poll(() => guest.health().live).toBe(false)
  await expect(guest.close()).rejects.toMatchObject(LOST)
})

test('a takeover never bootstraps a cluster', async () => {
  using directory = temporaryDirectory()
  const options = { dataDir: directory.location, bootstrap: true, threads: 'inline' } as const
  await expect(openNode(options, undefined, true)).rejects.toMatchObject(LOST)
})

test('verify reports a truncated journal, and recover --salvage keeps the earlier writes', async () => {
  using directory = temporaryDirectory()
  const dataDir = directory.location
  const options = { dataDir, bootstrap: true, threads: 'inline' } as const
  const ql = await open(options)
  await ql.db.execute('create table t (a)')
  await ql.db.execute("insert into t values ('kept')")
  const segment = join(dataDir, 'storage/journal/00000001.journal')
  const records = recordOffsets(fs.readFileSync(segment)).length
  await ql.db.execute("insert into t values ('lost')")
  // Without draining there is no final checkpoint, so only the journal has the rows.
  await ql.close({ drainMs: 0 })
  fs.truncateSync(segment, recordOffsets(fs.readFileSync(segment))[records])

  const recover = (...flags: string[]) => quorumlite('recover', '--data', dataDir, ...flags)
  expect((await recover('--yes')).err).toContain('--salvage')
  expect((await recover('--salvage', '--inspect')).out).toContain('has LOST any writes after')
  expect((await quorumlite('verify', '--data', dataDir)).out).toContain('recover --salvage')
  await expect(open(options)).rejects.toMatchObject({ code: 'STORAGE_DAMAGED' })
  expect(await recover('--salvage', '--yes')).toMatchObject({ code: 0 })
  expect(await quorumlite('verify', '--data', dataDir)).toMatchObject({ code: 0 })
  await using salvaged = await open(options)
  await salvaged.db.execute("insert into t values ('new')")
  expect(await salvaged.db.query('select a from t')).toEqual([{ a: 'kept' }, { a: 'new' }])
})
