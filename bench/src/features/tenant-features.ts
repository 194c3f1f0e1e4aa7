// Features whose cost depends on the number of databases, which is the size.

import { join } from 'node:path'
import { migrateAll } from 'quorumlite'
import { checkCount, concurrently, type Feature, type Work } from './feature.ts'
import { runCli, type Site } from './sites.ts'

/** Ten times as many, and the default database, stay within the limit of a cluster. */
const DATABASES = 999

async function createTenants({ client }: Site, count: number): Promise<void> {
  await client.execute('CREATE TABLE visit (page TEXT)')
  await concurrently(count, (i) => client.copyDatabase('main', `tenant-${i}`))
}

function writeToEach({ client }: Site, count: number): Promise<void> {
  return concurrently(count, (i) =>
    client.database(`tenant-${i}`).execute('INSERT INTO visit VALUES (?)', [`/page/${i}`]),
  )
}

/** A command on databases that all differ. */
function command(name: string, prepare: (site: Site) => Promise<Work>): Feature {
  return {
    name,
    size: DATABASES,
    interfaces: ['cli'],
    prepare: async (site, size) => {
      await createTenants(site, size)
      await writeToEach(site, size)
      return prepare(site)
    },
  }
}

export const TENANT_FEATURES: readonly Feature[] = [
  {
    name: 'create databases',
    size: DATABASES,
    interfaces: ['embedded', 'connect'],
    prepare: async (site, size) => () => createTenants(site, size),
  },
  {
    name: 'write to each database',
    size: DATABASES,
    interfaces: ['embedded', 'connect'],
    prepare: async (site, size) => {
      await createTenants(site, size)
      return () => writeToEach(site, size)
    },
  },
  {
    name: 'migrate all databases',
    size: 100,
    interfaces: ['embedded', 'connect'],
    prepare: async (site, size) => {
      await createTenants(site, size)
      const list = ['at', 'user', 'agent'].map((column, i) => ({
        name: `${i + 1}-${column}`,
        sql: `ALTER TABLE visit ADD COLUMN ${column} TEXT`,
      }))
      const databases = (name: string): boolean => name !== 'main'
      return async () =>
        checkCount((await migrateAll(site.client, list, { databases })).failed.length, 0)
    },
  },
  command('status with databases', async (site) => () => site.cli(['status'])),
  command('backup of databases', async (site) => () => site.cli(['backup', site.directory])),
  command('restore of databases', async ({ cli, directory }) => {
    const archive = join(directory, 'archive')
    await cli(['backup', archive])
    return () => runCli(['restore', archive, '--data', join(directory, 'node')])
  }),
  command('restart with databases', async ({ client, cluster }) => {
    await cluster!.nodes[0]!.stop()
    return async () => {
      await cluster!.startNode(0)
      await client.database('tenant-0').query('SELECT * FROM visit')
    }
  }),
]
