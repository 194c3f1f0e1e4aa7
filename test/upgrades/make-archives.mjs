// Records in archives/ what a release stores outside its data directories: a one-time backup, a
// continuous archive, an encrypted one, and the files of an offline device with queued mutations.
// The keys and the tokens belong to no real cluster.
//
// Usage: node test/upgrades/make-archives.mjs BUILT_CHECKOUT RELEASE
//
// RELEASE is a version without its patch number, such as 0.7.

import assert from 'node:assert'
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliCompressSync } from 'node:zlib'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'

const [given, release] = process.argv.slice(2)
assert(/^\d+\.\d+$/.test(release), 'the arguments are a built checkout and its release')
const checkout = resolve(given)
const require = createRequire(join(checkout, 'package.json'))
const load = (name) => import(pathToFileURL(require.resolve(name)).href)
const isAtLeast = (first) => release.localeCompare(first, 'en', { numeric: true }) >= 0

const { open } = await load('quorumlite')
const { backup } = await load(isAtLeast('0.4') ? 'quorumlite/archive' : 'quorumlite')
const [root, dataDir] = [makeDirectory('archives'), makeDirectory('node')]
const archive = isAtLeast('0.3') ? { archive: { url: join(root, 'continuous') } } : {}
const quorumlite = await open({ dataDir, bootstrap: true, ...archive })
const { client, cluster } = quorumlite
const archivedIndex = async () => (await cluster.status()).archive?.to?.index

await client.execute('create table notes (id integer primary key, text)')
await client.execute("insert into notes (text) values ('first'), (printf('%.*c', 9000, 'a'))")
await client.copyDatabase('main', 'copy')
await client.createDatabase('empty')
await client.setSizeLimit(8 << 20, { database: 'copy' })
await cluster.access.grant('shop', 'write', 'main')
const { token } = await cluster.access.createToken('shop')
let columnToken
if (isAtLeast('0.8')) {
  await cluster.access.grant('support', 'read', 'main', { table: 'notes', columns: ['text'] })
  columnToken = (await cluster.access.createToken('support')).token
}
if (archive.archive) await until(async () => (await archivedIndex()) > 0, 'the first catalog')
const earlier = await client.execute("insert into notes (text) values ('earlier')")
const hasDevice = isAtLeast('0.4')
if (hasDevice) await recordDevice()
const last = await client.execute("insert into notes (text) values ('last')")
await backup(client, join(root, 'backup'))
if (isAtLeast('0.4')) {
  const cli = ['cli/dist/main.js', 'quorumlite/dist/cli/main.js']
    .map((file) => join(checkout, 'packages', file))
    .find((file) => statSync(file, { throwIfNoEntry: false }))
  execFileSync(process.execPath, [cli, 'archive', 'keys', 'add', join(root, 'archive.keys')])
  await backup(client, join(root, 'encrypted'), { keys: { file: join(root, 'archive.keys') } })
}
if (archive.archive)
  await until(async () => (await archivedIndex()) >= last.position.index, 'the last commit')
await quorumlite.close()

/** Leaves mutation 1 confirmed, 2 applied without the device knowing it, and 3 and 4 unsent. */
async function recordDevice() {
  const { defineMutations } = await load('@quorumlite/sync')
  const { createSyncHandler } = await load('@quorumlite/sync/server')
  const { openSynced, file } = await load('@quorumlite/sync/node')
  const mutations = defineMutations({
    add: (tx, n) => tx.execute('insert into tally (n) values (?)', [n]),
  })
  await client.execute('create table tally (n)')
  const authorize = () => ({ database: 'main', user: 'ann', canWrite: true })
  const handler = createSyncHandler(client, { mutations, tables: ['tally'], authorize })
  let link = 'up'
  const device = await openSynced({
    url: 'http://service/sync',
    name: 'tally',
    mutations,
    storage: file(join(root, 'device')),
    retryMaxMs: 200,
    async fetch(url, init) {
      if (link === 'down') throw new Error('offline')
      const response = await handler.fetch(new Request(url, init))
      if (link === 'losesResponses') throw await response.body.cancel()
      return response
    },
  })
  const first = await device.mutate.add(1)
  await first.settled
  link = 'losesResponses'
  device.reconnect()
  await device.mutate.add(2)
  await until(async () => (await client.query('select n from tally')).length === 2, 'the push')
  link = 'down'
  device.reconnect()
  for (const n of [3, 4]) await device.mutate.add(n)
  assert.equal(device.status.pending, 3)
  await device.close()
  await handler.close()
}

const files = {}
for (const name of readdirSync(root, { recursive: true, encoding: 'utf8' }).toSorted()) {
  if (!statSync(join(root, name)).isFile()) continue
  const compressed = brotliCompressSync(readFileSync(join(root, name)))
  files[name] = compressed.toString('base64').match(/.{1,88}/g)
}
const recorded = { token, columnToken, earlierIndex: earlier.position.index, files }
const file = join(import.meta.dirname, `archives/release-${release}.json`)
writeFileSync(file, `${JSON.stringify(recorded, null, 2)}\n`)
execFileSync('npx', ['--no-install', 'oxfmt', file])
for (const directory of [root, dataDir]) removeDirectory(directory)
