// Records a data directory of a release in directories/, as a killed process leaves it: a checkpoint, a log behind it, and open
// sessions in both. Its key and secret belong to no real cluster.
//
// Usage: node test/upgrades/make-directory.mjs BUILT_CHECKOUT [NAME]
//
// NAME defaults to cluster-version-N. Pass it for a release that has no cluster version of its own.

import assert from 'node:assert'
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliCompressSync } from 'node:zlib'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'

assert(process.argv[2], 'the argument is a built checkout of the release')
const load = (name, file = 'index') =>
  import(pathToFileURL(resolve(process.argv[2], `node_modules/${name}/dist/${file}.js`)).href)
const { connect, open } = await load('quorumlite')
const { changes, enableChanges } = await load('@quorumlite/feed')

const dataDir = makeDirectory('directory')
const limits = { checkpointLogBytes: 256 << 10, experimental: { fragmentBytesMax: 16 << 10 } }
const quorumlite = await open({ dataDir, bootstrap: true, name: 'recorded', limits })
const { client, node } = quorumlite
const status = () => client.status(node.nodeId)
const clients = []

/** A write in a session of its own, whose result is not acknowledged. Returns its log index. */
async function leaveResult(text) {
  const other = await connect({
    addresses: node.addresses,
    secret: { file: join(dataDir, 'cluster.secret') },
  })
  clients.push(other)
  const { position } = await other.execute('insert into notes (text) values (?)', [text])
  return position.index
}

/** Reads the handles of these writes from a copy of the storage, because session ids are random. */
async function readHandles(indexes) {
  const { openStorage } = await load('@quorumlite/storage')
  const { LogReplay } = await load('@quorumlite/node', 'lifecycle/log-replay')
  const location = join(dataDir, 'copy')
  cpSync(join(dataDir, 'storage'), location, { recursive: true })
  const storage = await openStorage({ location })
  const sessions = new LogReplay(storage.replica).state.sessions.encode()
  await storage.close()
  return indexes.map((index) => {
    const { id } = sessions.find(({ records }) => records.some((record) => record.index === index))
    return { session: id, sequenceNumber: 1 }
  })
}

await client.batch(['create table notes (id integer primary key, text)', 'create table filler (v)'])
await client.createDatabase('dropped')
await quorumlite.cluster.access.grant('shop', 'write', 'main')
// The feed has only the notes, since the filler decides when a checkpoint is due.
let cursor
await enableChanges(client, { tables: ['notes'] })
for await (const batch of changes(client, { follow: false })) cursor = batch.cursor
const indexes = [await leaveResult('in the checkpoint')]
await client.execute("insert into filler values (printf('%.*c', 200000, 'a'))")
await until(async () => (await status()).storage.checkpoints > 0, 'a checkpoint')

indexes.push(await leaveResult('in the log'))
await client.execute("insert into filler values (printf('%.*c', 40000, 'b'))")
await Promise.all([1, 2, 3].map((v) => client.execute('insert into filler values (?)', [v])))
await client.copyDatabase('main', 'copy')
await client.createDatabase('empty')
await client.dropDatabase('dropped')
await quorumlite.cluster.access.createToken('shop')
await client.setSizeLimit(8 << 20)

const { checkpointIndex, clusterVersion } = await status()
assert(indexes[0] < checkpointIndex && checkpointIndex < indexes[1])
const databases = await client.databases()
const files = {}
for (const name of readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).toSorted()) {
  const path = join(dataDir, name)
  // LevelDB's messages and its lock are not data.
  if (statSync(path).isDirectory() || ['LOG', 'LOCK'].includes(basename(name))) continue
  files[name] = brotliCompressSync(readFileSync(path))
    .toString('base64')
    .match(/.{1,88}/g)
}
const writes = await readHandles(indexes)
const recording = process.argv[3] ?? `cluster-version-${clusterVersion.current}`
const file = join(import.meta.dirname, `directories/${recording}.json`)
writeFileSync(file, `${JSON.stringify({ databases, writes, cursor, files }, null, 2)}\n`)

await Promise.all(clients.map((each) => each.close()))
await quorumlite.close()
removeDirectory(dataDir)
