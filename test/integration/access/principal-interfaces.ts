// The interfaces through which a principal can run a statement, for noninterference.test.ts.

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Database } from '@quorumlite/client'
import { liveQuery } from '@quorumlite/feed'
import { connect } from 'quorumlite'
import { onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { quorumlite } from '../../support/command-line.ts'
import { type GatewayFixture, send } from '../http/gateway-fixture.ts'

export type Way = (database: string, sql: string) => Promise<unknown>

/** Connects as a principal until the end of the test. */
export async function interfacesOf({ ql, url, directory }: GatewayFixture, principal: string) {
  const { token } = await ql.cluster.access.createToken(principal)
  const tokenFile = join(directory, 'token')
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const { addresses } = ql.node
  const client = await connect({ addresses, token, timeoutMs: 120_000 })
  onTestFinished(() => client.close())

  const execute = async (db: Pick<Database, 'execute'>, sql: string) => {
    const { rows, changes, lastInsertRowid } = await db.execute(sql, [], { integers: 'bigint' })
    return [rows, changes, lastInsertRowid]
  }
  const transact = (name: string, sql: string, options: object) =>
    client.database(name).transaction((tx) => execute(tx, sql), options)
  const http = async (name: string, path: string, body?: unknown) =>
    withoutMeasurements(await (await send(`${url}/d/${name}${path}`, token, body)).text())
  const anyWays: Record<string, Way> = {
    execute: (name, sql) => execute(client.database(name), sql),
    transaction: (name, sql) => transact(name, sql, { concurrent: false }),
    long: (name, sql) => transact(name, sql, { long: true }),
    // Reserved keys leave gaps that depend on timing, and would differ between the two databases.
    concurrent: (name, sql) =>
      transact(name, sql.replace('into notes (team', 'into keyless (team'), { concurrent: true }),
    libsql: (name, sql) =>
      http(name, '/v3/pipeline', {
        requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }],
      }),
    rqlite: (name, sql) => http(name, '/db/request', [sql]),
    websocket: (name, sql) => overWebSocket(`${url.replace('http', 'ws')}/d/${name}`, token, sql),
    // OR FAIL keeps what the statement has done, if the transaction commits.
    commitAfterError: (name, sql) =>
      client
        .database(name)
        .transaction((tx) => execute(tx, sql).catch(describeError), { concurrent: false }),
  }
  const readWays: Record<string, Way> = {
    ...anyWays,
    query: (name, sql) => client.database(name).query(sql),
    stream: (name, sql) => collect(client.database(name).stream(sql)),
    describe: (name, sql) => client.database(name).describe(sql),
    attach: (name, sql) => client.query(sql, [], { attach: { other: name } }),
    snapshot: (name, sql) =>
      client.database(name).transaction((tx) => tx.query(sql), { readOnly: true }),
    live: (name, sql) => collect(liveQuery(client.database(name), sql), 1),
    plan: (name, sql) => client.database(name).query(`explain query plan ${sql}`),
  }
  const rareWays: Record<string, Way> = {
    cli: (name, sql) =>
      quorumlite('sql', '--connect', addresses[0]!, '--token', tokenFile, '--db', name, sql),
    dump: (name) => http(name, '/dump'),
  }
  return { client, anyWays, readWays, rareWays }
}

/** The result or the error, as a string. */
export function outcomeOf(way: Way, database: string, sql: string): Promise<string> {
  return way(database, sql).then(
    (result) => JSON.stringify(result, (_, it: unknown) => (typeof it === 'bigint' ? `${it}` : it)),
    describeError,
  )
}

function describeError({ code, message }: Error & { code: string }): string {
  return `${code}: ${message}`
}

/** Removes log positions and durations. */
function withoutMeasurements(json: string): string {
  return json.replaceAll(/"(replication_index|query_duration_ms|raft_index)":"?[\d.]+/g, '')
}

async function overWebSocket(url: string, jwt: string, sql: string): Promise<string> {
  const socket = new WebSocket(url, ['hrana3'])
  await once(socket, 'open')
  const exchange = async (message: object) => {
    socket.send(JSON.stringify(message))
    return String((await once(socket, 'message'))[0])
  }
  const request = (body: object) =>
    exchange({ type: 'request', request_id: 1, request: { ...body, stream_id: 1 } })
  try {
    await exchange({ type: 'hello', jwt })
    await request({ type: 'open_stream' })
    return withoutMeasurements(await request({ type: 'execute', stmt: { sql } }))
  } finally {
    socket.close()
  }
}

async function collect(rows: AsyncIterable<unknown>, countMax = Infinity) {
  const all: unknown[] = []
  for await (const row of rows) if (all.push(row) === countMax) break
  return all
}
