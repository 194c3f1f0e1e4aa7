import type { Client } from '@quorumlite/client'
import { inlineCompression, type Compression } from '@quorumlite/node'
import type { SnapshotProgress } from '@quorumlite/wire'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { flipOnDisk } from '../../support/page-damage.ts'

// A snapshot sends only changed pages, and each of them once, also if it is interrupted.

const LIMITS = {
  checkpointLogBytes: 64 << 10,
  trailingEntries: 4,
  keptEntriesMax: 64,
  checkpointPagesPerBatch: 64,
}
const ROWS = 240
const PAGE_BYTES = 4096

let cluster: InlineCluster
let client: Client
let leader: number
let lagging: number
/** Changes a chunk on its way to the receiver. */
let damage: ((bytes: Uint8Array) => Uint8Array) | undefined

beforeEach(async () => {
  damage = undefined
  const compression: Compression = {
    ...inlineCompression,
    async decompress(codec, bytes, bytesMax) {
      const plain = await inlineCompression.decompress(codec, bytes, bytesMax)
      return damage ? damage(plain.slice()) : plain
    },
  }
  cluster = await InlineCluster.start({ seed: 77, node: { limits: LIMITS }, compression })
  client = await cluster.connect({ timeoutMs: 60_000 })
  await cluster.run(client.execute('create table t (a integer primary key, b)'))
  for (let a = 0; a < ROWS; a += 40) await insert(a, a + 40)
  leader = await cluster.awaitLeader()
  lagging = [0, 1, 2].find((i) => i !== leader)!
  await cluster.until(() => sum(lagging) === sum(leader), 'all rows everywhere')
  await cluster.run(replica(lagging).checkpoint())
  await cluster.run(replica(leader).checkpoint())
})

afterEach(async () => {
  expect(cluster.failures).toEqual([])
  await cluster.run(client.close())
  await cluster.close()
})

function replica(i: number): ReturnType<InlineCluster['node']>['server']['replica'] {
  return cluster.node(i).server.replica
}

function sum(i: number): string | undefined {
  return replica(i).state.databases.find('main')?.checksum
}

function pages(): number {
  return replica(leader).state.databases.find('main')!.pageCount
}

function insert(from: number, to: number): Promise<unknown> {
  const sql = `with recursive n(i) as (select ? union all select i + 1 from n where i < ?)
    insert into t select i, randomblob(8000) from n`
  return cluster.run(client.execute(sql, [from, to - 1]))
}

/** Writes to a few rows until the log no longer reaches back to the lagging node. */
async function leaveBehind(): Promise<void> {
  const behind = replica(leader).state.appliedIndex
  cluster.crash(lagging)
  for (let i = 0; replica(leader).raft.status().firstIndex <= behind + 10; i++) {
    await cluster.run(client.execute('update t set b = randomblob(8000) where a = ?', [i % 5]))
  }
}

/** Polls the receiver while virtual time advances. Returns the last state of every transfer. */
async function catchUp(disturb: () => void = () => undefined): Promise<SnapshotProgress[]> {
  const seen: SnapshotProgress[] = []
  await cluster.launchNode(lagging)
  await cluster.until(() => {
    disturb()
    const { node } = cluster.machines[lagging]!
    const progress = node?.server.replica.status().receiving
    const last = seen.at(-1)
    if (progress && last?.resumed === progress.resumed) seen[seen.length - 1] = progress
    else if (progress) seen.push(progress)
    return node !== undefined && sum(lagging) === sum(leader)
  }, 'equal replicas')
  return seen
}

test('a returning node gets only the changed pages', async () => {
  await leaveBehind()
  const seen = await catchUp()
  expect(seen).toHaveLength(1)
  expect(pages()).toBeGreaterThan(450)
  expect(seen[0]?.pagesTotal).toBe(pages())
  expect(seen[0]?.bytes).toBeGreaterThan(5 * PAGE_BYTES)
  expect(seen[0]?.bytes).toBeLessThan(0.1 * pages() * PAGE_BYTES)
})

test('a damaged page that a snapshot does not change is repaired when it is read', async () => {
  await leaveBehind()
  const { disk } = cluster.machines[lagging]!
  let damagedPages = 0
  await catchUp(() => {
    const progress = cluster.machines[lagging]!.node?.server.replica.status().receiving
    if (!progress || damagedPages > 0) return
    damagedPages += flipOnDisk(disk, Math.floor(pages() / 2))
  })
  expect(damagedPages).toBe(1)
  const read = (i: number): Promise<unknown> =>
    cluster.run(
      client.query('select max(b), sum(length(hex(b))) from t', [], {
        readFrom: replica(i).nodeId,
      }),
    )
  expect(await read(lagging)).toEqual(await read(leader))
  expect(replica(lagging).status().integrity.lastRepair).toMatchObject({ from: 'peer' })
})

test('pages that arrived before an interruption are not sent again', async () => {
  cluster.crash(lagging)
  const added = cluster.addMachine()
  lagging = added
  let cuts = 0
  let bytesAtCut = 0
  const seen = await catchUp(() => {
    const progress = cluster.machines[added]!.node?.server.replica.status().receiving
    if (!progress || cuts >= 6 || progress.pagesDone < (cuts + 1) * 64) return
    bytesAtCut += progress.bytes
    cuts += 1
    cluster.network.resetConnections(
      cluster.machines[added]!.peerId,
      cluster.machines[leader]!.peerId,
    )
  })
  expect(cuts).toBe(6)
  expect(seen.length).toBeGreaterThanOrEqual(6)
  const bytes = seen.reduce((total, progress) => total + progress.bytes, 0)
  expect(bytesAtCut).toBeGreaterThan(0)
  expect(bytes).toBeLessThan(1.4 * pages() * PAGE_BYTES)
})

test('staged pages are kept when the receiver restarts', async () => {
  cluster.crash(lagging)
  const added = cluster.addMachine()
  lagging = added
  await cluster.launchNode(added)
  const receiving = (): SnapshotProgress | undefined =>
    cluster.machines[added]!.node?.server.replica.status().receiving
  await cluster.until(() => (receiving()?.pagesDone ?? 0) > pages() / 2, 'half of the pages')
  cluster.crash(added, 'all')
  const seen = await catchUp()
  const bytes = seen.reduce((total, progress) => total + progress.bytes, 0)
  expect(seen.length).toBeGreaterThan(0)
  expect(bytes).toBeLessThan(0.6 * pages() * PAGE_BYTES)
})

test('a corrupted chunk is detected and requested again', async () => {
  await leaveBehind()
  let flipped = 0
  damage = (bytes) => {
    if (flipped++ === 0) bytes[bytes.length - 1]! ^= 1
    return bytes
  }
  await catchUp()
  expect(flipped).toBeGreaterThan(1)
  const rows = await cluster.run(
    client.query('pragma integrity_check', [], {
      values: true,
      readFrom: cluster.node(lagging).info.nodeId,
    }),
  )
  expect(rows.flat()).toEqual(['ok'])
})
