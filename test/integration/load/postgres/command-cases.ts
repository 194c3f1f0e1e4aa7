import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { loadFromPostgres, planFromPostgres } from 'quorumlite/load'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../../support/directories.ts'
import type { Servers } from './servers.ts'

const MANY_ROWS = `create table a (id serial primary key, body text);
  insert into a (body) select repeat('x', 500) from generate_series(1, 4000);
  create table b (id int primary key references a)`

export function commandCases(servers: Servers): void {
  function start(args: string[], env: Record<string, string> = {}): Subprocess {
    const { addresses, secretFile } = servers.cluster
    const connection = { QUORUMLITE_PEERS: addresses.join(), QUORUMLITE_SECRET_FILE: secretFile }
    return Subprocess.node([MAIN, 'load', ...args], { env: { ...connection, ...env } })
  }

  async function run(args: string[], env?: Record<string, string>): Promise<Subprocess> {
    const command = start(args, env)
    await command.closed
    return command
  }

  test('prints a script in a dry run, imports, and does not overwrite without --replace', async () => {
    const { name, url } = servers.create(
      "create table t (id serial primary key, at timestamptz); insert into t (at) values ('1970-01-01 00:00:01+00')",
    )
    const dryRun = await run([url, '--dry-run', '--cast', 'timestamptz=epoch-ms'])
    expect(dryRun.stdout).toContain('-- Behaves differently')
    await servers.client.createDatabase('planned')
    await servers.client.database('planned').execute(dryRun.stdout)

    const passwords = join(directoryForTest('pgpass'), 'pgpass')
    writeFileSync(passwords, `*:*:*:admin:${servers.postgres.password}\n`, { mode: 0o600 })
    const [PGHOST, PGPORT] = servers.postgres.address.split(':') as [string, string]
    const env = { PGHOST, PGPORT, PGUSER: 'admin', PGPASSFILE: passwords }
    const loaded = await run(
      [`postgresql:///${name}`, '--db', name, '--cast', 't.at=epoch-ms'],
      env,
    )
    expect(loaded.stderr).toBe('')
    expect(loaded.stdout).toContain(`${name}: 1 table, 1 row,`)
    expect(await servers.client.database(name).query('select * from t')).toEqual([
      { id: 1, at: 1000 },
    ])
    await expect(loadFromPostgres(servers.client, name, url)).rejects.toMatchObject({
      code: 'DATABASE_EXISTS',
    })
  })

  test('errors name the cause, and never the password', async () => {
    const { address, password } = servers.postgres
    const cases = [
      [`postgres://admin:hunter2@${address}/postgres`, 'password authentication failed'],
      [`postgres://admin:12/hunter2@${address}/postgres`, 'invalid PostgreSQL URL'],
      [`postgres://admin:hunter2#@${address}/postgres`, 'password authentication failed'],
      [`postgres://admin:a@hunter2@${address}/postgres`, 'invalid PostgreSQL URL'],
      [`postgres://admin:12/a?hunter2=b@${address}/postgres`, 'unknown parameter'],
      [`postgres://admin:hunter2@${address}x/postgres`, 'invalid PostgreSQL URL'],
      [`postgres://admin:hunter2@${address}/postgres?sslmode=require`, 'does not support SSL'],
      [`postgres://${address}/postgres?user=admin&password=${password}`, 'no tables'],
    ] as const
    for (const [url, cause] of cases) {
      const error = await loadFromPostgres(servers.client, 'unused', url).catch((it) => it)
      expect(error.message).toContain(cause)
      expect(`${error.stack} ${error.cause?.stack} ${JSON.stringify(error)}`).not.toMatch(
        new RegExp(`hunter2|${password}`),
      )
    }
    const { output, status } = await run([
      `postgresql+psycopg://admin:hunter2@${address}/x`,
      '--db',
      'unused',
    ])
    expect([status === 0, output]).toEqual([
      false,
      expect.stringContaining('invalid PostgreSQL URL'),
    ])
    expect(output).not.toContain('hunter2')
  })

  test('fails instead of leaving out the rows that a policy hides', async () => {
    const { name } = servers.create(`create role reader login password 'reader';
      create table t (a int); insert into t values (1), (2); grant select on t to reader;
      alter table t enable row level security; create policy some_rows on t using (a = 1)`)
    const url = `postgres://reader:reader@${servers.postgres.address}/${name}`
    for (const call of [
      () => loadFromPostgres(servers.client, name, url),
      () => planFromPostgres(url),
    ]) {
      await expect(call()).rejects.toMatchObject({
        message: expect.stringContaining('row-level security'),
        hint: expect.stringContaining('BYPASSRLS'),
      })
    }
  })

  test('reads one snapshot while the source is written to', async () => {
    const { name, url } = servers.create(MANY_ROWS)
    let isWritten = false
    const { tables } = await loadFromPostgres(servers.client, name, url, {
      onProgress() {
        if (!isWritten)
          servers.postgres.psql(
            name,
            "insert into a values (0, 'new'); insert into b values (0); delete from a where id = 4000",
          )
        isWritten = true
      },
    })
    expect(tables.map((it) => it.rows)).toEqual([4000, 0])
  })

  test('leaves the target unchanged if the source fails, or the command is stopped, halfway', async () => {
    const { name } = servers.create(MANY_ROWS)
    await servers.client.createDatabase(name)
    const db = servers.client.database(name)
    await db.execute('create table previous (a)')
    // The proxy stops forwarding in the middle of the rows.
    const proxy = createServer((client) => {
      const server = connect(Number(servers.postgres.address.split(':')[1]), '127.0.0.1')
      let bytes = 0
      client
        .on('error', () => {})
        .on('close', () => server.destroy())
        .pipe(server)
      server
        .on('error', () => {})
        .on('data', (chunk) => {
          client.write(chunk)
          if ((bytes += chunk.length) < 1_000_000) return
          server.pause()
          proxy.emit('halfway', client)
        })
    }).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    const url = servers.postgres.url(name, `127.0.0.1:${(proxy.address() as AddressInfo).port}`)
    const faults: [(command: Subprocess, socket: Socket) => unknown, string][] = [
      [(_, socket) => socket.end(), 'POSTGRES_FAILED'],
      [(command) => command.signal('SIGINT'), 'abort'],
      [(command) => command.kill(), ''],
    ]
    for (const [inject, message] of faults) {
      await using command = start([url, '--db', name, '--replace'])
      const [socket] = await once(proxy, 'halfway')
      await inject(command, socket)
      expect(await command.closed).not.toBe(0)
      expect(command.stderr).toContain(message)
      expect(await db.query('select name from sqlite_schema')).toEqual([{ name: 'previous' }])
    }
    proxy.close()
  })
}
