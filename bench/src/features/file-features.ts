// Features that move data into and out of a database. The size is the number of rows.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { openReadReplica } from 'quorumlite'
import type { Feature, Work } from './feature.ts'
import { dumpOfOrders, fillOrders } from './orders.ts'
import { countItems, countLines, type NativeSite, runCli, type Site } from './sites.ts'

const ROWS = 30_000
const ALL_ORDERS = 'SELECT * FROM orders;\n'

/** Writes a file for a trial, and returns its path. */
function save({ directory }: Site | NativeSite, content: string | Uint8Array): string {
  const file = join(directory, 'input')
  writeFileSync(file, content)
  return file
}

/** Fills the table of orders before `prepare`. */
function filled<S extends Site | NativeSite>(
  prepare: (site: S) => Work | Promise<Work>,
): (site: S, size: number) => Promise<Work> {
  return async (site, size) => {
    await fillOrders(site.setup, size)
    return prepare(site)
  }
}

function inShell(command: (site: NativeSite) => string): NonNullable<Feature['reference']> {
  const prepare = filled((site: NativeSite) => () => site.shell([command(site)]))
  return { program: 'sqlite3', prepare }
}

const COPY_IN_SHELL = inShell(({ directory }) => `.backup ${join(directory, 'copy.db')}`)

const DUMP_INTO_SHELL: NonNullable<Feature['reference']> = {
  program: 'sqlite3',
  prepare: async (site, size) => {
    const dump = save(site, dumpOfOrders(size))
    return () => site.shell([], dump)
  },
}

function printing(mode: string): Feature {
  return {
    name: `print as ${mode}`,
    size: ROWS,
    interfaces: ['cli'],
    prepare: filled((site) => () => site.cli(['sql', '--mode', mode], save(site, ALL_ORDERS))),
    reference: {
      program: 'sqlite3',
      prepare: filled((site) => () => site.shell([`-${mode}`], save(site, ALL_ORDERS))),
    },
  }
}

export const FILE_FEATURES: readonly Feature[] = [
  {
    name: 'pipe a dump into the shell',
    size: ROWS,
    interfaces: ['cli'],
    prepare: async (site, size) => {
      const dump = save(site, dumpOfOrders(size))
      return () => site.cli(['sql'], dump)
    },
    reference: DUMP_INTO_SHELL,
  },
  {
    name: 'load a dump',
    size: ROWS,
    interfaces: ['cli'],
    prepare: async (site, size) => {
      const dump = save(site, dumpOfOrders(size))
      return () => site.cli(['load', '--db', 'loaded', dump])
    },
    reference: DUMP_INTO_SHELL,
  },
  {
    name: 'load a file',
    size: ROWS,
    interfaces: ['cli', 'http'],
    prepare: filled(async (site) => {
      const content = await buffer(Readable.from(site.client.export()))
      const file = save(site, content)
      await site.client.createDatabase('loaded')
      if (site.via === 'cli') return () => site.cli(['load', '--db', 'loaded', file])
      return async () => countLines(await site.http('/d/loaded/db/load', content))
    }),
    reference: COPY_IN_SHELL,
  },
  {
    name: 'export',
    size: ROWS,
    interfaces: ['embedded', 'connect', 'http', 'cli'],
    prepare: filled(({ via, client, cli, http, directory }) => async () => {
      if (via === 'cli') return cli(['export', join(directory, 'copy.db')])
      return via === 'http' ? countLines(await http('/db/backup')) : countItems(client.export())
    }),
    reference: COPY_IN_SHELL,
  },
  {
    name: 'dump as SQL',
    size: ROWS,
    interfaces: ['http'],
    prepare: filled((site) => async () => countLines(await site.http('/dump'))),
    reference: inShell(() => '.dump'),
  },
  ...['table', 'csv', 'json'].map(printing),
  {
    name: 'backup of rows',
    size: ROWS,
    interfaces: ['cli'],
    prepare: filled((site) => () => site.cli(['backup', site.directory])),
  },
  {
    name: 'restore of rows',
    size: ROWS,
    interfaces: ['cli'],
    prepare: filled(async ({ cli, directory }) => {
      const archive = join(directory, 'archive')
      await cli(['backup', archive])
      return () => runCli(['restore', archive, '--db', 'main', '-o', join(directory, 'copy.db')])
    }),
  },
  {
    name: 'open a read replica',
    size: ROWS,
    interfaces: ['connect'],
    prepare: filled((site) => async () => (await openReadReplica(site.client, 'main')).close()),
  },
]
