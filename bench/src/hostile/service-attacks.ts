// Attacks on a service that embeds a node with a gateway: by unauthenticated clients, and by tenants.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { concurrently } from '@quorumlite/harness/hostile/attack'
import { generateToken } from '@quorumlite/transport'
import { SCHEMA_ATTACKS } from './schema-attacks.ts'
import { type ServiceAttack, toRequest } from './service-target.ts'
import { resetStreams } from './stream-resets.ts'

const PIPELINE = '/d/tenant/v3/pipeline'
const QUERY = '/d/tenant/db/query'
const CONSOLE = 'GET /console/console.js HTTP/1.1\r\nhost:x\r\n\r\n'

/** A query with so many rows of this value. */
export function rowsOf(count: number, value: string): string {
  return `with recursive n(i) as (values (1) union all select i + 1 from n limit ${count}) select ${value} from n`
}

const arrays = (token: string): Buffer =>
  toRequest('POST', QUERY, token, `[["select 1",${'[],'.repeat(5_300_000)}[]]]`)
const objects = (token: string): Buffer =>
  toRequest('POST', PIPELINE, token, `{"x":[${'{},'.repeat(5_300_000)}{}]}`)

/** Returns the requests in turn. */
function cycle(...requests: readonly Buffer[]): () => Buffer {
  let count = 0
  return () => requests[count++ % requests.length]!
}

function transactionOf(statements: readonly object[]): object {
  const steps = [{ sql: 'begin' }, ...statements, { sql: 'commit' }].map((stmt, i) => ({
    stmt,
    condition: i > 0 ? { type: 'ok', step: i - 1 } : null,
  }))
  return { type: 'batch', batch: { steps } }
}

export const SERVICE_ATTACKS: readonly ServiceAttack[] = [
  {
    name: 'streams that are reset',
    skipsOwnServer: true,
    run: ({ addresses }) => Promise.all(addresses.map(resetStreams)),
  },
  {
    name: 'pipelined requests for the console',
    run: (target) => target.keepOpen(16, (socket) => socket.write(CONSOLE.repeat(1400))),
  },
  {
    name: 'idle connections',
    skipsOwnServer: true,
    run: (target) => target.keepOpen(5000, (socket) => socket.resume()),
  },
  {
    name: 'bodies of 16 MB without a role',
    run: (target) =>
      target.flood(4, cycle(arrays(target.tokens.roleless), objects(target.tokens.roleless))),
  },
  {
    name: 'bodies of 16 MB with a revoked token',
    async run(target) {
      const flood = target.flood(
        4,
        cycle(arrays(target.tokens.write), objects(target.tokens.write)),
      )
      await pause(1000)
      await clusterOf(await target.connect()).access.revokeToken(target.tokens.write)
      await flood
    },
  },
  {
    name: 'bodies of 16 MB with a role',
    run: (target) =>
      target.flood(4, cycle(arrays(target.tokens.read), objects(target.tokens.read))),
  },
  {
    name: 'stored SQL that is used 270 times',
    run(target) {
      const store = {
        type: 'store_sql',
        sql_id: 1,
        sql: `delete from t where changes() in (${'1,'.repeat(120_000)}1)`,
      }
      const uses = Array.from({ length: 270 }, () => ({ sql_id: 1 }))
      const scripts = uses.map((use) => ({ type: 'sequence', ...use }))
      const bodies = [[transactionOf(uses)], scripts].map((requests) => ({
        requests: [store, ...requests],
      }))
      return target.flood(
        4,
        cycle(...bodies.map((body) => toRequest('POST', PIPELINE, target.tokens.read, body))),
      )
    },
  },
  {
    name: 'thousands of errors',
    run(target) {
      const store = { type: 'store_sql', sql_id: 1, sql: `select ${'x'.repeat(200_000)}` }
      const bodies = [{ sql_id: 1 }, { sql: 'commit' }, { sql: '' }].map((stmt) => {
        const steps = Array.from({ length: 90_000 }, () => ({ stmt }))
        return { requests: [store, { type: 'batch', batch: { steps } }] }
      })
      return target.flood(
        6,
        cycle(...bodies.map((body) => toRequest('POST', PIPELINE, target.tokens.read, body))),
      )
    },
  },
  {
    name: 'unread cursors',
    run(target) {
      const cursors = ['zeroblob(200000)', "x''", 'zeroblob(8000000)'].map((value) => {
        const body = { batch: { steps: [{ stmt: { sql: rowsOf(1e9, value) } }] } }
        return toRequest('POST', '/d/tenant/v3/cursor', target.tokens.read, body)
      })
      const next = cycle(...cursors)
      return target.keepOpen(300, (socket) => socket.write(next()))
    },
  },
  {
    name: 'a temporary table in a small database',
    skipsOwnServer: true,
    async run(target) {
      const database = (await target.connect(target.tokens.small)).database('small')
      const fill = async (): Promise<void> => {
        await using tx = await database.begin({ long: true, timeoutMs: 30_000 })
        await tx.execute('create temp table x (a)')
        for (let mb = 0; mb < 600; mb++) {
          await tx.execute('insert into x values (zeroblob(1000000))')
          target.note('MB in a temporary table')
        }
      }
      await target.repeat(1, fill)
    },
  },
  {
    name: 'pipelined requests from 1,000 addresses at once',
    skipsOwnServer: true,
    async run(target) {
      const requests = Buffer.from('GET /v2 HTTP/1.1\r\nhost:\r\n\r\n'.repeat(4000))
      for (;;) {
        const sockets = Array.from({ length: 1000 }, (_, i) =>
          target.open(`127.1.${i >> 7}.${1 + (i & 127)}`),
        )
        await pause(1000)
        for (const socket of sockets) socket.write(requests)
        target.note('bursts')
        await pause(2000)
        for (const socket of sockets) socket.destroy()
      }
    },
  },
  {
    name: 'bodies in chunks of one byte, and bodies that never end',
    skipsOwnServer: true,
    run(target) {
      const head = `POST ${QUERY} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${target.tokens.read}\r\n`
      const chunks = Buffer.from(
        `${head}transfer-encoding: chunked\r\n\r\n${'1\r\n \r\n'.repeat(2_000_000)}`,
      )
      const unfinished = Buffer.from(
        `${head}content-length: 1000001\r\n\r\n${' '.repeat(1_000_000)}`,
      )
      return Promise.all([
        target.keepOpen(16, (socket) => socket.resume().write(chunks)),
        target.keepOpen(200, (socket) => socket.resume().write(unfinished)),
      ])
    },
  },
  {
    name: 'invented tokens',
    run: (target) => target.flood(200, () => toRequest('GET', '/api/me', generateToken())),
  },
  {
    name: 'results that grow when they are decoded',
    run(target) {
      const queries = [
        rowsOf(2_500_000, "x''"),
        rowsOf(2_500_000, 'null'),
        'select zeroblob(10000000)',
      ]
      const requests = queries.map((sql) =>
        toRequest('POST', `${QUERY}?blob_array&pretty`, target.tokens.read, [sql]),
      )
      return target.flood(9, cycle(...requests))
    },
  },
  {
    name: 'many rows from writes and within transactions',
    run(target) {
      const rows = rowsOf(2_000_000, 'null')
      const returning = `insert into t ${rowsOf(1000, '1')} returning ${'null,'.repeat(1900)}null`
      const bodies = [
        ['begin transaction readonly', rows],
        ['begin', returning, 'rollback'],
        [returning],
      ]
      const requests = bodies.map((texts) =>
        toRequest('POST', PIPELINE, target.tokens.write, {
          requests: [
            ...texts.map((sql) => ({ type: 'execute', stmt: { sql } })),
            { type: 'close' },
          ],
        }),
      )
      return target.flood(3, cycle(...requests))
    },
  },
  {
    name: 'statements of a million tokens',
    run(target) {
      const texts = [
        `select changes ${'('.repeat(1_000_000)}`,
        'pragma defer_foreign_keys=1;'.repeat(35_000),
      ]
      const requests = texts.map((sql) =>
        toRequest('POST', '/d/tenant/db/request', target.tokens.write, [sql]),
      )
      return target.flood(4, cycle(...requests))
    },
  },
  {
    name: 'unread live queries, and streams that are never closed',
    run(target) {
      let count = 0
      const live = (): Buffer =>
        toRequest('POST', '/api/databases/tenant/live', target.tokens.read, {
          sql: `select zeroblob(5000000), ${count++}`,
        })
      const requests = [{ type: 'store_sql', sql_id: 1, sql: 'select 1'.padEnd(200_000) }]
      const stream = toRequest('POST', PIPELINE, target.tokens.read, { requests })
      return Promise.all([
        concurrently(100, async () => target.open().write(live())),
        target.flood(4, () => stream),
      ])
    },
  },
  ...SCHEMA_ATTACKS,
]
