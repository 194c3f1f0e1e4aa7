// Features whose cost depends on the number of databases, which is the size. With `--scale 10`, they
// reach the limit of a cluster.

import { clusterOf } from '@quorumlite/cluster'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { migrateAll } from 'quorumlite'
import { backup } from 'quorumlite/archive'
import { restarting } from './cluster-features.ts'
import {
  checkCount,
  concurrently,
  DRIVERS,
  type Feature,
  type Fixture,
  sharing,
} from './feature.ts'
import { saveMigrations } from './schema-features.ts'
import { countLines, PATIENT, runCli, type Site } from './sites.ts'

/** Calls `work` for each database but `main`, which counts towards the size. */
function forEachTenant(size: number, work: (name: string) => Promise<unknown>): Promise<void> {
  return concurrently(size - 1, (i) => work(`tenant-${i}`))
}

async function createTenants({ via, client, http }: Site, size: number): Promise<void> {
  await client.execute('CREATE TABLE visit (page TEXT)')
  await forEachTenant(size, async (name) =>
    via === 'http'
      ? countLines(await http('/api/databases', JSON.stringify({ name, copyOf: 'main' })))
      : client.copyDatabase('main', name),
  )
}

function writeToEach({ via, client, http }: Site, size: number): Promise<void> {
  const insert = 'INSERT INTO visit VALUES (?)'
  return forEachTenant(size, async (name) =>
    via === 'http'
      ? countLines(await http(`/d/${name}/db/execute`, JSON.stringify([[insert, name]])))
      : client.database(name).execute(insert, [name]),
  )
}

/** Databases that all differ. */
const WITH_TENANTS: Fixture = {
  fill: async (site, size) => {
    await createTenants(site as Site, size)
    await writeToEach(site as Site, size)
  },
}

function onTenants(
  name: string,
  interfaces: Feature['interfaces'],
  prepare: Feature['prepare'],
): Feature {
  return { name, size: 100, interfaces, prepare }
}

/** A report that monitoring tools and the console ask for regularly. */
function report(name: 'status' | 'activity' | 'metrics', path: string): Feature {
  const interfaces = [...DRIVERS, 'http' as const, ...(name === 'metrics' ? [] : ['cli' as const])]
  return onTenants(
    `${name} with databases`,
    interfaces,
    async ({ via, client, http, cli }) =>
      async () => {
        if (via === 'http') return countLines(await http(path))
        return via === 'cli' ? cli([name]) : clusterOf(client)[name]()
      },
  )
}

/** The archive of a site, if it has been written. */
const archives = new WeakMap<Site, string>()

export const TENANT_FEATURES: readonly Feature[] = [
  onTenants(
    'create databases',
    [...DRIVERS, 'http'],
    async (site, size) => () => createTenants(site, size),
  ),
  ...sharing(WITH_TENANTS, [
    onTenants(
      'write to each database',
      [...DRIVERS, 'http'],
      async (site, size) => () => writeToEach(site, size),
    ),
    report('status', '/api/cluster'),
    report('activity', '/api/activity'),
    report('metrics', '/api/cluster/figures'),
    onTenants(
      'list databases',
      [...DRIVERS, 'http', 'cli'],
      async ({ via, client, http, cli }) =>
        async () => {
          if (via === 'http') return countLines(await http('/api/databases'))
          return via === 'cli' ? cli(['databases']) : client.databases()
        },
    ),
    onTenants('backup of databases', ['cli'], async (site) => {
      archives.set(site, makeDirectory('archive'))
      return () => site.cli(['backup', archives.get(site)!])
    }),
    onTenants('restore of databases', ['cli'], async (site) => {
      const archive = archives.get(site) ?? makeDirectory('archive')
      if (!archives.has(site)) await backup(site.client, archive, PATIENT)
      return () => runCli(['restore', archive, '--data', makeDirectory('node')])
    }),
    onTenants('restart with databases', ['cli'], (site) => restarting(site, 'tenant-0')),
    onTenants(
      'migrate all databases',
      [...DRIVERS, 'cli'],
      async ({ via, client, cli, directory }) => {
        const files = saveMigrations(directory, ['ALTER TABLE visit ADD COLUMN user TEXT'])
        if (via === 'cli')
          return () => cli(['migrate', files, '--all', '--prefix', 'tenant-', '--baseline', 'none'])
        const databases = (name: string): boolean => name !== 'main'
        return async () =>
          checkCount(
            (await migrateAll(client, files, { databases, baseline: 'none' })).failed.length,
            0,
          )
      },
    ),
    onTenants(
      'drop databases',
      [...DRIVERS, 'http'],
      async ({ via, client, http }, size) =>
        () =>
          forEachTenant(size, async (name) =>
            via === 'http'
              ? countLines(await http(`/api/databases/${name}`, undefined, 'DELETE'))
              : client.dropDatabase(name),
          ),
    ),
  ]),
]
