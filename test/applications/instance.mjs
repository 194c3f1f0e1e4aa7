// One process of an application: on its own file, or as one of three with quorumlite/register.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as pause } from 'node:timers/promises'
import { CACHE, ROOT } from '../../scripts/install-application.mjs'

const CLI = join(ROOT, 'packages/quorumlite/bin/quorumlite.js')
const PEERS = [0, 1, 2].map((i) => `127.0.0.1:${4100 + i}`)
const START_MS = 900_000

export class Instance {
  /** Whether the load may use it. It is cleared before the test ends the process. */
  isUp = false
  /** Set if the process has ended by itself. */
  exit
  #child

  /** `index` is 0 to 2 for a member of the cluster, and 3 for the control. */
  constructor(app, scratch, index) {
    Object.assign(this, { app, scratch, index })
    this.directory = join(scratch, `instance-${index}`)
    this.file = join(this.directory, app.file)
    this.log = `${this.directory}.log`
    this.url = `http://127.0.0.1:${8000 + index}`
    for (const [path, text] of Object.entries({
      [`${dirname(app.file)}/.keep`]: '',
      ...app.files,
    })) {
      mkdirSync(dirname(join(this.directory, path)), { recursive: true })
      writeFileSync(
        join(this.directory, path),
        typeof text === 'string' ? text : JSON.stringify(text),
      )
    }
    this.use(app.name)
  }

  /** Chooses the installed release for the next start. */
  use(installation) {
    const link = join(this.directory, 'node_modules')
    rmSync(link, { force: true })
    symlinkSync(join(CACHE, installation, 'node_modules'), link)
  }

  async start() {
    const { app, index, directory } = this
    const env = {
      PATH: `${dirname(process.execPath)}:${directory}/node_modules/.bin:/usr/bin:/bin`,
      HOME: directory,
      NODE_ENV: 'production',
      PORT: String(8000 + index),
      ...app.env?.(this),
      ...(index < 3 && {
        NODE_OPTIONS: '--import quorumlite/register',
        QUORUMLITE_FILE: this.file,
        QUORUMLITE_DATA: join(directory, 'cluster'),
        QUORUMLITE_PEERS: PEERS.join(','),
        QUORUMLITE_LISTEN: PEERS[index],
        QUORUMLITE_HEALTH: `127.0.0.1:${4200 + index}`,
        QUORUMLITE_SECRET_FILE: join(this.scratch, 'secret'),
      }),
    }
    const log = openSync(this.log, 'a')
    const stdio = ['ignore', log, log]
    const child = spawn('sh', ['-c', app.command], { cwd: directory, env, stdio, detached: true })
    this.#child = child
    child.on('exit', (code, signal) => this.#child === child && (this.exit = signal ?? code))
    for (const endMs = Date.now() + START_MS; !(await answers(this.url + app.readyPath));) {
      this.assertRunning()
      if (Date.now() > endMs) throw new Error(`instance ${index} did not start: see ${this.log}`)
      await pause(250)
    }
    this.isUp = true
  }

  assertRunning() {
    if (this.exit === undefined) return
    const tail = readFileSync(this.log, 'utf8').slice(-3000)
    throw new Error(`instance ${this.index} has ended with ${this.exit}:\n${tail}`)
  }

  leads() {
    return answers(`http://127.0.0.1:${4200 + this.index}/leader`)
  }

  /** SIGKILL also ends the children of the process, as the loss of its machine does. */
  async stop(signal) {
    const child = this.#child
    this.#child = undefined
    this.isUp = false
    if (!child || this.exit !== undefined) return
    process.kill(signal === 'SIGKILL' ? -child.pid : child.pid, signal)
    await once(child, 'exit')
  }

  /** Sends JSON, and returns the response with its parsed body. @throws unless it is a success */
  async call(method, path, body, headers = {}) {
    const response = await fetch(this.url + path, {
      method,
      headers: { 'content-type': 'application/json', ...headers },
      ...(body && { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(60_000),
    })
    const text = await response.text()
    const json = response.ok && text ? JSON.parse(text) : {}
    if (!response.ok || json.errors) throw new Error(`${response.status} ${text.slice(0, 300)}`)
    return { json, headers: response.headers }
  }

  /** Opens the control's file, or an export of the cluster. */
  openData() {
    if (this.index === 3) return new DatabaseSync(this.file, { readOnly: true })
    const file = join(this.scratch, 'export.db')
    quorumlite(
      'export',
      file,
      '--replace',
      '-c',
      PEERS.join(','),
      '-s',
      join(this.scratch, 'secret'),
    )
    return new DatabaseSync(file, { readOnly: true })
  }
}

export function quorumlite(...args) {
  return execFileSync(process.execPath, [CLI, ...args], { encoding: 'utf8' })
}

async function answers(url) {
  const response = await fetch(url, { signal: AbortSignal.timeout(5_000) }).catch(() => undefined)
  await response?.body?.cancel()
  return response?.ok === true
}
