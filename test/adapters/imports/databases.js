// Creates a database in the PostgreSQL server that run.mjs has started, and imports it.

import { mkdtempSync } from 'node:fs'
import pg from 'pg'
import { open } from 'quorumlite'
import { loadFromPostgres } from 'quorumlite/load'

/** The casts with which an application can be imported. `epoch` is how 0.8.0's guide did it. */
export const RECIPES = {
  default: {},
  epoch: { timestamptz: 'epoch-ms', timestamp: 'epoch-ms', date: 'epoch-ms', numeric: 'decimal' },
}

export const node = await open({
  dataDir: mkdtempSync('node-'),
  bootstrap: true,
  client: { timeoutMs: 120_000 },
})
const { client } = node
let count = 0

export async function importDatabase(t, script, casts) {
  const name = `db_${process.pid}_${count++}`
  const admin = new pg.Client(process.env.QL_POSTGRES_URL)
  await admin.connect()
  await admin.query(`create database ${name}`)
  await admin.query(`alter database ${name} set timezone = 'UTC'`)
  await admin.end()
  const url = new URL(name, process.env.QL_POSTGRES_URL).href
  const pool = new pg.Pool({ connectionString: url, max: 1 })
  t.after(() => pool.end())
  await pool.query(`select setseed(${(process.env.QL_SEED % 1e6) / 1e6}); ${script}`)
  await loadFromPostgres(client, name, url, { casts, allowLossyCasts: true })
  return { db: client.database(name), pool }
}
