// Runs three processes on this machine. In production, each would run on a separate machine.

import { fork } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateSecret } from 'quorumlite'

const {
  DATA_DIR = join(import.meta.dirname, 'data'),
  PEERS = '127.0.0.1:4111,127.0.0.1:4112,127.0.0.1:4113',
  PORTS = '3011,3012,3013',
} = process.env
const SECRET_FILE = join(DATA_DIR, 'cluster.secret')

mkdirSync(DATA_DIR, { recursive: true })
if (!existsSync(SECRET_FILE)) writeFileSync(SECRET_FILE, generateSecret(), { mode: 0o600 })

for (const [i, LISTEN] of PEERS.split(',').entries()) {
  const own = { DATA_DIR: join(DATA_DIR, `process-${i}`), LISTEN, PORT: PORTS.split(',')[i] }
  const env = { ...process.env, PEERS, SECRET_FILE, ...own }
  const child = fork(join(import.meta.dirname, 'server.js'), { env })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill())
}
