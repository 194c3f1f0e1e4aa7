// How many rows a second `syncToDuckDB` copies, and what many tenants cost it.

import assert from 'node:assert'
import { join } from 'node:path'
import { DuckDBInstance, version } from '@duckdb/node-api'
import { syncToDuckDB } from '@quorumlite/duckdb'
import { enableChanges } from 'quorumlite/changes'
import { ProcessCluster } from '../../cluster/process-cluster.ts'
import type { Result, SuiteOptions } from '../../suite.ts'

const ONE = 'DuckDB, one database'
const MANY = 'DuckDB, 1,000 tenants'
const TENANTS = 1_000
const ROWS_PER_SECOND = 50_000
const ROWS_PER_COMMIT = 1_000
const CREATE_TABLE =
  'CREATE TABLE invoice(id INTEGER PRIMARY KEY, customer INTEGER, total REAL, state TEXT, note TEXT)'

const insertSql = (rows: number): string =>
  `INSERT INTO invoice(customer, total, state, note) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<${rows})
   SELECT abs(random() % 10000), i / 4.0, 'open', hex(randomblob(32)) FROM n`

/** The writes are made first, so that the sync has the machine to itself. `--seconds` sets the rows. */
export async function duckDB(options: SuiteOptions): Promise<Result[]> {
  if (![ONE, MANY].some(options.selects)) return []
  options.addVersion('DuckDB', version())
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  const duckdb = await DuckDBInstance.create(join(cluster.directory, 'copy.duckdb'))
  const results: Result[] = []
  const measure = async (name: string, rows: number, databases?: string[]): Promise<void> => {
    options.progress(name)
    const startMs = performance.now()
    const status = await syncToDuckDB(client, duckdb, { schema: databases && 'many', databases })
    const ms = performance.now() - startMs
    assert.equal(status.rows, rows)
    results.push({
      name,
      ...(rows > 0 && { opsPerSecond: (rows * 1000) / ms }),
      extra: { rows, ms },
    })
  }

  if (options.selects(ONE)) {
    const commits = Math.ceil((options.seconds * ROWS_PER_SECOND) / ROWS_PER_COMMIT)
    const write = async (sql: (i: number) => string): Promise<number> => {
      for (let i = 0; i < commits; i++) await client.execute(sql(i))
      return commits * ROWS_PER_COMMIT
    }
    await client.execute(CREATE_TABLE)
    const rows = await write(() => insertSql(ROWS_PER_COMMIT))
    await enableChanges(client)
    await measure(`${ONE}: rows of a snapshot`, rows)
    await measure(`${ONE}: inserts`, await write(() => insertSql(ROWS_PER_COMMIT)))
    const update = (i: number): string =>
      `UPDATE invoice SET state = 'paid' WHERE id BETWEEN ${i * ROWS_PER_COMMIT + 1} AND ${(i + 1) * ROWS_PER_COMMIT}`
    await measure(`${ONE}: updates`, await write(update))
  }

  if (options.selects(MANY)) {
    const names = Array.from({ length: TENANTS }, (_, i) => `tenant-${i}`)
    const forEach = async (work: (name: string) => Promise<unknown>): Promise<void> => {
      for (let i = 0; i < TENANTS; i += 25) await Promise.all(names.slice(i, i + 25).map(work))
    }
    await client.createDatabase('template')
    await client.database('template').execute(`${CREATE_TABLE}; ${insertSql(100)}`)
    await enableChanges(client.database('template'))
    await forEach((name) => client.copyDatabase('template', name))
    await measure(`${MANY}: rows of a snapshot`, TENANTS * 100, names)
    await measure(`${MANY}: no commits`, 0, names)
    await forEach((name) =>
      client.database(name).execute('UPDATE invoice SET total = 0 WHERE id = 1'),
    )
    await measure(`${MANY}: one update each`, TENANTS, names)
    await forEach((name) =>
      client.database(name).execute('ALTER TABLE invoice RENAME note TO remark'),
    )
    await measure(`${MANY}: a column renamed in each`, 0, names)
  }
  duckdb.closeSync()
  return results
}
