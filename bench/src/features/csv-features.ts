// Importing a CSV file into a new table. The size is the number of rows.

import { loadCsv } from 'quorumlite/load'
import { checkCount, DRIVERS, type Feature } from './feature.ts'
import { csvOfOrders } from './orders.ts'
import { countLines, save } from './sites.ts'

export const CSV_FEATURES: readonly Feature[] = [
  {
    name: 'load a CSV file',
    size: 10_000,
    interfaces: [...DRIVERS, 'http', 'cli'],
    prepare: async (site, size) => {
      const content = csvOfOrders(size)
      const file = save(site, content)
      if (site.via === 'cli') return () => site.cli(['load', '--db', 'main', '--table', 't', file])
      if (site.via === 'http')
        return async () => countLines(await site.http('/api/databases/main/csv?table=t', content))
      return async () => checkCount((await loadCsv(site.client, file, { table: 't' })).rows, size)
    },
    reference: {
      program: 'sqlite3',
      prepare: async (site, size) => {
        const file = save(site, csvOfOrders(size))
        return () => site.shell([`.import --csv ${file} t`])
      },
    },
  },
]
