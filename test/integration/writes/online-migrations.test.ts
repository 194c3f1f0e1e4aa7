// Which calls of the migrating client itself continue beside its long transaction.

import type { Client } from '@quorumlite/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

let cluster: InlineCluster
let client: Client

beforeEach(async () => {
  cluster = await InlineCluster.start({ seed: SEED, nodes: 1 })
  client = await cluster.connect()
  await cluster.run(
    client.execute('create table t (id integer primary key, v); create table u (v)'),
  )
})
afterEach(() => cluster.close())

const insert = (table: string): Promise<unknown> =>
  client.transaction((tx) => tx.execute(`insert into ${table} (v) values (1)`))
const values = (table: string) => client.query(`select v from ${table}`, [], { values: true })

test('its writes and transactions continue after the first schema change', async () => {
  async function run(): Promise<unknown> {
    const tx = await client.begin({ long: true })
    await tx.execute('create index added on t (v)')
    await client.execute('insert into t (v) values (1)')
    await insert('t')
    await tx.execute('update t set v = v + 1')
    await insert('t')
    await tx.commit()
    return [...(await values('t indexed by added'))]
  }
  expect(await cluster.run(run())).toEqual([[2], [2], [2]])
})

test('transactions wait if it locks a table, so that none can overtake it', async () => {
  async function run(): Promise<unknown> {
    await client.execute('insert into u values (1)')
    const tx = await client.begin({ long: true })
    await tx.execute('create index added on t (v)')
    await tx.execute('update u set v = (select count(*) + 1 from u)')
    const waiting = insert('u')
    await new Promise<void>((resolve) => cluster.clock.setTimer(100, resolve))
    await client.execute('insert into t (v) values (1)')
    await tx.commit()
    await waiting
    return [...(await values('u'))]
  }
  expect(await cluster.run(run())).toEqual([[2], [1]])
})
