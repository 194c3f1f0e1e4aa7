// When a transaction that has lost the write lock may run again, and in which order.

import { clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { expect, test } from 'vitest'
import { valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = 'create table note (id integer primary key, text)'
const NOTE = 'insert into note (text) values (?) returning id'
const NOTES = 'select text from note order by id'
/** No calling thread runs this query. */
const FOR_A_NODE = "select count(*) from pragma_table_info('note')"

test('a transaction does not go on in a new database of the same name', () =>
  withLocalCluster(SCHEMA, async ({ cluster, db, remote }) => {
    await db.copyDatabase('main', 'shop')
    const tx = await remote.database('shop').begin()
    await tx.execute(NOTE, ['for the old shop'])
    cluster.crash(0)
    await db.dropDatabase('shop')
    await db.copyDatabase('main', 'shop')
    expect(await codeOf(tx.commit())).toBe('TRANSACTION_LOST')
    expect(await valuesOf(db.database('shop'), NOTES)).toEqual([])
  }))

test('a transaction does not go on if its results have changed during a failover', () =>
  withLocalCluster(SCHEMA, async ({ cluster, db, remote }) => {
    const tx = await remote.begin()
    await tx.execute(NOTE, ['was given the id 1'])
    cluster.crash(0)
    await db.execute(NOTE, ['has the id 1'])
    expect(await codeOf(tx.commit())).toBe('TRANSACTION_LOST')
    expect(await valuesOf(db, NOTES)).toEqual(['has the id 1'])
  }))

test.each([
  ['remote', 'client-0', 'db'],
  ['db', 'peer-1', 'remote'],
] as const)('a broken connection does not hide a cancellation from `%s`', (client, peer, other) =>
  withLocalCluster(SCHEMA, async (context) => {
    const { network } = context.cluster
    const operator = clusterOf(context[other])
    const tx = await context[client].begin()
    await tx.execute(NOTE, ['cancelled'])
    const { activities } = await operator.activity()
    network.partition('peer-0', peer)
    await operator.cancel(activities.find(({ kind }) => kind.includes('transaction'))!.id)
    network.resetConnections('peer-0', peer)
    network.heal()
    expect(await codeOf(tx.commit())).toBe('TRANSACTION_LOST')
    expect(await valuesOf(context[other], NOTES)).toEqual([])
  }),
)

test('a transaction runs again only after the earlier one whose rows it has seen', () =>
  withLocalCluster(SCHEMA, async ({ cluster, db, pause }) => {
    // The client has to look up the outcome of the first COMMIT, so the second one is ready earlier.
    const first = db.transaction((tx) => tx.execute(NOTE, ['first']))
    const second = db.transaction(async (tx) => {
      await tx.execute(NOTE, ['second'])
      cluster.network.partition('peer-1', 'peer-0')
      cluster.network.setDelay({ minMs: 20, maxMs: 20 })
      void pause(10).then(() => cluster.crash(0))
      await tx.query(FOR_A_NODE)
    })
    expect(await Promise.all([first, second].map(codeOf))).toEqual(['ok', 'ok'])
    expect(await valuesOf(db, NOTES)).toEqual(['first', 'second'])
  }))
