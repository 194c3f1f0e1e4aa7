// The same work for a token with a role on the whole database, for one with table grants, and for
// an audited one.

import { clusterOf } from '@quorumlite/cluster'
import { checkCount, concurrently, type Feature } from './feature.ts'
import type { Site } from './sites.ts'

const ROWS = 1_000
const TABLES = 20

async function createTables({ client }: Site, count: number): Promise<string[]> {
  const names = Array.from({ length: count }, (_, i) => `t${i}`)
  const columns = '(id INTEGER PRIMARY KEY, name TEXT, password TEXT)'
  await client.execute(names.map((name) => `CREATE TABLE ${name} ${columns}`).join(';'))
  return names
}

function readsAndWrites(name: string, control?: 'table grants' | 'audit'): Feature {
  return {
    name,
    size: 1_000,
    interfaces: ['connect', 'http', 'websocket'],
    prepare: async (site, size) => {
      const { access } = clusterOf(site.client)
      for (const table of await createTables(site, TABLES))
        await access.grant(
          'app',
          'write',
          'main',
          control === 'table grants' ? { table, columns: ['id', 'name'] } : {},
        )
      const rows = Array.from({ length: ROWS }, (_, id) => [id, `user ${id}`, `hash ${id}`])
      await site.client.executeMany('INSERT INTO t0 VALUES (?, ?, ?)', rows)
      if (control === 'audit') await access.setAudit('app', true)
      const app = await site.signIn((await access.createToken('app')).token)
      return async () => {
        await concurrently(size, async (i) => {
          checkCount((await app.query('SELECT name FROM t0 WHERE id = ?', [i % ROWS])).length, 1)
          await app.execute('UPDATE t0 SET name = ? WHERE id = ?', [`name ${i}`, i % ROWS])
        })
      }
    },
  }
}

export const PERMISSION_FEATURES: readonly Feature[] = [
  readsAndWrites('statements with a database role'),
  readsAndWrites('statements with table grants', 'table grants'),
  readsAndWrites('statements with auditing', 'audit'),
  {
    name: 'grant all tables',
    size: 100,
    interfaces: ['cli'],
    prepare: async (site, size) => {
      await createTables(site, size)
      return () => site.cli(['principals', 'grant', 'bi', 'read', 'main', '--all-tables'])
    },
  },
]
