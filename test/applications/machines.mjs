// The machines of a trial: three with `quorumlite run`, and a control that runs the program alone.
// Each is a process with its own home directory, in which `data` is the directory of the program.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { runCommand } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import {
  nodeAddresses,
  supervisorArguments,
  supervisorMetric,
} from '@quorumlite/harness/supervised-machines'
import { until } from '@quorumlite/harness/wait'
import { generateSecret } from 'quorumlite'
import { send } from './http.mjs'

/** Each trial has its own network namespace, so the ports are fixed. */
const PORTS = [0, 1, 2].map((i) => ({
  node: 4100 + i,
  health: 4200 + i,
  gate: 8000 + i,
  app: 3000 + i,
}))
const PEERS = nodeAddresses(PORTS)
export const PATIENTLY = { timeout: 300_000, interval: 200 }

export class Machine {
  /** Whether a load balancer would send requests to this machine. */
  isUp = false
  #child

  constructor(app, home, appPort) {
    this.app = app
    this.home = home
    this.directory = join(home, 'data')
    this.appPort = appPort
    this.url = `http://127.0.0.1:${appPort}`
    this.command = ['sh', '-c', app.command]
  }

  /** Resolves when the program answers. `release` is the result of an installation. */
  async start(release = this.app.install()) {
    const { app, home } = this
    mkdirSync(this.directory, { recursive: true })
    for (const [name, text] of Object.entries(app.files?.(this) ?? {}))
      writeFileSync(join(home, name), text)
    const env = {
      PATH: [...release, '/usr/bin', '/bin'].join(':'),
      HOME: home,
      NODE_ENV: 'production',
      PORT: String(this.appPort),
      ...app.env?.(this),
    }
    const output = { file: `${home}.log` }
    this.#child = new Subprocess(this.command, { cwd: home, env, output, group: true })
    await until(() => this.isReady(), `${home} to become ready`, PATIENTLY)
    this.isUp = true
  }

  isReady() {
    assert(this.#child?.running, `the process of ${this.home} has ended`)
    return succeeds(this.get(this.app.readyPath))
  }

  async stop() {
    assert(this.#child?.running, `the process of ${this.home} has ended`)
    this.isUp = false
    await this.#child.stop()
  }

  async kill() {
    this.isUp = false
    await this.#child?.kill()
  }

  get(path, headers) {
    return send('GET', this.url + path, headers)
  }

  post(path, body, headers) {
    return send('POST', this.url + path, headers, body)
  }
}

class SupervisedMachine extends Machine {
  #ports

  constructor(app, scratch, index) {
    const ports = PORTS[index]
    super(app, join(scratch, `machine-${index}`), ports.app)
    this.url = `http://127.0.0.1:${ports.gate}`
    this.#ports = ports
    const secretFile = join(scratch, 'secret')
    const machine = { ports, peers: PORTS, secretFile, directory: 'data', dataDir: 'node' }
    this.command = [process.execPath, ...supervisorArguments(machine, this.command, app.flags)]
  }

  /** A node that replaces a lost one is ready when it has the vote, so that the next may be lost. */
  async isReady() {
    return (
      (await super.isReady()) &&
      succeeds(send('GET', `http://127.0.0.1:${this.#ports.health}/ready`))
    )
  }

  async isServing() {
    return (await supervisorMetric(this.#ports, 'serving')) === 1
  }

  /** Kills the machine, and deletes the files of both the program and the node. */
  async destroy() {
    await this.kill()
    // The program ends a moment after its supervisor, and can create a file until then.
    await rm(this.home, { recursive: true, maxRetries: 5 })
  }
}

export class Cluster {
  #secret

  constructor(app, scratch) {
    this.#secret = join(scratch, 'secret')
    writeFileSync(this.#secret, generateSecret(), { mode: 0o600 })
    this.machines = PEERS.map((_, index) => new SupervisedMachine(app, scratch, index))
  }

  async start(release) {
    await Promise.all(this.machines.map((machine) => machine.start(release)))
  }

  primary() {
    const find = async () => {
      for (const machine of this.machines.filter(({ isUp }) => isUp))
        if ((await machine.isServing()) && (await machine.isReady())) return machine
      return undefined
    }
    return until(find, 'a machine to serve', PATIENTLY)
  }

  /** Destroys the primary, and starts it empty. Returns for how many ms the program was away. */
  async losePrimary() {
    const lost = await this.primary()
    const startMs = performance.now()
    await lost.destroy()
    await this.primary()
    const outageMs = performance.now() - startMs
    await lost.start()
    return outageMs
  }

  async export(directory) {
    await runCommand('program', 'export', directory, '-c', PEERS.join(','), '-s', this.#secret)
  }
}

/** Runs SQL on a file with SQLite's own shell, and returns the rows. */
export function query(file, sql) {
  const args = ['-json', '-cmd', '.timeout 30000', `file:${file}?mode=rw`, sql]
  return JSON.parse(execFileSync('sqlite3', args, { encoding: 'utf8', maxBuffer: 1 << 28 }) || '[]')
}

function succeeds(promise) {
  return promise.then(
    () => true,
    () => false,
  )
}
