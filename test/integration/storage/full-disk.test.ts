// Runs a node on a small file system until it is full. Only on Linux, and only if the test may
// mount a tmpfs.
//
// @module-tag linux

import { spawnSync } from 'node:child_process'
import { appendFileSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { verifyDirectory } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { open, type Quorumlite } from 'quorumlite'
import { afterEach, beforeEach, expect, test } from 'vitest'

const MIB = 1 << 20
const MOUNTED_MIB = 64
/** Space for requests in flight, a checkpoint, and a compaction of LevelDB. */
const RESERVE_BYTES = 64 * MIB
const LEFT_BYTES = 56 * MIB

/** Why this system does not allow the test. */
const cannotMount = ((): string | undefined => {
  const probe = makeDirectory('mount')
  const { status, stderr, error } = mount(probe, 1)
  if (status === 0) spawnSync('umount', [probe])
  removeDirectory(probe)
  return status === 0
    ? undefined
    : `no tmpfs can be mounted: ${error?.message ?? stderr.toString().trim()}`
})()

function mount(location: string, mib: number): ReturnType<typeof spawnSync> {
  return spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${mib}m`, 'tmpfs', location])
}

let directory: string
let dataDir: string
let ballast: string

beforeEach((context) => {
  if (cannotMount !== undefined) return context.skip(cannotMount)
  directory = makeDirectory('full')
  expect(mount(directory, MOUNTED_MIB).status).toBe(0)
  dataDir = join(directory, 'node')
  ballast = join(directory, 'ballast')
})

afterEach(() => {
  if (cannotMount !== undefined) return
  spawnSync('umount', ['-l', directory])
  removeDirectory(directory)
})

function resize(mib: number): void {
  expect(spawnSync('mount', ['-o', `remount,size=${mib}m`, directory]).status).toBe(0)
}

interface Written {
  readonly acknowledged: number
  readonly refusal: QuorumliteError
}

/** Writes until an error occurs. */
async function writeUntilRefused(node: Quorumlite, from: number): Promise<Written> {
  for (let k = from; ; k++) {
    try {
      await node.db.execute('insert into t values (?, randomblob(40000))', [k], {
        timeoutMs: 5_000,
      })
    } catch (error) {
      expect(error).toBeInstanceOf(QuorumliteError)
      return { acknowledged: k, refusal: error as QuorumliteError }
    }
  }
}

async function keys(node: Quorumlite): Promise<number[]> {
  const rows = await node.db.query('select k from t order by k', [], { values: true })
  return rows.map(([k]) => Number(k))
}

/**
 * LevelDB frees space at any time. The test fills that space until the node reports that little is
 * left.
 */
async function statusWhileLow(node: Quorumlite): Promise<{ readonly diskReserveBytes: number }> {
  for (;;) {
    const { bavail, bsize } = statfsSync(directory)
    const surplus = bavail * bsize - LEFT_BYTES
    if (surplus > 0) appendFileSync(`${ballast}-more`, new Uint8Array(surplus))
    const { nodes } = await clusterOf(node.client).status()
    const { storage } = nodes[0]!.status!
    if (storage.diskFreeBytes !== undefined && storage.diskFreeBytes < RESERVE_BYTES) return storage
  }
}

const upTo = (n: number): number[] => Array.from({ length: n }, (_, k) => k)

test('a node with a reserve refuses writes early, serves reads, and accepts writes again when there is space', async () => {
  resize(256)
  writeFileSync(ballast, new Uint8Array(128 * MIB))
  const limits = {
    diskReserveBytes: RESERVE_BYTES,
    experimental: { diskCheckMs: 20 },
    checkpointLogBytes: 2 * MIB,
  }
  const node = await open({ dataDir, bootstrap: true, threads: 'inline', limits })
  await node.db.execute('create table t (k integer primary key, v blob)')
  const { acknowledged, refusal } = await writeUntilRefused(node, 0)
  expect(refusal).toMatchObject({ code: 'DISK_LOW', retryable: true })
  expect(acknowledged).toBeGreaterThan(20)
  expect((await statusWhileLow(node)).diskReserveBytes).toBe(RESERVE_BYTES)
  expect(await keys(node)).toEqual(upTo(acknowledged))
  rmSync(`${ballast}-more`, { force: true })
  truncateSync(ballast, 0)
  let k = acknowledged
  while (k < acknowledged + 20) {
    const insert = node.db.execute('insert into t values (?, 1)', [k])
    const error = await insert.then(
      () => undefined,
      (cause: unknown) => cause,
    )
    if (error === undefined) k += 1
    // Until the node has measured its free space again.
    else expect(error).toMatchObject({ code: 'DISK_LOW' })
  }
  expect(await keys(node)).toEqual(upTo(k))
  await node.close()
  expect((await verifyDirectory(dataDir)).findings).toEqual([])
})

test(
  'a node without a reserve fails when the disk is full, and has all acknowledged writes after a restart',
  { tags: ['nightly'] },
  async () => {
    const limits = {
      diskReserveBytes: 0,
      checkpointLogBytes: 4 * MIB,
      statementTimeLimitMs: 60_000,
    }
    const node = await open({ dataDir, bootstrap: true, threads: 'inline', limits })
    await node.db.execute('create table t (k integer primary key, v blob)')
    const { acknowledged, refusal } = await writeUntilRefused(node, 0)
    // The operation that fails first may be a checkpoint between two writes.
    const codes = ['OUTCOME_UNKNOWN', 'NOT_EXECUTED', 'UNAVAILABLE', 'NODE_FAILED']
    expect(codes).toContain(refusal.code)
    expect(acknowledged).toBeGreaterThan(100)
    const failure = (await node.failed) as QuorumliteError
    expect(failure).toMatchObject({ code: 'DISK_FULL' })
    expect(failure.hint).toMatch(/restart/)
    await node.close()

    // On the full disk, a start either serves or says that it lacks space. The data stays intact.
    const cramped = await open({ dataDir, threads: 'inline', limits }).catch(
      (error: unknown) => error,
    )
    if (cramped instanceof Error) expect(cramped).toMatchObject({ code: 'DISK_FULL' })
    else await (cramped as Quorumlite).close()

    resize(3 * MOUNTED_MIB)
    expect((await verifyDirectory(dataDir)).findings).toEqual([])
    const again = await open({ dataDir, threads: 'inline', limits })
    const found = await keys(again)
    // The write that failed may have reached the disk.
    expect(found.slice(0, acknowledged)).toEqual(upTo(acknowledged))
    expect(found.length - acknowledged).toBeLessThanOrEqual(1)
    expect(await again.db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
    await again.db.execute('insert into t values (100000, 1)')
    await again.close()
  },
)

test('verify on a full disk reports the lack of space, not damage', async () => {
  const node = await open({
    dataDir,
    bootstrap: true,
    threads: 'inline',
    limits: { diskReserveBytes: 0 },
  })
  await node.db.execute('create table t (k integer primary key, v blob)')
  for (let k = 0; k < 40; k++)
    await node.db.execute('insert into t values (?, randomblob(40000))', [k])
  await node.close()
  const filled = writeBallast()
  const error = await verifyDirectory(dataDir).catch((cause: unknown) => cause)
  expect(error).toMatchObject({ code: 'DISK_FULL' })
  rmSync(filled)
  expect((await verifyDirectory(dataDir)).findings).toEqual([])
})

/** Fills the remaining space. */
function writeBallast(): string {
  spawnSync('dd', ['if=/dev/zero', `of=${ballast}`, 'bs=4096'])
  return ballast
}
