// Follows into a file of DuckDB until it is killed: `main` alone, and all databases by tenant.

import { DuckDBInstance } from '@duckdb/node-api'
import { syncToDuckDB } from '@quorumlite/duckdb'
import { connect } from 'quorumlite'

const [file, secretFile, ...addresses] = process.argv.slice(2)
const duckdb = await DuckDBInstance.create(file)
const client = await connect({ addresses, secret: { file: secretFile } })
const onWarning = (/** @type {import('@quorumlite/duckdb').DuckDBSyncWarning} */ warning) =>
  console.log(JSON.stringify({ ...warning, error: warning.error?.code }))
const options = /** @type {const} */ ({ follow: true, intervalMs: 10, mixedTypes: true, onWarning })
process.on('disconnect', () => process.exit(1))
process.send?.('connected')
const syncs = await Promise.all([
  syncToDuckDB(client, duckdb, { ...options, schema: 'one' }),
  syncToDuckDB(client, duckdb, { ...options, schema: 'many', databases: () => true }),
])
throw await Promise.race(syncs.map((sync) => sync.failed))
