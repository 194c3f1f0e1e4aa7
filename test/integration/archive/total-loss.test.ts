// Real processes: the leader is killed, later all nodes, and their disks are deleted.

import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { runCommand } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { openArchive } from 'quorumlite/archive'
import { expect, test } from 'vitest'

/** The default. */
const INTERVAL_MS = 1_000
const WRITERS = 16
const NAMES = ['main', 'other']

test('after the loss of all disks, a new cluster has every write of three intervals before', async () => {
  await using cluster = await ProcessCluster.prepare(3)
  const url = join(cluster.directory, 'archive')
  const startAll = () => Promise.all(cluster.peers.map((_, i) => cluster.startNode(i)))
  cluster.startOptions.push(...cluster.peers.map(() => ({ args: ['--archive', url] })))
  await startAll()
  const client = await cluster.connect()
  await client.execute('create table t (k integer primary key, filler)')
  await client.copyDatabase('main', 'other')
  const archiver = async () => (await clusterOf(client).status()).archive
  await expect.poll(archiver).toMatchObject({ state: 'following' })

  const acknowledged: { k: number; index: number; atMs: number }[] = []
  const lost = new AbortController()
  let next = 0
  const write = async (): Promise<void> => {
    for (let k = next++; !lost.signal.aborted; k = next++) {
      const sql = 'insert into t values (?, randomblob(100))'
      const { position } = await client.database(NAMES[k % 2]!).execute(sql, [k])
      acknowledged.push({ k, index: position.index, atMs: performance.now() })
    }
  }
  const writers = Promise.allSettled(Array.from({ length: WRITERS }, write))
  /** The load continues for so long, by its own acknowledgements. */
  const writeFor = async (durationMs: number): Promise<void> => {
    const endMs = performance.now() + durationMs
    await expect.poll(() => acknowledged.at(-1)?.atMs).toBeGreaterThan(endMs)
  }
  await writeFor(INTERVAL_MS)
  const killed = await cluster.leader(client)
  const { nodeId } = cluster.nodes[killed]!.ready
  await cluster.nodes[killed]!.kill()
  await expect.poll(archiver).toSatisfy((it) => it?.nodeId !== nodeId && it?.state === 'following')
  await cluster.startNode(killed)
  await writeFor(4.5 * INTERVAL_MS)
  const lostAtMs = performance.now()
  await Promise.all(cluster.peers.map((_, i) => cluster.wipe(i)))
  lost.abort()
  await client.close()
  await writers

  const { index } = JSON.parse(
    await runCommand('restore', url, '--data', cluster.directoryOf(1), '--json'),
  )
  expect((await (await openArchive(url)).list())[0]!.ranges).toHaveLength(1)
  await startAll()
  const successor = await cluster.connect()
  const found = new Set<unknown>()
  for (const name of NAMES) {
    const database = successor.database(name)
    for (const { k } of await database.query('select k from t')) found.add(k)
    expect(await database.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  }
  const missing = acknowledged.filter(({ k }) => !found.has(k))
  expect(missing).toEqual(acknowledged.filter((it) => it.index > index))
  const lostMs = lostAtMs - (missing[0]?.atMs ?? lostAtMs)
  console.log(
    `${missing.length} of ${acknowledged.length} writes were lost, of the last ${Math.round(lostMs)} ms`,
  )
  expect(lostMs).toBeLessThan(3 * INTERVAL_MS)
})
