// Opens the clusters that record-release.mjs has recorded with each release, as a user would: all
// nodes are stopped, and are started with this release.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { freeMachinePorts } from '@quorumlite/harness/supervised-machines'
import { until } from '@quorumlite/harness/wait'
import { verifyDirectory } from '@quorumlite/node'
import { CLUSTER_VERSION, CLUSTER_VERSION_MIN, PRODUCT_VERSION } from '@quorumlite/wire'
import { type Client, connect, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { recover } from 'quorumlite/admin'
import { changes } from 'quorumlite/changes'
import { describe, expect, test } from 'vitest'
import { readStoredCursors } from '../../packages/extensions/feed/src/capture/stored-cursors.ts'
import { Scratch } from '../support/node-directory.ts'
import { NOTES, pathOf, type Recording, RELEASES, unpack } from './recordings.ts'

const FLEET_RELEASES = RELEASES.slice(RELEASES.indexOf('0.4'))
/** The addresses of the recording. At any others, a fleet counts as a copy and is fenced. */
const FLEET_PEERS = [0, 1, 2, 3, 4, 5].map((i) => `127.0.0.1:${14_100 + i}`)
const PATIENT = { timeoutMs: 120_000 }

test('every release has recorded directories', () => {
  expect(RELEASES).toContain(PRODUCT_VERSION.split('.', 2).join('.'))
  const paths = [
    ...RELEASES.flatMap((release) => [pathOf(release, 'clean'), pathOf(release, 'killed')]),
    ...FLEET_RELEASES.map((release) => pathOf(release, 'fleet')),
  ]
  expect(paths.filter((path) => !existsSync(path))).toEqual([])
})

// Most of the time is spent waiting for elections.
describe.concurrent.each(RELEASES)('a cluster of release %s', (release) => {
  test('has all its data after a graceful shutdown, and survives a failover', async () => {
    await using cluster = await unpackCluster(release, 'clean')
    const { recording, start } = cluster
    // The oldest release needs all old formats, which the worker's bundle has to contain too.
    const threads = release === RELEASES[0] ? 'workers' : 'inline'
    const nodes = await Promise.all([0, 1, 2].map((i) => start(i, { threads })))
    await expectRecordedData(nodes[0]!, cluster)
    const { clusterVersion } = await nodes[0]!.cluster.status()
    // The previous release can take over until all members have run this one for a while.
    if (recording.clusterVersion >= CLUSTER_VERSION_MIN)
      expect(clusterVersion).toBeGreaterThanOrEqual(recording.clusterVersion)
    else expect(clusterVersion).toBe(CLUSTER_VERSION)
    await expectFailover(nodes)
  })

  test('keeps what only a majority had at SIGKILL, and drops what only its leader had', async () => {
    await using cluster = await unpackCluster(release, 'killed')
    const { recording, start } = cluster
    const { leader, follower, lagging } = recording.roles
    const nodes = await Promise.all([start(lagging), start(follower)])
    await expectRecordedData(nodes[0], cluster)
    await expectFailover([...nodes, await start(leader)])
  })

  test('passes verification, and can be recovered from one node', async () => {
    await using cluster = await unpackCluster(release, 'killed')
    const { recording, dataDirOf, start } = cluster
    for (const i of [0, 1, 2]) {
      const { findings, databases } = await verifyDirectory(dataDirOf(i))
      expect(findings).toEqual([])
      expect(databases).toContainEqual(expect.objectContaining({ name: 'main' }))
    }
    const { follower, lagging } = recording.roles
    const { recovered } = await recover([lagging, follower].map(dataDirOf), { confirm: () => true })
    expect(recovered?.dataDir).toBe(dataDirOf(follower))
    const { client } = await start(follower)
    expect(await client.databases()).toMatchObject(
      recording.databases.map(({ name, checksum }) => ({ name, checksum })),
    )
    await client.execute('delete from filler')
  })
})

test.each(FLEET_RELEASES)(
  'a fleet of release %s keeps its databases and moves them',
  async (release) => {
    await using cluster = await unpackCluster(release, 'fleet', FLEET_PEERS)
    const { recording, peers, start } = cluster
    const nodes = await Promise.all(
      peers.map((_, i) => start(i, { peers: undefined, fleet: { peers } })),
    )
    const fleet = nodes[0]!.fleet!
    const notes = ['before the move', 'after the move']
    expect((await fleet.databases()).map(({ name }) => name).toSorted()).toEqual([
      'main',
      'moved',
      'stayed',
    ])
    expect(await fleet.locate('moved')).toMatchObject({ cluster: 'c2' })
    await fleet.move('moved', 'c1')
    await fleet.move('stayed', 'c2')
    for (const name of ['moved', 'stayed']) {
      expect(await textsOf(fleet.database(name))).toEqual(notes)
      await expectIntegrity(fleet.database(name))
    }
    expect(await changedTexts(fleet.database('moved'), recording.cursor!)).toEqual(notes)
    await using shop = await connect({
      addresses: peers.slice(0, 3),
      token: recording.token!,
      ...PATIENT,
    })
    expect(await textsOf(shop.database('moved'))).toEqual(notes)
    await fleet.createDatabase('dropped')
    await until(async () => (await fleet.overview()).problems.length === 0, 'a healthy fleet')
  },
)

async function unpackCluster(release: string, scenario: string, addresses?: string[]) {
  const scratch = await Scratch.create('upgrades')
  const recording = unpack(release, scenario, scratch.path)
  const peers = addresses ?? (await freeMachinePorts(3)).map(({ node }) => `127.0.0.1:${node}`)
  const secret = { file: join(scratch.path, 'cluster.secret') }
  const dataDirOf = (i: number) => join(scratch.path, `node-${i}`)
  const started: Promise<Quorumlite>[] = []
  const start = (i: number, options?: Partial<OpenOptions>) => {
    const place = { dataDir: dataDirOf(i), listen: [peers[i]!], peers, secret }
    started.push(open({ ...place, threads: 'inline', client: PATIENT, ...options }))
    return started.at(-1)!
  }
  const dispose = async () => {
    await Promise.allSettled(started.map(async (node) => (await node).close({ drainMs: 0 })))
    await scratch[Symbol.asyncDispose]()
  }
  return { recording, peers, dataDirOf, start, [Symbol.asyncDispose]: dispose }
}

async function expectRecordedData(
  { client, node }: Quorumlite,
  { recording, peers }: { recording: Recording; peers: string[] },
) {
  const { clusterId, members, databases, writes, cursor, token, columnToken } = recording
  expect(await client.databases()).toMatchObject(databases)
  expect(await textsOf(client)).toEqual(NOTES)
  expect(await textsOf(client.database('copy'))).toEqual(NOTES.slice(0, 2))
  for (const name of ['imported', 'late'])
    expect(await client.database(name).query('select v from t')).toEqual([{ v: 'imported' }])
  for (const { name } of databases) await expectIntegrity(client.database(name))
  expect(await Promise.all(writes.map((write) => client.outcomeOf(write)))).toMatchObject(
    NOTES.map((_, i) => ({ kind: 'executed', results: [{ lastInsertRowid: i + 1 }] })),
  )
  const status = await client.status(node.nodeId)
  expect(Buffer.from(status.clusterId).toString('hex')).toBe(clusterId)
  expect(status.members).toMatchObject(members)
  if (token) {
    await using shop = await connect({ addresses: peers, token, ...PATIENT })
    expect(await textsOf(shop)).toEqual(NOTES)
    if (cursor) expect(await changedTexts(shop, cursor)).toEqual(NOTES)
    await expect(textsOf(shop.database('copy'))).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  }
  if (columnToken) {
    await using support = await connect({ addresses: peers, token: columnToken, ...PATIENT })
    expect(await textsOf(support)).toEqual(NOTES)
    await expect(support.query('select id from notes')).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  }
  if (cursor) {
    expect(await readStoredCursors(client)).toEqual(new Map([['consumer', cursor]]))
    expect(await changedTexts(client, cursor)).toEqual(NOTES)
  }
}

/** Stops the leader without a transfer, once all nodes have the same data. */
async function expectFailover(nodes: Quorumlite[]) {
  const { client, cluster } = nodes[0]!
  await client.execute("insert into notes (text) values ('upgraded')")
  await until(async () => (await cluster.status()).healthy, 'a healthy cluster')
  for (const { db } of nodes) {
    const readLocally = () => db.local.query('select text from notes').map(({ text }) => text)
    await until(() => readLocally().includes('upgraded'), 'the write on each node')
    expect(readLocally()).toEqual([...NOTES, 'upgraded'])
  }
  const leaderId = await client.waitForLeader()
  await nodes.find(({ node }) => node.nodeId === leaderId)!.close({ drainMs: 0 })
  const survivors = nodes.filter(({ node }) => node.nodeId !== leaderId)
  await survivors[0]!.client.execute("insert into notes (text) values ('after the failover')")
  expect(await textsOf(survivors[1]!.client)).toEqual([...NOTES, 'upgraded', 'after the failover'])
}

async function expectIntegrity(db: Pick<Client, 'query'>) {
  expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
}

async function textsOf(db: Pick<Client, 'query'>) {
  return (await db.query('select text from notes')).map(({ text }) => text)
}

async function changedTexts(db: Parameters<typeof changes>[0], after: string) {
  const texts = []
  for await (const batch of changes(db, { after, follow: false }))
    texts.push(...batch.changes.map((change) => change.op === 'insert' && change.after['text']))
  return texts
}
