// Migrations, the change feed, file replicas, live queries, the outbox and locks.

import { dirname, join } from 'node:path'
import { until } from '@quorumlite/harness/wait'
import { migrate, runExclusively } from 'quorumlite'
import {
  changes,
  deliverMessages,
  enableChanges,
  liveQuery,
  message,
  OUTBOX_SCHEMA,
} from 'quorumlite/changes'
import { replicateToFile } from 'quorumlite/replica'
import { installNative } from '../peers/native-sqlite.ts'
import { checkCount, type Feature, sqlFeature } from './feature.ts'
import { CREATE_ORDERS, fillOrders, INSERT_ORDER, orderRows } from './orders.ts'
import { countLines, PATIENT } from './sites.ts'

const DRIVERS = ['embedded', 'connect'] as const

function tableScripts(count: number): string[] {
  return Array.from(
    { length: count },
    (_, i) => `CREATE TABLE part${i} (id INTEGER PRIMARY KEY, label TEXT, weight REAL);
      CREATE INDEX part${i}_label ON part${i} (label);`,
  )
}

const CREATE_TABLES = sqlFeature('script of tables', 100, async ({ sql }, size) => {
  return () => sql.execute(`BEGIN; ${tableScripts(size).join('\n')} COMMIT`)
})

function locking(name: string, isContended: boolean): Feature {
  return {
    name,
    size: 6,
    interfaces: DRIVERS,
    prepare: async ({ client }, size) => {
      const hold = (): Promise<unknown> => runExclusively(client, 'job', () => undefined)
      await hold()
      return async () => {
        if (isContended) await Promise.all(Array.from({ length: size }, hold))
        else for (let i = 0; i < size; i++) await hold()
      }
    },
  }
}

export const EXTENSION_FEATURES: readonly Feature[] = [
  {
    name: 'migrations',
    size: 100,
    interfaces: DRIVERS,
    prepare: async ({ client }, size) => {
      const list = tableScripts(size).map((sql, i) => ({ name: `${i + 1}-part`, sql }))
      return async () => checkCount((await migrate(client, list)).version, size)
    },
    reference: {
      program: 'better-sqlite3',
      prepare:
        async ({ sql }, size) =>
        async () => {
          for (const script of tableScripts(size)) await sql.execute(`BEGIN; ${script} COMMIT`)
        },
    },
  },
  CREATE_TABLES,
  {
    ...CREATE_TABLES,
    name: 'script of tables with the feed',
    prepare: async (site, size) => {
      await enableChanges(site.client)
      return CREATE_TABLES.prepare(site, size)
    },
  },
  {
    name: 'inserts with the feed',
    size: 30_000,
    interfaces: [...DRIVERS, 'http'],
    prepare: async ({ client, setup, sql }, size) => {
      await setup.execute(CREATE_ORDERS)
      await enableChanges(client)
      return () => sql.insert(INSERT_ORDER, orderRows(size))
    },
  },
  {
    name: 'snapshot from the feed',
    size: 30_000,
    interfaces: [...DRIVERS, 'http', 'cli'],
    prepare: async ({ via, client, setup, cli, http }, size) => {
      await fillOrders(setup, size)
      await enableChanges(client)
      if (via === 'cli') return () => cli(['changes', '--after', 'snapshot'])
      const path = '/api/databases/main/changes?after=snapshot&follow=false'
      if (via === 'http') return async () => countLines(await http(path))
      return async () => {
        let count = 0
        for await (const batch of changes(client, { after: 'snapshot', follow: false }))
          count += batch.changes.filter((change) => 'key' in change).length
        checkCount(count, size)
      }
    },
  },
  {
    name: 'file replica',
    size: 30_000,
    interfaces: [...DRIVERS, 'cli'],
    prepare: async ({ via, client, setup, cli, directory }, size) => {
      await fillOrders(setup, size)
      await enableChanges(client)
      const file = join(directory, 'replica.db')
      const betterSqlite3 = await installNative(console.error)
      // On Node 20, the command looks for better-sqlite3 there.
      process.env['NODE_PATH'] = dirname(betterSqlite3)
      if (via === 'cli') return () => cli(['replica', file, '--once'])
      return async () => {
        await using replica = await replicateToFile(client, file, { betterSqlite3 })
        checkCount(replica.status.rows, size)
      }
    },
    reference: {
      program: 'better-sqlite3',
      prepare: async ({ setup, sql }, size) => {
        await fillOrders(setup, size)
        return () =>
          sql.execute(
            `${CREATE_ORDERS.replace('orders', 'copy')}; INSERT INTO copy SELECT * FROM orders`,
          )
      },
    },
  },
  {
    name: 'live queries',
    size: 100,
    interfaces: DRIVERS,
    prepare: async ({ client, setup }, size) => {
      await fillOrders(setup, size)
      return async () => {
        let started = 0
        const watch = async (_: unknown, i: number): Promise<void> => {
          const query = 'SELECT status FROM orders WHERE id = ?'
          for await (const [order] of liveQuery(client, query, [i + 1])) {
            if (order!['status'] === 'lost') return
            if (++started === size) await client.execute("UPDATE orders SET status = 'lost'")
          }
        }
        await Promise.all(Array.from({ length: size }, watch))
      }
    },
  },
  {
    name: 'outbox backlog',
    size: 3_000,
    interfaces: DRIVERS,
    prepare: async ({ client }, size) => {
      await client.createDatabase('sender')
      const sender = client.database('sender')
      await sender.execute(OUTBOX_SCHEMA)
      await client.execute(`${OUTBOX_SCHEMA} CREATE TABLE received (body)`)
      const messages = Array.from({ length: size }, (_, i) => message(sender, 'note', i))
      const rows = messages.map(({ params }) => params!)
      await sender.executeMany(messages[0]!.sql, rows, PATIENT)
      const statements = ['INSERT INTO received VALUES (1)']
      const hasAll = async (): Promise<boolean> =>
        (await client.query('SELECT 1 FROM received WHERE rowid = ?', [size])).length > 0
      return async () => {
        await using _delivery = await deliverMessages(client, {
          note: () => ({ database: 'main', statements }),
        })
        await until(hasAll, 'the last message', { timeout: PATIENT.timeoutMs })
      }
    },
  },
  locking('lock in sequence', false),
  locking('lock with waiters', true),
]
