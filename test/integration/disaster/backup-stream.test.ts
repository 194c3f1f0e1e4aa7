import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { streamBackup, type ExportStream } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createEngine } from '@quorumlite/sqlite'
import { BACKUP_RECORD_BYTES, decodeReplicatedState, PAGE_BYTES } from '@quorumlite/wire'
import { expect, onTestFinished, test } from 'vitest'
import {
  readBackupPages,
  writeBackupFile,
} from '../../../packages/quorumlite/src/backup/backup-file.ts'
import { ByteReader } from '../../../packages/quorumlite/src/backup/byte-reader.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { blockKey, rootsOnDisk } from '../../support/page-damage.ts'

async function setUp(nodes: number) {
  const limits = { pageMemoryBytes: 64 << 10, checkpointIntervalMs: 1_000 }
  const cluster = await InlineCluster.start({ seed: 5, nodes, node: { limits } })
  const client = await cluster.connect()
  await cluster.run(client.execute('create table t as select randomblob(600000) as a'))
  const collect = async (stream: ExportStream) => {
    const chunks: Uint8Array[] = []
    for await (const chunk of stream) chunks.push(chunk)
    const bytes = Buffer.concat(chunks)
    const end = 4 + bytes.readUInt32LE()
    return {
      state: decodeReplicatedState(new Uint8Array(bytes.subarray(4, end))),
      records: bytes.subarray(end),
    }
  }
  const read = (stream = streamBackup(client, {})) => cluster.run(collect(stream))
  return { cluster, client, read }
}

test('a backup has evicted pages, and nothing of later writes, drops and checkpoints', async () => {
  const { cluster, client, read } = await setUp(1)
  await cluster.run(client.copyDatabase('main', 'copy'))
  await cluster.run(clusterOf(client).access.createJoinToken())
  const before = await read()
  expect(before.state).toMatchObject({ sessions: [], members: [], tokens: [] })
  await cluster.until(() => cluster.machines[0]!.engine!.memoryUsage().evictions > 0, 'eviction')
  const stream = streamBackup(client, { window: 1 })
  await cluster.run(stream.head())
  await cluster.run(client.execute('update t set a = randomblob(500000)'))
  await cluster.run(client.dropDatabase('copy'))
  await cluster.run(cluster.node(0).server.replica.checkpoint())
  expect((await read(stream)).records.equals(before.records)).toBe(true)
})

test('the garbage collection keeps the pages of a backup until it ends', async () => {
  const { cluster, client, read } = await setUp(1)
  const { disk } = cluster.machines[0]!
  await cluster.run(client.execute('insert into t values (randomblob(2000000))'))
  const before = await read()
  const stream = streamBackup(client, { window: 1 })
  await cluster.run(stream.head())
  const exists = (key: Uint8Array): boolean => disk.readDurable('blocks', key) !== undefined
  const roots: Uint8Array[] = []
  for (let round = 0; round < 2; round++) {
    roots.push(blockKey(rootsOnDisk(disk).get(1)!.block))
    await cluster.run(client.execute('update t set a = randomblob(length(a))'))
    // The first call may join a checkpoint that began before the commit.
    for (let i = 0; i < 2; i++) await cluster.run(cluster.node(0).server.replica.checkpoint())
  }
  expect(roots[1]).not.toEqual(roots[0])
  await cluster.until(() => !exists(roots[1]!), 'a collection')
  expect((await read(stream)).records.equals(before.records)).toBe(true)
  await cluster.run(client.execute('update t set a = randomblob(length(a))'))
  await cluster.until(() => !exists(roots[0]!), 'a collection after the backup')
})

test('a follower includes the last acknowledged write, and without a majority makes only stale backups', async () => {
  const { cluster, client, read } = await setUp(3)
  const readFrom = cluster.node(2).info.nodeId
  cluster.network.setDelay({ minMs: 100, maxMs: 100 }, 'peer-0', 'peer-2')
  await cluster.run(client.createDatabase('last'))
  expect((await read(streamBackup(client, { readFrom }))).state.databases).toHaveLength(2)
  for (const i of [0, 1]) cluster.crash(i)
  await expect(read()).rejects.toMatchObject({ code: 'TIMEOUT' })
  expect((await read(streamBackup(client, { consistency: 'stale' }))).state.databases).toHaveLength(
    2,
  )
})

test('a node ends a backup that is not read', async () => {
  const { cluster, client, read } = await setUp(1)
  const stream = streamBackup(client, { window: 1 })
  await cluster.run(stream.head())
  await cluster.clock.advance(301_000)
  await expect(read(stream)).rejects.toThrow('the backup was not read')
})

test('a changed or missing page fails the backup, but a hole is kept', async () => {
  const { state, records } = await (await setUp(1)).read()
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-backup-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  using engine = await createEngine()
  const writeWithZeros = (bytes: number, database = state.databases[0]!, file = `${bytes}`) => {
    const damaged = Buffer.from(records).fill(0, BACKUP_RECORD_BYTES, BACKUP_RECORD_BYTES + bytes)
    const reader = new ByteReader(Readable.from([damaged]))
    return writeBackupFile(join(directory, file), database, reader, engine)
  }
  await writeWithZeros(0)
  await expect(writeWithZeros(1)).rejects.toThrow("corrupt database 'main': page 2")
  await expect(writeWithZeros(BACKUP_RECORD_BYTES)).rejects.toThrow('a page is missing')

  const main = state.databases[0]!
  const sum =
    BigInt(`0x${main.checksum}`) ^ records.readBigUInt64LE(BACKUP_RECORD_BYTES + PAGE_BYTES)
  const sparse = { ...main, checksum: sum.toString(16).padStart(16, '0'), file: 'sparse' }
  const written = await writeWithZeros(BACKUP_RECORD_BYTES, sparse, sparse.file)
  const read = (database: typeof sparse): Promise<{ pgno: number }[][]> =>
    Readable.from(readBackupPages(directory, { ...database, ...written }, engine)).toArray()
  expect(written.holes).toEqual([2])
  expect((await read(sparse)).flat().map(({ pgno }) => pgno)).not.toContain(2)
  await expect(read({ ...sparse, checksum: main.checksum })).rejects.toThrow('its checksum')
})
