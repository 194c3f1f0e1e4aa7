// Runs three processes on this machine and restarts any that exit. In production, use systemd or
// Kubernetes instead.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { generateSecret } from 'quorumlite'

const {
  DATA_DIR = 'data',
  PEERS = '127.0.0.1:4101,127.0.0.1:4102,127.0.0.1:4103',
  PORTS = '3001,3002,3003',
} = process.env
const SECRET_FILE = join(DATA_DIR, 'cluster.secret')
const RESTART_DELAY_MS = 1000

mkdirSync(DATA_DIR, { recursive: true })
if (!existsSync(SECRET_FILE)) writeFileSync(SECRET_FILE, generateSecret(), { mode: 0o600 })

const children = []
let isStopping = false

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    isStopping = true
    for (const child of children) child.kill()
  })
}

await Promise.all(PEERS.split(',').map(supervise))

async function supervise(address, i) {
  const own = { DATA_DIR: join(DATA_DIR, `node-${i}`), LISTEN: address, PORT: PORTS.split(',')[i] }
  const options = { env: { ...process.env, PEERS, SECRET_FILE, ...own }, stdio: 'inherit' }
  while (!isStopping) {
    children[i] = spawn(process.execPath, [join(import.meta.dirname, 'server.js')], options)
    await once(children[i], 'exit')
    if (!isStopping) await pause(RESTART_DELAY_MS)
  }
}
