// Features that are many short calls. The size is the number of calls. The `peers` suite measures
// their throughput on three nodes.

import { clusterOf } from '@quorumlite/cluster'
import { connect, openReadReplica, runExclusively } from 'quorumlite'
import { MIB } from '../cluster/large-database.ts'
import {
  concurrently,
  DRIVERS,
  type Feature,
  sharing,
  SQL_INTERFACES,
  sqlFeature,
} from './feature.ts'
import { withOrders } from './orders.ts'
import { countLines, type Site } from './sites.ts'

const CALLS = 60
const READ = 'SELECT * FROM orders WHERE id = ?'
const update = (id: number): string => `UPDATE orders SET total = total + 1 WHERE id = ${id}`

async function inSequence(count: number, call: (id: number) => unknown): Promise<void> {
  for (let id = 1; id <= count; id++) await call(id)
}

function calls(
  name: string,
  interfaces: Feature['interfaces'],
  call: (site: Site, id: number) => unknown,
): Feature {
  const prepare: Feature['prepare'] = async (site, size) => () =>
    inSequence(size, (id) => call(site, id))
  return { name, size: CALLS, interfaces, prepare }
}

function transact(
  { client }: Pick<Site, 'client'>,
  id: number,
  concurrent: boolean,
): Promise<void> {
  return client.transaction(
    async (tx) => {
      await tx.query(READ, [id])
      await tx.execute(update(id))
    },
    { concurrent },
  )
}

/** Each statement is a request of libSQL's protocol. */
async function transactOverHttp({ http }: Site, id: number): Promise<void> {
  let baton: unknown = null
  for (const sql of ['BEGIN', READ.replace('?', `${id}`), update(id), 'COMMIT']) {
    const requests = [
      { type: 'execute', stmt: { sql } },
      ...(sql === 'COMMIT' ? [{ type: 'close' }] : []),
    ]
    const text = await (await http('/v2/pipeline', JSON.stringify({ baton, requests }))).text()
    if (text.includes('"type":"error"')) throw new Error(text)
    baton = (JSON.parse(text) as { baton: unknown }).baton
  }
}

async function transactOverSocket({ sql }: Site, id: number): Promise<void> {
  for (const text of ['BEGIN', READ.replace('?', `${id}`), update(id), 'COMMIT'])
    await sql.query(text)
}

const lock = ({ client }: Site): Promise<unknown> => runExclusively(client, 'job', () => undefined)

function locking(name: string, run: (site: Site, size: number) => Promise<unknown>): Feature {
  const prepare: Feature['prepare'] = async (site, size) => {
    await lock(site)
    return () => run(site, size)
  }
  return { name, size: 6, interfaces: DRIVERS, prepare }
}

export const CALL_FEATURES: readonly Feature[] = sharing(withOrders(), [
  sqlFeature(
    'point reads',
    CALLS,
    async ({ sql }, size) =>
      () =>
        inSequence(size, (id) => sql.query(READ, [id])),
  ),
  sqlFeature(
    'single writes',
    CALLS,
    async ({ sql }, size) =>
      () =>
        inSequence(size, (id) => sql.execute(update(id))),
  ),
  calls('local reads', ['embedded'], ({ local }, id) => local!.get(READ, [id])),
  calls('transactions', SQL_INTERFACES, (site, id) => {
    if (site.via === 'websocket') return transactOverSocket(site, id)
    return site.via === 'http' ? transactOverHttp(site, id) : transact(site, id, false)
  }),
  {
    name: 'transactions on a page cache',
    size: CALLS,
    interfaces: ['connect'],
    prepare: async ({ cluster, resources }, size) => {
      const { addresses, secretFile: file } = cluster!
      const client = await connect({ addresses, secret: { file }, pageCacheBytes: 64 * MIB })
      resources.push(client)
      return () => inSequence(size, (id) => transact({ client }, id, false))
    },
  },
  calls('batches', DRIVERS, ({ client }, id) => client.batch([update(id), update(1)])),
  {
    name: 'writes and reads with a read replica',
    size: CALLS,
    interfaces: ['connect'],
    prepare:
      async ({ client }, size) =>
      async () => {
        await using replica = await openReadReplica(client, 'main')
        const read = replica.prepare(READ)
        await inSequence(size, async (id) => {
          await replica.waitFor((await client.execute(update(id))).position)
          read.get([id])
        })
      },
  },
  {
    name: 'concurrent transactions',
    size: CALLS,
    interfaces: DRIVERS,
    prepare: async (site, size) => () => concurrently(size, (i) => transact(site, i + 1, true)),
  },
  {
    name: 'inserts in one concurrent transaction',
    size: 1_000,
    interfaces: DRIVERS,
    prepare: async ({ client }, size) => {
      await client.execute('CREATE TABLE IF NOT EXISTS event (id INTEGER PRIMARY KEY, number)')
      const insert = 'INSERT INTO event (number) VALUES (?)'
      return () =>
        client.transaction((tx) => inSequence(size, (number) => tx.execute(insert, [number])), {
          concurrent: true,
        })
    },
  },
  {
    name: 'reads with an attached database',
    size: CALLS,
    interfaces: [...DRIVERS, 'http'],
    prepare: async ({ via, client, http }, size) => {
      await client.copyDatabase('main', 'other')
      const join = 'SELECT * FROM orders JOIN o.orders USING (id) WHERE id = ?'
      const read = async (id: number): Promise<unknown> =>
        via === 'http'
          ? countLines(await http('/db/query?attach=o:other', JSON.stringify([[join, id]])))
          : client.query(join, [id], { attach: { o: 'other' } })
      return () => inSequence(size, read)
    },
  },
  calls('principals with tokens', [...DRIVERS, 'http'], async ({ via, client, http }, id) => {
    if (via === 'http') {
      await countLines(
        await http(`/api/principals/user-${id}/grants/main`, '{"role":"read"}', 'PUT'),
      )
      await countLines(await http('/api/tokens', JSON.stringify({ principal: `user-${id}` })))
      return
    }
    const { access } = clusterOf(client)
    await access.grant(`user-${id}`, 'read', 'main')
    await access.createToken(`user-${id}`)
  }),
  locking('lock in sequence', (site, size) => inSequence(size, () => lock(site))),
  locking('lock with waiters', (site, size) =>
    Promise.all(Array.from({ length: size }, () => lock(site))),
  ),
])
