// Offline sync, with the device in the caller's process. The size is the number of rows or mutations.

import { until } from '@quorumlite/harness/wait'
import { defineMutations, type SyncedDatabase } from 'quorumlite/sync'
import { memory, openSynced } from 'quorumlite/sync/node'
import { createSyncHandler } from 'quorumlite/sync/server'
import { checkCount, DRIVERS, type Feature } from './feature.ts'
import { serve } from './feed-features.ts'
import { withOrders } from './orders.ts'
import { PATIENT, type Site } from './sites.ts'

const mutations = defineMutations({
  ship: (tx, id: number) => tx.execute("UPDATE orders SET status = 'sent' WHERE id = ?", [id]),
})

type Device = SyncedDatabase<typeof mutations>

/** Starts a sync server. Returns a function that opens a device, and waits for its first download. */
async function startServer(site: Site): Promise<() => Promise<Device>> {
  const handler = createSyncHandler(site.client, {
    mutations,
    tables: ['orders'],
    authorize: () => ({ database: 'main', user: 'ada', canWrite: true }),
  })
  const url = await serve(site, handler.listener)
  site.resources.push(handler)
  return async () => {
    const device = await openSynced({ url, name: 'shop', mutations, storage: memory() })
    site.resources.push(device)
    const isSynced = (): boolean => {
      if (device.status.error) throw new Error(device.status.error.message)
      return device.status.syncedAt !== undefined
    }
    await until(isSynced, 'the first download', { timeout: PATIENT.timeoutMs })
    return device
  }
}

export const SYNC_FEATURES: readonly Feature[] = [
  {
    name: 'sync a new device',
    size: 5_000,
    interfaces: DRIVERS,
    fixture: withOrders(),
    prepare: async (site, size) => {
      const openDevice = await startServer(site)
      return async () => {
        const [row] = await (await openDevice()).query('SELECT count(*) AS count FROM orders')
        checkCount(Number(row!['count']), size)
      }
    },
  },
  {
    name: 'sync mutations',
    size: 50,
    interfaces: DRIVERS,
    fixture: withOrders(),
    prepare: async (site, size) => {
      const device = await (await startServer(site))()
      return async () => {
        const settled = []
        for (let id = 1; id <= size; id++) settled.push((await device.mutate.ship(id)).settled)
        const outcomes = await Promise.all(settled)
        checkCount(outcomes.filter(({ status }) => status === 'applied').length, size)
      }
    },
  },
]
