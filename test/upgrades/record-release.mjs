// Records the data directories of a release in directories/, from real processes. The keys and secrets
// in them belong to no real cluster.
//
// Usage: node test/upgrades/record-release.mjs BUILT_CHECKOUT RELEASE [SCENARIO...]
//
// RELEASE is a version without its patch number, such as 0.7. The scenarios are:
// - clean: three nodes after a graceful shutdown.
// - killed: three nodes after SIGKILL. One lags, and only the leader has the last entry.
// - expressions: one node with the indexes of indexed-expressions.mjs, from release 0.8 on.
// - fleet: two clusters after SIGKILL, with a move in their logs. Release 0.4 has the first fleets.

import assert from 'node:assert'
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliCompressSync, constants } from 'node:zlib'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'
import { indexedExpressions } from './indexed-expressions.mjs'

const [given, release, ...scenarios] = process.argv.slice(2)
assert(/^\d+\.\d+$/.test(release), 'the arguments are a built checkout and its release')
const checkout = resolve(given)
const [major, minor] = release.split('.').map(Number)
const isAtLeast = (wanted) => major > 0 || minor >= wanted
const load = (name, file = 'index') =>
  import(pathToFileURL(join(checkout, `node_modules/${name}/dist/${file}.js`)).href)
const { connect } = await load('quorumlite')
const feed = isAtLeast(3) ? await load('@quorumlite/feed') : undefined

const FIRST_PORT = 14_100
const SMALL_ENTRIES = { [isAtLeast(2) ? 'fragmentBytesMax' : 'partBytesMax']: 16 << 10 }
// In every other release, the lagging node needs a snapshot instead of the log.
const SHORT_LOG = minor % 2 === 1 && { trailingEntries: 4, commitHistoryMs: 0 }
const LIMITS = {
  checkpointLogBytes: 256 << 10,
  ...(isAtLeast(3) ? { experimental: { ...SMALL_ENTRIES, ...SHORT_LOG } } : SMALL_ENTRIES),
}

const RECORDERS = {
  clean: recordCluster,
  killed: recordCluster,
  ...(isAtLeast(4) && { fleet: recordFleet }),
  ...(isAtLeast(8) && { expressions: recordExpressions }),
}

for (const scenario of scenarios.length > 0 ? scenarios : Object.keys(RECORDERS)) {
  const root = makeDirectory('recording')
  const secret = { file: join(root, 'cluster.secret') }
  const { generateSecret } = await load('@quorumlite/transport')
  writeFileSync(secret.file, `${generateSecret()}\n`, { mode: 0o600 })
  const facts = await RECORDERS[scenario](root, secret, scenario)
  save(root, scenario, facts)
  removeDirectory(root)
}
// The clients stay open, so that their sessions do.
process.exit(0)

async function startNode(root, i, options) {
  const dataDir = join(root, `node-${i}`)
  const all = { dataDir, listen: [addressOf(i)], threads: 'inline', limits: LIMITS, ...options }
  const script = join(import.meta.dirname, 'recorded-node.mjs')
  const child = Subprocess.fork([script, checkout, JSON.stringify(all)])
  const nodeId = await child.nextMessage()
  const stop = (how) => (how === 'close' ? (child.send(how), child.exited) : child.kill())
  return { i, nodeId, dataDir, child, stop }
}

function addressOf(i) {
  return isAtLeast(2) ? `127.0.0.1:${FIRST_PORT + i}` : `/ip4/127.0.0.1/tcp/${FIRST_PORT + i}`
}

async function startCluster(root, secret) {
  const peers = [0, 1, 2].map(addressOf)
  if (isAtLeast(2)) return Promise.all(peers.map((_, i) => startNode(root, i, { peers, secret })))
  const nodes = [await startNode(root, 0, { bootstrap: true, secret })]
  for (const i of [1, 2]) nodes.push(await startNode(root, i, { join: [peers[0]], secret }))
  return nodes
}

async function recordCluster(root, secret, scenario) {
  const nodes = await startCluster(root, secret)
  const open = () => connect({ addresses: [0, 1, 2].map(addressOf), secret })
  const client = await open()
  const cluster = (await load('@quorumlite/cluster')).clusterOf(client)
  const status = ({ nodeId }) => client.status(nodeId)
  const leaderId = await client.waitForLeader()
  const leader = nodes.find(({ nodeId }) => nodeId === leaderId)
  const [follower, lagging] = nodes.filter((node) => node !== leader)
  await until(async () => (await status(leader)).confState.voters.length === 3, 'three voters')

  /** Writes in a session of its own, and leaves the result unacknowledged. Returns the log index. */
  const note = async (text) =>
    (await (await open()).execute('insert into notes (text) values (?)', [text])).position.index
  let fills = 0
  const fill = () =>
    client.execute("update filler set v = printf('%.*c', 3900, ?)", ['abc'[fills++ % 3]])
  const fillUntilCheckpoints = async (those) => {
    const { position } = await fill()
    for (const node of those) {
      await until(async () => {
        const isDone = (await status(node)).checkpointIndex >= position.index
        if (!isDone) await fill()
        return isDone
      }, 'a checkpoint')
    }
  }
  const copyFile = async (source, name) => {
    const chunks = []
    for await (const chunk of client.database(source).export()) chunks.push(Buffer.from(chunk))
    await client.importDatabase(name, Buffer.concat(chunks), isAtLeast(8) ? { replace: true } : {})
  }

  await client.batch([
    'create table notes (id integer primary key, text)',
    'create table filler (id integer primary key, v)',
    'insert into filler (v) with n(i) as (select 1 union select i + 1 from n limit 80) select i from n',
  ])
  await client.createDatabase('dropped')
  await client.createDatabase('small')
  await client.database('small').batch(['create table t (v)', "insert into t values ('imported')"])
  await cluster.access?.grant('shop', 'write', 'main')
  let columnToken
  if (isAtLeast(8)) {
    await cluster.access.grant('support', 'read', 'main', { table: 'notes', columns: ['text'] })
    columnToken = (await cluster.access.createToken('support')).token
  }
  let cursor
  if (feed) {
    await feed.enableChanges(client, { tables: ['notes'] })
    for await (const batch of feed.changes(client, { follow: false })) cursor = batch.cursor
    const { storeCursor } = await load('@quorumlite/feed', 'capture/stored-cursors')
    await storeCursor(client, 'consumer', { expected: undefined, value: cursor })
  }
  const indexes = [await note('in every checkpoint')]
  await fillUntilCheckpoints(nodes)

  if (scenario === 'killed' && isAtLeast(3)) await lagging.stop('kill')
  if (scenario === 'killed' && !isAtLeast(3)) lagging.child.send('dieInCheckpoint')
  await client.copyDatabase('main', 'imported')
  await copyFile('small', 'imported')
  await fillUntilCheckpoints([leader, follower])
  if (scenario === 'killed')
    await until(async () => !lagging.child.running || !(await fill()), 'the kill')

  if (!isAtLeast(2)) {
    // The context of a configuration change has another format in release 0.1.
    const learner = await startNode(root, 3, {
      join: [addressOf(leader.i)],
      role: 'learner',
      secret,
    })
    await cluster.removeNode(learner.nodeId)
    await learner.stop('kill')
    removeDirectory(learner.dataDir)
  }
  indexes.push(await note('in the log'))
  await client.execute("update filler set v = printf('%.*c', 3900, 'z') where id <= 10")
  await Promise.all([1, 2, 3].map((v) => client.execute('insert into filler (v) values (?)', [v])))
  await client.copyDatabase('main', 'copy')
  await client.createDatabase('late')
  await copyFile('small', 'late')
  await client.dropDatabase('dropped')
  const token = (await cluster.access?.createToken('shop'))?.token
  await client.setSizeLimit(8 << 20)
  indexes.push(await note('acknowledged last'))

  const { clusterId, clusterVersion, members } = await status(leader)
  const databases = (await client.databases()).map(({ id, name, checksum, pagesMax }) => {
    return { id, name, checksum, pagesMax }
  })
  if (scenario === 'killed') {
    await follower.stop('kill')
    client.execute("insert into notes (text) values ('uncommitted')").catch(() => undefined)
    const hasEntry = () =>
      readdirSync(join(leader.dataDir, 'storage/journal')).some((name) =>
        readFileSync(join(leader.dataDir, 'storage/journal', name)).includes('uncommitted'),
      )
    await until(hasEntry, 'the last entry')
    await leader.stop('kill')
  } else await Promise.all(nodes.map((node) => node.stop('close')))

  return {
    clusterId: Buffer.from(clusterId).toString('hex'),
    clusterVersion: clusterVersion?.current ?? 0,
    members: members.map(({ nodeId, peerId, storageId }) => ({ nodeId, peerId, storageId })),
    roles: { leader: leader.i, follower: follower.i, lagging: lagging.i },
    databases,
    writes: await handlesOf(indexes, leader.dataDir),
    cursor,
    token,
    columnToken,
  }
}

/** Before release 0.7, the id of a session is the index of the entry that opened it. */
async function handlesOf(indexes, dataDir) {
  if (!isAtLeast(7)) return indexes.map((index) => ({ session: index - 1, sequenceNumber: 1 }))
  const { openStorage } = await load('@quorumlite/storage')
  const { LogReplay } = await load('@quorumlite/node', 'lifecycle/log-replay')
  const location = join(dataDir, 'copy')
  cpSync(join(dataDir, 'storage'), location, { recursive: true })
  const storage = await openStorage({ location })
  const sessions = new LogReplay(storage.replica).state.sessions.encode()
  await storage.close()
  removeDirectory(location)
  return indexes.map((index) => {
    const { id } = sessions.find(({ records }) => records.some((record) => record.index === index))
    return { session: id, sequenceNumber: 1 }
  })
}

async function recordFleet(root, secret) {
  const peers = [0, 1, 2, 3, 4, 5].map(addressOf)
  const nodes = await Promise.all(
    peers.map((_, i) => startNode(root, i, { fleet: { peers }, secret })),
  )
  const { connectFleet } = await load('quorumlite', 'fleet')
  const fleet = await connectFleet({ addresses: peers, secret })
  await until(async () => {
    const { clusters } = await fleet.overview()
    return clusters.filter(({ state }) => state === 'serving').length === 2
  }, 'two clusters')
  await fleet.setPolicy({ balance: 'off' })
  const placements = { stayed: 'c1', moved: 'c2', dropped: 'c2' }
  let cursor
  for (const [name, cluster] of Object.entries(placements)) {
    await fleet.createDatabase(name)
    await fleet.move(name, 'c1')
    const db = fleet.database(name)
    await db.execute('create table notes (text)')
    await feed.enableChanges(db)
    if (name === 'moved')
      for await (const batch of feed.changes(db, { follow: false })) cursor = batch.cursor
    await db.execute("insert into notes values ('before the move')")
    await fleet.move(name, cluster)
    await db.execute("insert into notes values ('after the move')")
  }
  await fleet.dropDatabase('dropped')
  const { access } = fleet
  await access.grant('shop', 'write', 'moved')
  const { token } = await access.createToken('shop')
  await Promise.all(nodes.map((node) => node.stop('kill')))
  return { cursor, token }
}

async function recordExpressions(root, secret) {
  const node = await startNode(root, 0, { bootstrap: true, secret, limits: {} })
  const client = await connect({ addresses: [addressOf(0)], secret })
  for (const statements of indexedExpressions(150)) {
    await client.transaction(async (tx) => {
      for (const sql of statements) {
        await tx.execute(sql).catch((error) => {
          if (!sql.startsWith('insert') || error.code !== 'SQL_ERROR') throw error
        })
      }
    })
  }
  assert.deepEqual(await client.query('pragma integrity_check'), [{ integrity_check: 'ok' }])
  await node.stop('close')
  return {}
}

/** The file is compressed with Brotli. It has a line of JSON, and then the files that it lists. */
function save(root, scenario, facts) {
  const files = []
  const contents = []
  for (const name of readdirSync(root, { recursive: true, encoding: 'utf8' }).toSorted()) {
    const path = join(root, name)
    // LevelDB's messages and its lock are not data.
    if (!statSync(path).isFile() || ['LOG', 'LOG.old', 'LOCK'].includes(basename(name))) continue
    const bytes = readFileSync(path)
    const stored = bytes.findLastIndex((byte) => byte !== 0) + 1
    files.push({ name, size: bytes.length, stored })
    contents.push(bytes.subarray(0, stored))
  }
  const all = Buffer.concat([Buffer.from(`${JSON.stringify({ ...facts, files })}\n`), ...contents])
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 }
  const file = join(import.meta.dirname, `directories/${release}-${scenario}.br`)
  writeFileSync(file, brotliCompressSync(all, { params }))
}
