// The admin of one database abuses the requests of the driver page cache.

import assert from 'node:assert'
import { randomInt } from 'node:crypto'
import { clusterOf } from '@quorumlite/cluster'
import { type Attack, concurrently, type Target } from '@quorumlite/harness/hostile/attack'
import {
  encodeParameters,
  encodeTransactionLogs,
  PREFETCH_PAGES_MAX,
  StatementLog,
} from '@quorumlite/wire'

const DATABASE = 'hostile-tenant'
const STREAMS = 4
const FETCHED_PAGES = 20_000
const ENDLESS_WRITE = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
  INSERT INTO sink (v) SELECT count(*) FROM n`

export const TENANT_ATTACKS: readonly Attack[] = [
  tenantAttack('page fetches', async (target, token) => {
    const raw = await target.connectRaw(token)
    await target.repeat(50, () => {
      const missed = randomInt(1, FETCHED_PAGES)
      const prefetched = Array.from({ length: PREFETCH_PAGES_MAX }, (_, i) => missed + i)
      const value = { database: DATABASE, checksum: '', missed, prefetched }
      return raw.request({ kind: 'fetchPages', value })
    })
  }),
  tenantAttack('endless statement logs', sendEndlessLogs),
  // The reference: what the same tenant can do without a page cache.
  tenantAttack('endless transactions', async (target, token) => {
    const database = (await target.connect(token)).database(DATABASE)
    await target.repeat(1, () => database.transaction((tx) => tx.execute(ENDLESS_WRITE)))
  }),
]

function tenantAttack(name: string, run: (target: Target, token: string) => Promise<void>): Attack {
  return {
    name: `a tenant's ${name}`,
    isAloneOnly: true,
    async run(target) {
      const token = await createTenant(target)
      await concurrently(STREAMS, () => run(target, token))
    },
  }
}

/** Returns an admin token for a copy of the main database. */
async function createTenant(target: Target): Promise<string> {
  await using client = await target.connect()
  const exists = (await client.databases()).some(({ name }) => name === DATABASE)
  if (!exists) await client.copyDatabase('main', DATABASE)
  const { access } = clusterOf(client)
  await access.grant(DATABASE, 'admin', DATABASE)
  return (await access.createToken(DATABASE)).token
}

async function sendEndlessLogs(target: Target, token: string): Promise<void> {
  const raw = await target.connectRaw(token)
  const session = await raw.openSession()
  const log = new StatementLog()
  log.add({ sql: ENDLESS_WRITE, parameters: encodeParameters([]) }, new Uint8Array(1))
  const logs = encodeTransactionLogs([{ statements: log.statements!, rollsBack: false }])
  const grant = { logs, count: 1, predecessors: 0, keepsWriteLock: false }
  const cache = { checksum: '', hits: 0, misses: 0, paths: [] }
  const mode = { readOnly: false, consistency: 'linearizable', stalenessMaxMs: 0 } as const
  let sequenceNumber = 0
  await target.repeat(1, async () => {
    const begun = await raw.request({
      kind: 'begin',
      value: { database: DATABASE, cache, ...mode },
    })
    assert(begun.kind === 'begun')
    const { transaction } = begun.value
    const request = { session, lowWatermark: sequenceNumber, sequenceNumber: ++sequenceNumber }
    await raw.request({ kind: 'commit', value: { transaction, request, grant } })
  })
}
