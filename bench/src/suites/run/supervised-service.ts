// The small service, alone or under three supervisors.

import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { Agent, type IncomingMessage, request } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { freeMachinePorts, supervisorArguments } from '@quorumlite/harness/supervised-machines'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'
import { createSecretFile } from '@quorumlite/transport'
import { freeAddresses } from 'quorumlite'
import { openNative } from '../../peers/native-sqlite.ts'

const SERVICE = fileURLToPath(new URL('service-process.js', import.meta.url))
const PLAIN_PROXY = fileURLToPath(new URL('plain-proxy-process.js', import.meta.url))
/** Copying a large database to the other machines takes minutes. */
const TIMEOUT_MS = 3_600_000
const ROW_BYTES = 1_000
const agent = new Agent({ keepAlive: true, timeout: 2_000 })

/** A process that answers HTTP requests: the service, or a supervisor. */
export class Server {
  readonly #address: string
  readonly #args: readonly string[]
  #child: Subprocess

  constructor(address: string, args: readonly string[]) {
    this.#address = address
    this.#args = args
    this.#child = this.#spawn()
  }

  get pid(): number {
    return this.#child.pid
  }

  /** Whether the log has this text. @throws if the process has ended by itself */
  hasLogged(words: string): boolean {
    const { status, running, stderr } = this.#child
    if (typeof status === 'number') throw this.#child.error(`exited with ${status}`)
    return running && stderr.includes(words)
  }

  /** Returns the milliseconds until the answer was complete. */
  async call(path: string, body?: AsyncIterable<Buffer>): Promise<number> {
    const startMs = performance.now()
    const sent = request(`http://${this.#address}${path}`, { agent, method: body ? 'POST' : 'GET' })
    if (body) Readable.from(body).pipe(sent)
    else sent.end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const answer = await text(response)
    if (response.statusCode !== 200) throw new Error(`${path}: ${answer}${this.#child.stderr}`)
    return performance.now() - startMs
  }

  async kill(): Promise<void> {
    await this.#child.kill()
    await this.#child.closed
  }

  restart(): void {
    this.#child = this.#spawn()
  }

  #spawn(): Subprocess {
    return Subprocess.node(this.#args, { env: { ...process.env, PORT: portOf(this.#address) } })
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

  /** The first server is a plain proxy in front of the service. */
  static async proxied(megabytes: number): Promise<Deployment> {
    const root = await createDatabase(megabytes)
    const [front = '', back = ''] = await freeAddresses(2)
    const proxy = new Server(front, [PLAIN_PROXY, portOf(back)])
    const deployment = new Deployment(root, [
      proxy,
      new Server(back, [SERVICE, join(root, 'files-0')]),
    ])
    await Promise.all([deployment.firstToLog('the proxy listens'), deployment.primary()])
    return deployment
  }

  static async supervised(megabytes: number): Promise<Deployment> {
    const root = await createDatabase(megabytes)
    const secretFile = join(root, 'secret')
    await createSecretFile(secretFile)
    const peers = await freeMachinePorts(3)
    const servers = peers.map((ports, i) => {
      const [directory, dataDir] = [join(root, `files-${i}`), join(root, `node-${i}`)]
      const machine = { ports, peers, secretFile, directory, dataDir }
      const args = supervisorArguments(machine, [process.execPath, SERVICE, directory])
      return new Server(`127.0.0.1:${ports.gate}`, args)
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

  firstToLog(words: string): Promise<Server> {
    const find = (): Server | undefined => this.servers.find((server) => server.hasLogged(words))
    return until(find, `the log message '${words}'`, { timeout: TIMEOUT_MS, interval: 5 })
  }

  async untilCurrent(): Promise<void> {
    const areCurrent = (): boolean => this.servers.every((it) => it.hasLogged('is a secondary'))
    await until(areCurrent, 'all machines to catch up', { timeout: TIMEOUT_MS })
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
