// A primary and two standbys, of which one has to sync each commit. All else has its default.
// https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION

import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { chownSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { unprivilegedUser } from '@quorumlite/harness/postgres-server'
import { freeAddresses } from 'quorumlite'
import { childrenOf } from '../../cluster/process-usage.ts'
import { PostgresClient } from '../clients/postgres-client.ts'
import type { Owner } from './owner.ts'
import { RunningProgram } from './running-program.ts'
import type { Servers } from './servers.ts'

const SETTINGS = [
  'listen_addresses=127.0.0.1',
  'unix_socket_directories=',
  'synchronous_standby_names=ANY 1 (*)',
].flatMap((setting) => ['-c', setting])

/** The data that the servers start with. */
export interface PostgresContent {
  readonly script: readonly string[]
  /** A directory for a copy of the script's result. If it exists, the script does not run. */
  readonly copy: string
}

export async function startPostgres(
  programs: string,
  owner: Owner,
  addVersion: (what: string, version: string) => void,
  content?: PostgresContent,
): Promise<Servers> {
  const directory = owner.makeDirectory('postgres')
  const user = unprivilegedUser()
  if (user) chownSync(directory, user.uid, user.gid)
  // Without a password, each user of the machine could run programs as the server's user.
  const copy = content && existsSync(content.copy) ? content.copy : undefined
  const password = copy ? readFileSync(join(copy, 'password'), 'utf8') : randomUUID()
  writeFileSync(join(directory, 'password'), password, { mode: 0o600 })
  if (user) chownSync(join(directory, 'password'), user.uid, user.gid)
  const run = (name: string, ...args: string[]): RunningProgram =>
    owner.use(
      new RunningProgram([join(programs, name), ...args], {
        ...user,
        cwd: directory,
        // Variables such as PGPORT or PGOPTIONS would change the servers.
        env: { PGPASSWORD: password, LC_ALL: 'C' },
        // The immediate shutdown. SIGKILL would leave shared memory behind.
        killSignal: 'SIGQUIT',
      }),
    )
  const ports = (await freeAddresses(3)).map((address) => address.split(':')[1]!)
  const serve = (i: number): RunningProgram =>
    run('postgres', '-D', `data-${i}`, '-p', ports[i]!, ...SETTINGS)

  const access = ['-U', 'bench', '--auth=scram-sha-256', '--pwfile=password']
  if (copy) copyWithOwners(copy, join(directory, 'data-0'))
  else await run('initdb', '-D', 'data-0', '-E', 'UTF8', '--no-sync', ...access).succeeded()
  const primary = serve(0)
  const url = `postgres://bench:${password}@127.0.0.1:${ports[0]}/postgres?sslmode=disable`
  await using client = new PostgresClient(url)
  const [version] = await primary.until(() =>
    client.query<{ server_version: string }>('SHOW server_version'),
  )
  addVersion('PostgreSQL', version!.server_version.split(' ')[0]!)

  if (content && !copy) {
    // There is no standby yet that could confirm a commit.
    await using loader = new PostgresClient(url, 1)
    for (const sql of ['SET synchronous_commit = local', ...content.script])
      await loader.execute(sql)
  }

  const servers = [primary]
  for (const i of [1, 2]) {
    const source = ['-h', '127.0.0.1', '-p', ports[0]!, '-U', 'bench', '--checkpoint=fast']
    await run('pg_basebackup', '-D', `data-${i}`, '--write-recovery-conf', ...source).succeeded()
    if (content && !copy && i === 1) keepCopy(directory, content.copy)
    const standby = serve(i)
    servers.push(standby)
    await standby.until(async () => {
      const count = await client.count("pg_stat_replication WHERE sync_state = 'quorum'")
      if (count !== i) throw new Error(`the primary has ${count} synchronous standbys`)
    })
  }
  return {
    isJavaScript: false,
    pids: () => servers.flatMap(({ pid }) => [pid, ...childrenOf(pid)]),
    target: async () => ({ kind: 'PostgreSQL', url }),
  }
}

/** Turns the first standby's base backup into the data directory of a later primary. */
function keepCopy(directory: string, copy: string): void {
  const partial = `${copy}.partial`
  rmSync(partial, { recursive: true, force: true })
  copyWithOwners(join(directory, 'data-1'), partial)
  copyWithOwners(join(directory, 'password'), join(partial, 'password'))
  for (const name of ['standby.signal', 'postgresql.auto.conf']) rmSync(join(partial, name))
  renameSync(partial, copy)
}

function copyWithOwners(from: string, to: string): void {
  execFileSync('cp', ['--archive', from, to])
}
