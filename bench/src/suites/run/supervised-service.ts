// The small service, alone or under three supervisors.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { Agent, type IncomingMessage, request } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { MAIN } from '@quorumlite/harness/command-line'
import { endWithUs } from '@quorumlite/harness/leftovers'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSecretFile } from '@quorumlite/transport'
import { freeAddresses } from 'quorumlite'
import { openNative } from '../../peers/native-sqlite.ts'

const SERVICE = fileURLToPath(new URL('service-process.js', import.meta.url))
const ROW_BYTES = 1_000
const agent = new Agent({ keepAlive: true, timeout: 2_000 })

/** A process that answers HTTP requests: the service, or a supervisor. */
export class Server {
  readonly #address: string
  readonly #args: readonly string[]
  #child: ChildProcess
  #log = ''

  constructor(address: string, args: readonly string[]) {
    this.#address = address
    this.#args = args
    this.#child = this.#spawn()
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** Whether the log has this text. @throws if the process has ended by itself */
  hasLogged(words: string): boolean {
    if (this.#child.exitCode !== null) throw new Error(`a process has ended:\n${this.#log}`)
    return this.#log.includes(words)
  }

  /** Returns the milliseconds until the answer was complete. */
  async call(path: string, body?: AsyncIterable<Buffer>): Promise<number> {
    const startMs = performance.now()
    const sent = request(`http://${this.#address}${path}`, { agent, method: body ? 'POST' : 'GET' })
    if (body) Readable.from(body).pipe(sent)
    else sent.end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const answer = await text(response)
    if (response.statusCode !== 200) throw new Error(`${path}: ${answer}${this.#log}`)
    return performance.now() - startMs
  }

  async kill(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'close')
    this.#log = ''
  }

  restart(): void {
    this.#child = this.#spawn()
  }

  #spawn(): ChildProcess {
    const env = { ...process.env, PORT: portOf(this.#address) }
    const child = spawn(process.execPath, this.#args, { env, stdio: ['ignore', 'ignore', 'pipe'] })
    child.stderr.on('data', (chunk: Buffer) => (this.#log += chunk.toString()))
    endWithUs(child)
    return child
  }
}

export class Deployment implements AsyncDisposable {
  readonly servers: readonly Server[]
  readonly #root: string

  static async alone(megabytes: number): Promise<Deployment> {
    const root = await createDatabase(megabytes)
    const [address = ''] = await freeAddresses(1)
    return new Deployment(root, [new Server(address, [SERVICE, join(root, 'files-0')])])
  }

  static async supervised(megabytes: number): Promise<Deployment> {
    const root = await createDatabase(megabytes)
    const secret = join(root, 'secret')
    await createSecretFile(secret)
    const addresses = await freeAddresses(9)
    const peers = addresses.splice(0, 3)
    const servers = peers.map((listen, i) => {
      const [gate = '', program = ''] = addresses.splice(0, 2)
      const dir = join(root, `files-${i}`)
      const node = { data: join(root, `node-${i}`), peers: peers.join(), listen, secret }
      const flags = { ...node, dir, port: gate, 'app-port': portOf(program), 'forward-port': 0 }
      const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
      return new Server(gate, [MAIN, 'run', ...args, '--', process.execPath, SERVICE, dir])
    })
    const deployment = new Deployment(root, servers)
    await deployment.untilCurrent()
    return deployment
  }

  private constructor(root: string, servers: readonly Server[]) {
    this.#root = root
    this.servers = servers
  }

  /** Waits for the server on which the service runs. */
  primary(): Promise<Server> {
    return this.firstToLog('the service listens')
  }

  async firstToLog(words: string): Promise<Server> {
    for (;;) {
      const found = this.servers.find((server) => server.hasLogged(words))
      if (found) return found
      await pause(5)
    }
  }

  async untilCurrent(): Promise<void> {
    while (!this.servers.every((server) => server.hasLogged('is a secondary'))) await pause(100)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill()))
    removeDirectory(this.#root)
  }
}

/** Returns a new directory, whose `files-0` has a database of random rows. */
async function createDatabase(megabytes: number): Promise<string> {
  const root = makeDirectory('run')
  mkdirSync(join(root, 'files-0'))
  const db = await openNative(() => undefined, join(root, 'files-0', 'service.db'))
  db.exec(`create table item (id integer primary key, body blob);
    insert into item with recursive n(id) as
      (select 1 union all select id + 1 from n limit ${(megabytes * 1e6) / ROW_BYTES})
    select id, randomblob(${ROW_BYTES}) from n`)
  db.close()
  return root
}

function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1)
}
