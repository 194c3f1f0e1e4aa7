// A copy in DuckDB, which the project has installed itself.

import assert from 'node:assert/strict'
import { DuckDBInstance } from '@duckdb/node-api'
import { syncToDuckDB } from 'quorumlite/duckdb'
import { open } from 'quorumlite'
import { enableChanges } from 'quorumlite/changes'

const ql = await open({ dataDir: 'duckdb-data', bootstrap: true })
const duckdb = await (await DuckDBInstance.create(':memory:')).connect()
try {
  await enableChanges(ql.db)
  await ql.db.execute("create table city (name text); insert into city values ('Oslo')")
  await syncToDuckDB(ql.db, duckdb)
} finally {
  await ql.close()
}
assert.deepEqual((await duckdb.runAndReadAll('select name from city')).getRows(), [['Oslo']])
console.log('works')
