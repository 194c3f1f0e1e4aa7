// One node with its real threads.

import { connect, type Client, type Database } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'

const COUNTING = 'with recursive n(i) as (select 1 union all select i + 1 from n)'
const ENDLESS = `${COUNTING} select max(i) from n`
/** Has too many rows for the SQL worker. */
const LONG = `${COUNTING} select i from n limit 2000`

test('endless queries of a client, a database and a principal leave a thread for the others', async () => {
  await using cluster = await ProcessCluster.start(1, () => ({
    args: ['--limit', 'readerTimeLimitMs=600000'],
  }))
  const client = await cluster.connect()
  await client.createDatabase('second')
  const { access } = clusterOf(client)
  await access.grant('other', 'read', 'main')
  const { token } = await access.createToken('other')
  await using other = await connect({ addresses: cluster.addresses, token, timeoutMs: 60_000 })
  const clients: Client[] = await Promise.all([1, 2, 3].map(() => cluster.connect()))

  const abort = new AbortController()
  const endless: Promise<unknown>[] = []
  const occupy = async (by: Client, database: string): Promise<void> => {
    const options = { signal: abort.signal, timeoutMs: 600_000 }
    for (let i = 0; i < 40; i++)
      endless.push(
        by
          .database(database)
          .query(ENDLESS, [], options)
          .catch(({ code }: { code: string }) => code),
      )
    // Answered after the queries have arrived.
    await by.databases()
  }
  const expectAnswer = async (db: Database): Promise<void> =>
    expect(await db.query(LONG)).toHaveLength(2000)

  await occupy(client, 'main')
  await expectAnswer(clients[0]!)
  await expectAnswer(client.database('second'))
  for (const each of clients) await occupy(each, 'main')
  await expectAnswer(client.database('second'))
  for (const each of clients) await occupy(each, 'second')
  await expectAnswer(other)
  abort.abort()
  expect(new Set(await Promise.all(endless))).toEqual(new Set(['ABORTED']))
})

test('a result does not wait for a later query that has reached its thread with it', async () => {
  using directory = temporaryDirectory()
  const limits = { readerTimeLimitMs: 600_000 }
  await using node = await open({
    dataDir: directory.location,
    bootstrap: true,
    readerThreads: 1,
    limits,
  })
  const { client } = node
  const abort = new AbortController()
  const first = client.query(`select count(*) as n from (${COUNTING} select i from n limit 300000)`)
  const endless = client.query(ENDLESS, [], { signal: abort.signal, timeoutMs: 600_000 })
  expect(await first).toEqual([{ n: 300_000 }])
  abort.abort()
  await expect(endless).rejects.toMatchObject({ code: 'ABORTED' })
})
