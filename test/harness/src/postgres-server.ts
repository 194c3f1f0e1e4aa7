// A PostgreSQL server to import from. It is taken from PG_BIN, Debian's package, or PATH.

import { execFileSync, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { chownSync, existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freeAddresses } from 'quorumlite'
import { Subprocess } from './subprocess.ts'
import { makeDirectory, removeDirectory } from './temporary-directory.ts'

const DEBIAN = '/usr/lib/postgresql'

export function postgresProgram(name: string): string {
  if (process.env['PG_BIN']) return join(process.env['PG_BIN'], name)
  const versions = existsSync(DEBIAN)
    ? readdirSync(DEBIAN).toSorted((a, b) => Number(b) - Number(a))
    : []
  return versions.map((it) => join(DEBIAN, it, 'bin', name)).find((it) => existsSync(it)) ?? name
}

export function hasPostgres(): boolean {
  return spawnSync(postgresProgram('initdb'), ['--version']).status === 0
}

/** PostgreSQL refuses to run as root. */
export function unprivilegedUser(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined
  const id = (option: string): number => Number(execFileSync('id', [option, 'nobody']))
  return { uid: id('-u'), gid: id('-g') }
}

/** A server on loopback, whose superuser is `admin`. */
export class PostgresServer implements AsyncDisposable {
  readonly address: string
  /** Without a password, each user of the machine could run programs as the server's user. */
  readonly password: string = randomUUID()
  readonly #directory = makeDirectory('postgres')
  readonly #process: Subprocess

  /** @param settings such as `fsync=off` */
  static async start(...settings: string[]): Promise<PostgresServer> {
    const server = new PostgresServer((await freeAddresses(1))[0]!, settings)
    await server.#process.waitForOutput(/ready to accept connections/)
    return server
  }

  private constructor(address: string, settings: readonly string[]) {
    this.address = address
    const user = unprivilegedUser()
    const passwordFile = join(this.#directory, 'password')
    writeFileSync(passwordFile, this.password, { mode: 0o600 })
    if (user)
      for (const path of [this.#directory, passwordFile]) chownSync(path, user.uid, user.gid)
    const options = { ...user, cwd: this.#directory, env: { PATH: process.env['PATH'] } }
    const access = ['-U', 'admin', '--auth=scram-sha-256', '--pwfile=password']
    execFileSync(
      postgresProgram('initdb'),
      ['-D', 'data', '-E', 'UTF8', '--locale=C.UTF-8', '--no-sync', ...access],
      options,
    )
    const all = [
      'listen_addresses=127.0.0.1',
      `port=${address.split(':')[1]}`,
      'unix_socket_directories=',
      // Nothing reads the log while `psql` runs, so logged errors could fill the pipe and stop the server.
      'log_min_messages=log',
      ...settings,
    ]
    const command = [postgresProgram('postgres'), '-D', 'data', ...all.flatMap((it) => ['-c', it])]
    // SIGQUIT is the immediate shutdown. SIGKILL would leave shared memory behind.
    this.#process = new Subprocess(command, { ...options, killSignal: 'SIGQUIT' })
  }

  url(database: string, address: string = this.address): string {
    return `postgres://admin:${this.password}@${address}/${database}`
  }

  /** Runs a script, and returns its output. @throws Error at the first failed statement */
  psql(database: string, script: string): string {
    const args = ['-XqAt', '-v', 'ON_ERROR_STOP=1', this.url(database)]
    const env = { PATH: process.env['PATH'], PGCLIENTENCODING: 'UTF8' }
    return execFileSync(postgresProgram('psql'), args, {
      input: script,
      encoding: 'utf8',
      env,
      stdio: 'pipe',
      maxBuffer: Infinity,
    }).trim()
  }

  /** Creates a database, runs a script in it, and returns its URL. */
  create(database: string, script: string, options = ''): string {
    this.psql(
      'postgres',
      `CREATE DATABASE ${database} ${options};\n\\connect ${database}\n${script}`,
    )
    return this.url(database)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill()
    removeDirectory(this.#directory)
  }
}
