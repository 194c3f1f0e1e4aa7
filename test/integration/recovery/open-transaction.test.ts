import { expect, test } from 'vitest'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { setUp } from './support.ts'

test('a transaction does not go on after the recovery of a lost majority', async () => {
  const { cluster, inline, client, leader, survivor, third, values, recover } = await setUp()
  const tx = await inline.run(client.begin())
  await inline.run(tx.execute('insert into t values (2)'))
  for (const server of [leader, third]) cluster.wipe(server)
  await recover(survivor)
  const next = tx.execute('insert into t values (3)')
  await expect(inline.run(next)).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
  expect(await values()).toEqual([1])
})

test('its attempt to go on leaves the report of lost writes to the next call', async () => {
  const { cluster, inline, client, leader, survivor, third, insert, recover } = await setUp()
  cluster.kill(survivor)
  await insert(2)
  const tx = await inline.run(client.begin())
  for (const server of [leader, third]) cluster.wipe(server)
  await recover(survivor)
  await expect(inline.run(tx.query('select 1'))).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
  await expect(inline.run(client.begin())).rejects.toMatchObject({ code: 'TIMELINE_CHANGED' })
})

test('a page cache discards the writes that a recovery has lost', async () => {
  const { cluster, inline, leader, survivor, third, insert, recover } = await setUp()
  const cache = new ObservedPageCache(64)
  const addresses = cluster.peers
  const client = await inline.connect({ ...cache.options, addresses, waitForMajority: true })
  const read = () => inline.run(client.transaction((tx) => tx.query('select a from t')))
  cluster.kill(survivor)
  await insert(2)
  for (let i = 0; i < 3; i++) expect(await read()).toEqual([{ a: 1 }, { a: 2 }])
  for (const server of [leader, third]) cluster.wipe(server)
  await recover(survivor)
  await expect(read()).rejects.toMatchObject({ code: 'TIMELINE_CHANGED' })
  expect(await read()).toEqual([{ a: 1 }])
  expect(cache.paths.slice(-2)).toEqual(['local', 'local'])
})
