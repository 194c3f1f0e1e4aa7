// Runs Directus, unchanged, as three processes, and kills the leader while a user edits an article.
// With --keep, the processes go on running afterwards, for your browser.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, openSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freeAddresses, generateSecret } from 'quorumlite'
import { installNode, installPackages } from '../../scripts/install-application.mjs'

const node = installNode(22)
const installed = installPackages({ name: 'directus-12.4.0', packages: ['directus@12.4.0'] }, node)
const scratch = mkdtempSync(join(tmpdir(), 'quorumlite-directus-'))
writeFileSync(join(scratch, 'cluster.secret'), generateSecret(), { mode: 0o600 })
const addresses = await freeAddresses(9)
const [peers, healths, sites] = [0, 3, 6].map((from) => addresses.slice(from, from + 3))
const password = generateSecret().slice(-12)
const children = []

function start(i) {
  const cwd = join(scratch, `instance-${i}`)
  if (mkdirSync(join(cwd, 'uploads'), { recursive: true }))
    symlinkSync(join(installed, 'node_modules'), join(cwd, 'node_modules'))
  const env = {
    PATH: [dirname(node), join(cwd, 'node_modules/.bin'), process.env.PATH].join(delimiter),
    // The configuration of Directus is the one that it would have on a single machine.
    DB_CLIENT: 'sqlite3',
    DB_FILENAME: './data.db',
    HOST: '127.0.0.1',
    PORT: sites[i].split(':')[1],
    SECRET: password.repeat(3),
    ADMIN_EMAIL: 'admin@example.com',
    ADMIN_PASSWORD: password,
    ADMIN_TOKEN: password,
    TELEMETRY: 'false',
    PRESSURE_LIMITER_ENABLED: 'false',
    // Its cache of the schema is in memory, and would not notice a change by another instance.
    CACHE_SCHEMA: 'false',
    // These variables replicate its file.
    NODE_OPTIONS: '--import quorumlite/register',
    QUORUMLITE_FILE: './data.db',
    QUORUMLITE_DATA: './cluster',
    QUORUMLITE_PEERS: peers.join(','),
    QUORUMLITE_SECRET_FILE: '../cluster.secret',
    // On three machines, the first of these would not be needed. The second says who leads.
    QUORUMLITE_LISTEN: peers[i],
    QUORUMLITE_HEALTH: healths[i],
  }
  const log = openSync(`${cwd}.log`, 'a')
  const options = { cwd, env, stdio: ['ignore', log, log], detached: true }
  children[i] = spawn('sh', ['-c', 'directus bootstrap && exec directus start'], options)
  return whenUp(i)
}

const isOk = (url) =>
  fetch(url).then(
    ({ ok }) => ok,
    () => false,
  )
const isRunning = (child) => child.exitCode === null && child.signalCode === null

async function whenUp(i) {
  while (!(await isOk(`http://${sites[i]}/server/ping`))) {
    assert(isRunning(children[i]), `instance ${i} has ended: see ${scratch}/instance-${i}.log`)
    await pause(500)
  }
  console.log(`Instance ${i} serves at http://${sites[i]}`)
}

async function call(i, method, path, body) {
  const headers = { authorization: `Bearer ${password}`, 'content-type': 'application/json' }
  const response = await fetch(`http://${sites[i]}${path}`, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  })
  const { data, errors } = await response.json()
  assert(response.ok, errors?.[0].message)
  return data
}

process.on('exit', (code) => {
  for (const child of children.filter(isRunning)) process.kill(-child.pid, 'SIGKILL')
  if (code === 0) rmSync(scratch, { recursive: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(0))

console.log('Starting three instances at once. One migrates, while the others wait for it.')
await Promise.all([0, 1, 2].map(start))
const fields = [
  { field: 'id', type: 'integer', schema: { is_primary_key: true, has_auto_increment: true } },
  { field: 'text', type: 'text', meta: { interface: 'input-multiline' } },
]
await call(0, 'POST', '/collections', { collection: 'article', schema: {}, meta: {}, fields })
await call(0, 'POST', '/items/article', { text: '' })

const leader = (await Promise.all(healths.map((it) => isOk(`http://${it}/leader`)))).indexOf(true)
const editor = (leader + 1) % 3
console.log(
  `Instance ${leader} leads. A user edits an article at instance ${editor}, word by word.`,
)
let [text, longestMs] = ['', 0]
for (let word = 1; word <= 40; word++) {
  const startMs = performance.now()
  const saving = call(editor, 'PATCH', '/items/article/1', { text: (text += ` ${word}`) })
  if (word === 20) {
    console.log(`Killing instance ${leader} with SIGKILL, during edit ${word}.`)
    process.kill(-children[leader].pid, 'SIGKILL')
    await Promise.all([saving, once(children[leader], 'exit')])
  }
  await saving
  longestMs = Math.max(longestMs, performance.now() - startMs)
}
console.log(`All 40 edits were saved. The slowest took ${Math.round(longestMs)} ms.`)

await start(leader)
const revisions = await call(leader, 'GET', '/revisions?filter[collection][_eq]=article&fields=id')
assert.equal((await call(leader, 'GET', '/items/article/1')).text, text)
assert.equal(revisions.length, 41)
console.log(`The restarted instance has the whole text, and one revision for each edit.`)
if (!process.argv.includes('--keep')) process.exit(0)
console.log(`Sign in as admin@example.com with the password ${password}. Ctrl-C ends all.`)
for (const [i, { pid }] of children.entries()) console.log(`  http://${sites[i]}   kill -9 ${pid}`)
