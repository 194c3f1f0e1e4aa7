// Only type-checked, with the strictest options.

import {
  connect,
  open,
  QuorumliteError,
  type Client,
  type Database,
  type ExecuteResult,
  type OpenOptions,
  type Quorumlite,
  type Rows,
  type SqlValue,
} from 'quorumlite'
import { createGateway, type Gateway } from 'quorumlite/http'
import { openCluster, type Cluster } from 'quorumlite/admin'
import { sql } from 'quorumlite/client'

interface Job {
  readonly id: number
  readonly state: string
}

const options: OpenOptions = {
  dataDir: 'data',
  peers: ['db-0:4100', 'db-1:4100', 'db-2:4100'],
  secret: { file: 's' },
}
const service: Quorumlite = await open(options)

async function jobs(db: Database): Promise<readonly Job[]> {
  const inserted: ExecuteResult = await db.execute(sql`insert into job (state) values (${'new'})`)
  const rows: Rows<Job> = await db.query<Job>('select id, state from job', [], {
    consistency: 'session',
    position: inserted.position,
  })
  return rows
}

const found: readonly Job[] = await service.db.transaction(async (tx) => {
  await tx.execute('delete from job where state = ?', ['done'])
  return tx.query<Job>('select id, state from job')
})
const value: SqlValue = (await jobs(service.db)).at(0)?.state ?? found.length

const client: Client = await connect({ addresses: service.node.addresses, secret: 'secret' })
const cluster: Cluster = await openCluster({ addresses: ['db-1:4100'], secret: 'secret' })
try {
  await cluster.transferLeadership(2)
} catch (error) {
  if (!(error instanceof QuorumliteError) || !error.retryable) throw error
  console.log(error.code, error.hint, value)
}
await client.close()

const gateway: Gateway = createGateway({ addresses: ['db-1:4100'], limits: { timeoutMs: 1000 } })
await gateway.fetch(new Request('http://localhost/readyz'))

// @ts-expect-error -- a directory is required
await open({ bootstrap: true })
