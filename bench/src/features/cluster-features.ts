// Features that start processes: a restart, a new member, and a fleet of two clusters of three.

import { ProcessFleet } from '@quorumlite/harness/process-fleet'
import { until } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { concurrently, type Feature, type Work } from './feature.ts'
import { CREATE_ORDERS, INSERT_ORDER, orderRows, ROWS, withOrders } from './orders.ts'
import { PATIENT, type Site } from './sites.ts'

/** A row of the large table takes a quarter of a page. */
const ADD_8_MIB = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8192)
  INSERT INTO large (key, body) SELECT random(), randomblob(990) FROM n`

/** Stops the node, and returns the work of starting it and reading from `database`. */
export async function restarting({ cluster }: Site, database: string): Promise<Work> {
  await cluster!.nodes[0]!.stop()
  return async () => {
    await cluster!.startNode(0)
    await (await cluster!.connect({ database })).query('SELECT * FROM sqlite_schema')
  }
}

async function openFleet({ resources }: Site): ReturnType<ProcessFleet['connect']> {
  const processes = await ProcessFleet.create()
  resources.push(processes)
  await processes.grow(2)
  return processes.connect()
}

export const CLUSTER_FEATURES: readonly Feature[] = [
  {
    name: 'restart without data',
    size: 1,
    interfaces: ['cli'],
    prepare: (site) => restarting(site, 'main'),
  },
  {
    name: 'restart after loading MiB',
    size: 8,
    interfaces: ['cli'],
    // This is about the default in a container with 512 MiB.
    fixture: { memoryMib: 200 },
    prepare: async (site, size) => {
      await site.setup.execute('CREATE TABLE large (id INTEGER PRIMARY KEY, key, body)')
      for (let mib = 0; mib < size; mib += 8) await site.setup.execute(ADD_8_MIB)
      await site.setup.execute('CREATE INDEX by_key ON large (key)')
      return restarting(site, 'main')
    },
  },
  {
    name: 'add a node',
    size: ROWS,
    interfaces: ['cli'],
    fixture: withOrders(),
    prepare: async ({ cluster, client }) => {
      const { index } = client.position!
      cluster!.peers = [...cluster!.peers, ...(await freeAddresses(2))]
      await cluster!.nodes[0]!.stop()
      await cluster!.startNode(0)
      return async () => {
        const { nodeId } = (await cluster!.startNode(1)).ready
        const hasData = async (): Promise<boolean> =>
          (await client.status(nodeId)).appliedIndex >= index
        await until(hasData, 'the new node to catch up', { timeout: PATIENT.timeoutMs })
      }
    },
  },
  {
    name: 'create databases in a fleet',
    size: 20,
    interfaces: ['connect'],
    prepare: async (site, size) => {
      const fleet = await openFleet(site)
      return () =>
        concurrently(size, async (i) => {
          await fleet.createDatabase(`tenant-${i}`)
          await fleet.database(`tenant-${i}`).execute(CREATE_ORDERS)
        })
    },
  },
  {
    name: 'move a database in a fleet',
    size: ROWS,
    interfaces: ['connect'],
    prepare: async (site, size) => {
      const fleet = await openFleet(site)
      await fleet.createDatabase('shop', { cluster: 'c1' })
      const shop = fleet.database('shop')
      await shop.execute(CREATE_ORDERS)
      await shop.executeMany(INSERT_ORDER, orderRows(size), { ...PATIENT, commit: 'chunk' })
      return () => fleet.move('shop', 'c2', PATIENT)
    },
  },
]
