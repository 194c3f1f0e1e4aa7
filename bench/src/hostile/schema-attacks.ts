// A tenant whose schema takes long to parse. Each thread that runs its SQL has to do that, among
// them the service's own and Raft's, and again after each change.

import { randomInt } from 'node:crypto'
import type { Client } from '@quorumlite/client'
import { importManyTables } from '../cluster/many-tables.ts'
import { type ServiceAttack, type ServiceTarget, toRequest } from './service-target.ts'

const TABLES = 20_000

const LARGE_SCHEMA = { skipsOwnServer: true, callsApplication: true, prepareTenant }

export const SCHEMA_ATTACKS: readonly ServiceAttack[] = [
  { ...LARGE_SCHEMA, name: '20,000 tables that are only queried', run: query },
  {
    ...LARGE_SCHEMA,
    name: '20,000 tables that are queried and changed',
    run: (target) => Promise.all([query(target), changeSchema(target)]),
  },
]

function prepareTenant(client: Client): Promise<void> {
  return importManyTables(client, 'tenant', TABLES, 'id INTEGER PRIMARY KEY, v')
}

/** Uses the tables through the code of the service, and through the driver. */
async function query(target: ServiceTarget): Promise<unknown> {
  const anyTable = (): string => `many${1 + randomInt(TABLES)}`
  const tenant = (await target.connect(target.tokens.read)).database('tenant')
  return Promise.all([
    target.flood(2, () => toRequest('GET', `/${anyTable()}`)),
    target.flood(2, () => toRequest('POST', `/${anyTable()}`)),
    // The replica worker tries a query itself only if its text has been answered before.
    target.repeat(2, () => tenant.query('SELECT * FROM many1', [], { readFrom: 'leader' })),
  ])
}

async function changeSchema(target: ServiceTarget): Promise<void> {
  const tenant = (await target.connect(target.tokens.admin)).database('tenant')
  let count = 0
  await target.repeat(1, async () => {
    await tenant.execute(`CREATE TABLE added${count++}(v)`)
    target.note('changes of the schema')
  })
}
