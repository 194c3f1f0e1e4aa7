import { codeOf } from '@quorumlite/harness/errors'
import type { Client } from '@quorumlite/client'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

// The driver's behavior that needs several nodes or a virtual clock. conformance.test.ts has the rest.

let cluster: InlineCluster
let client: Client

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 7 })
  client = await cluster.connect()
})

afterAll(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const run = <T>(promise: Promise<T>): Promise<T> => cluster.run(promise)

describe('reads', () => {
  test.each(['linearizable', 'session'] as const)(
    '%s see the last write on every node',
    async (consistency) => {
      await run(client.execute('create table if not exists seen (n integer)'))
      for (const i of cluster.running()) {
        const { position } = await run(client.execute('insert into seen values (1)'))
        const { nodeId } = cluster.node(i).info
        const rows = await run(
          client.query('select count(*) as n from seen', [], { consistency, readFrom: nodeId }),
        )
        const [expected] = await run(client.query('select count(*) as n from seen'))
        expect(rows.nodeId).toBe(nodeId)
        expect(rows.position.index).toBeGreaterThanOrEqual(position.index)
        expect(rows[0]).toEqual(expected)
      }
    },
  )
})

describe('transactions', () => {
  test('are rolled back when their time is over, and the next writer continues', async () => {
    await run(client.execute('create table account as select 1 as id, 100 as balance'))
    const idle = client.transaction(
      async (tx) => {
        await tx.execute('update account set balance = 0')
        await new Promise<void>((resolve) => void cluster.clock.setTimer(10_000, resolve))
        await tx.execute('update account set balance = 1')
      },
      { timeoutMs: 5_000 },
    )
    const waiting = client.execute('update account set balance = balance + 1 where id = 1')
    expect(await codeOf(run(idle))).toBe('TRANSACTION_TIMEOUT')
    expect((await run(waiting)).changes).toBe(1)
  })
})
