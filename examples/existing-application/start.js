// Runs an unmodified Actual Budget server under three `quorumlite run` supervisors. While a user is
// uploading files, the demo kills the primary and deletes its disk. Pass --keep to leave the
// machines running afterward, so that you can try the application in a browser.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freeAddresses, generateSecret } from 'quorumlite'
import { installFromNpm } from '../../scripts/install-application.mjs'

const CLI = join(import.meta.dirname, '../../packages/cli/bin/quorumlite.js')
const UPLOADS_PER_ROUND = 20

assert(process.platform === 'linux', '`quorumlite run` requires Linux')
const installed = installFromNpm('@actual-app/sync-server@26.9.0', 22)
const scratch = mkdtempSync(join(tmpdir(), 'quorumlite-demo-'))
writeFileSync(join(scratch, 'cluster.secret'), generateSecret(), { mode: 0o600 })
const addresses = await freeAddresses(12)
const machines = ['a', 'b', 'c'].map((name) => {
  const [peer, gate, app, health] = addresses.splice(0, 4)
  return { name, peer, gate, app, health, disk: join(scratch, name), child: undefined }
})

async function start(machine) {
  const { name, peer, gate, app, health, disk } = machine
  const args = [
    ['run', '--dir', 'actual', '--port', gate, '--app-port', app.split(':')[1]],
    ['--data', 'node', '--secret', '../cluster.secret'],
    ['--peers', machines.map((it) => it.peer).join(',')],
    // These flags are needed only because all three supervisors share one host.
    ['--name', name, '--listen', peer, '--forward-port', '0', '--health', health],
    process.geteuid?.() === 0 ? ['--user', 'root'] : [],
    ['--', 'actual-server'],
  ]
  // Actual is configured just as it would be on a single machine.
  const env = {
    PATH: [...installed, process.env.PATH].join(delimiter),
    ACTUAL_DATA_DIR: join(disk, 'actual'),
    ACTUAL_HOSTNAME: '127.0.0.1',
  }
  mkdirSync(env.ACTUAL_DATA_DIR, { recursive: true })
  const log = openSync(`${disk}.log`, 'a')
  const options = { cwd: disk, env, stdio: ['ignore', log, log], detached: true }
  machine.child = spawn(process.execPath, [CLI, ...args.flat()], options)
  while (!(await isOk(`http://${health}/ready`)) || !(await isOk(`http://${gate}/health`))) {
    assert(isRunning(machine), `machine ${name} exited: see ${disk}.log`)
    await pause(200)
  }
  console.log(`Machine ${name} is ready at http://${gate}`)
}

function isRunning({ child }) {
  return child?.exitCode === null && child.signalCode === null
}

async function isOk(url) {
  const response = await fetch(url).catch(() => undefined)
  return response?.ok === true
}

async function findPrimary() {
  for (const machine of machines.filter(isRunning)) {
    const metrics = await (await fetch(`http://${machine.health}/metrics`)).text()
    if (/^quorumlite_run_serving\S* 1$/m.test(metrics)) return machine
  }
  throw new Error(`no machine is running the program: see the logs in ${scratch}`)
}

async function call({ gate }, path, headers, body) {
  const response = await fetch(`http://${gate}${path}`, {
    headers: { 'content-type': 'application/json', ...headers },
    ...(body && { method: 'POST', body }),
  })
  assert(response.ok, `${path} returned HTTP ${response.status}: see the logs in ${scratch}`)
  return response
}

process.on('exit', (code) => {
  for (const { child } of machines.filter(isRunning)) child.kill('SIGKILL')
  if (code === 0) rmSync(scratch, { recursive: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0))

await Promise.all(machines.map(start))
const lost = await findPrimary()
const entrance = machines.find((machine) => machine !== lost)
console.log(
  `Actual is running on machine ${lost.name}. A user sets it up and logs in through machine ${entrance.name}.`,
)
const password = randomBytes(6).toString('hex')
const setup = await call(entrance, '/account/bootstrap', {}, JSON.stringify({ password }))
const login = { 'x-actual-token': (await setup.json()).data.token }

/** Actual stores each upload as a file, and as a row in SQLite. */
const uploads = new Map()
async function uploadFiles() {
  for (let i = 0; i < UPLOADS_PER_ROUND; i++) {
    const [id, bytes] = [`budget-${uploads.size}`, randomBytes(50_000)]
    const headers = {
      ...login,
      'content-type': 'application/encrypted-file',
      'x-actual-file-id': id,
      'x-actual-name': id,
    }
    await call(entrance, '/sync/upload-user-file', headers, bytes)
    uploads.set(id, bytes)
  }
  console.log(`The user has uploaded ${uploads.size} files.`)
}

await uploadFiles()
console.log(
  `Killing machine ${lost.name} with SIGKILL right after the last response, and deleting its disk.`,
)
const killedAtMs = performance.now()
lost.child.kill('SIGKILL')
await once(lost.child, 'exit')
rmSync(lost.disk, { recursive: true, maxRetries: 5 })
while (!(await isOk(`http://${entrance.gate}/health`))) await pause(200)
const seconds = ((performance.now() - killedAtMs) / 1000).toFixed(1)
console.log(
  `Actual failed over to machine ${(await findPrimary()).name} in ${seconds} s, including its startup time.`,
)
await uploadFiles()

console.log(`Restarting machine ${lost.name} with an empty disk.`)
await start(lost)
for (const [id, bytes] of uploads) {
  const file = await call(lost, '/sync/download-user-file', { ...login, 'x-actual-file-id': id })
  assert(
    bytes.equals(Buffer.from(await file.arrayBuffer())),
    `${id} does not match the uploaded file`,
  )
}
console.log(`All ${uploads.size} files are intact, and the user is still logged in.`)
if (!process.argv.includes('--keep')) process.exit(0)

// The files are random bytes, which a browser could not open as budgets.
for (const fileId of uploads.keys())
  await call(entrance, '/sync/delete-user-file', login, JSON.stringify({ fileId }))
console.log(`Sign in with the password ${password}. Press Ctrl-C to stop the demo.`)
for (const { name, gate, child } of machines)
  console.log(`  ${name}   http://${gate}   kill -9 ${child.pid}`)
