import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { until } from '@quorumlite/harness/wait'
import { PostgresClient } from '../peers/clients/postgres-client.ts'
import type { Owner } from '../peers/servers/owner.ts'
import { startPostgres } from '../peers/servers/postgres-servers.ts'
import { findPostgres } from '../peers/servers/programs.ts'
import type { SuiteOptions } from '../suite.ts'
import { BATCH_ROWS } from './operations.ts'
import { type DataSet, type System, TIMEOUT_MS } from './system.ts'
import { csvFile, postgresScript } from './tickets.ts'

const CREATE_CONTACTS =
  'CREATE TABLE contact (number integer, name text, email text, visits integer)'

export async function startPostgresSystem(
  owner: Owner,
  { directory, rows }: DataSet,
  addVersion: SuiteOptions['addVersion'],
): Promise<System> {
  const programs = findPostgres()
  const content = { script: postgresScript(rows), copy: join(directory, `postgres-${rows}`) }
  const target = await (await startPostgres(programs, owner, addVersion, content)).target()
  if (target.kind !== 'PostgreSQL') throw new Error('the servers are not PostgreSQL')
  const client = owner.use(new PostgresClient(target.url, 1))
  return {
    target,
    async run({ postgres: how }, onStart) {
      const csv = how === 'csv' ? csvFile(directory, rows) : ''
      onStart()
      if (how === 'csv') return await copyFrom(programs, target.url, csv)
      for (const sql of how) {
        if (!sql.includes('$1')) await client.execute(sql)
        else {
          const [last] = await client.query<{ id: number }>('SELECT max(id) AS id FROM ticket')
          for (let id = 1; id <= last!.id; id += BATCH_ROWS) await client.execute(sql, [id])
        }
      }
    },
    async settle() {
      const [end] = await client.query<{ lsn: string }>('SELECT pg_current_wal_flush_lsn() AS lsn')
      const isReplayed = async (): Promise<boolean> =>
        (await client.count(`pg_stat_replication WHERE replay_lsn >= '${end!.lsn}'`)) === 2
      await until(isReplayed, 'the standbys', { timeout: TIMEOUT_MS, interval: 100 })
      return {}
    },
  }
}

async function copyFrom(programs: string, url: string, file: string): Promise<void> {
  const { hostname, port, username, password } = new URL(url)
  const copy = `\\copy contact FROM '${file.replaceAll("'", "''")}' CSV HEADER`
  const server = ['-h', hostname, '-p', port, '-U', username, '-d', 'postgres']
  const args = [...server, '-X', '-1', '-v', 'ON_ERROR_STOP=1', '-c', CREATE_CONTACTS, '-c', copy]
  await promisify(execFile)(join(programs, 'psql'), args, { env: { PGPASSWORD: password } })
}
