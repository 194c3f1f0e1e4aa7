import type { Client } from '@quorumlite/client'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

// The error of a request is returned to the client and recorded in the log. SQLite includes values
// in messages and names of columns, whatever their size.

const LONG = "json_extract('{}', printf('%.*c', 20000000, 'x'))"
const LONG_NAME = 'x'.repeat(900_000)
const TABLES = Array.from({ length: 20 }, (_, i) => `named t${i}`)

const requests: Record<string, (client: Client) => Promise<unknown>> = {
  'a read that fails with a long message': (client) => client.query(`select ${LONG}`),
  'a write that fails with a long message': (client) =>
    client.execute(`insert into t select ${LONG}`),
  'a step that fails with a long message': (client) =>
    client.transaction((tx) => tx.execute(`insert into t select ${LONG}`)),
  'a query whose columns have long names': (client) =>
    client.query(`select * from ${TABLES.join(', ')}`),
}

test.each(Object.keys(requests))('%s does not affect other requests', async (name) => {
  const cluster = await InlineCluster.start({ seed: 1 })
  const client = await cluster.connect({ timeoutMs: 10_000 })
  await cluster.run(client.execute('create table t (a)'))
  await cluster.run(client.execute(`create table named ("${LONG_NAME}")`))
  const failed = requests[name]!(client).then(
    () => 'nothing',
    (error: Error & { code: string }) => error.code,
  )
  expect(await cluster.run(failed)).toMatch(/^SQL_ERROR$|^RESULT_TOO_LARGE$/)
  await cluster.run(client.execute('insert into t values (1)'))
  expect(cluster.failures).toEqual([])
  await cluster.run(client.close())
  await cluster.close()
})
