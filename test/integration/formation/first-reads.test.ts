// The first leader creates the database `main`, some time after its election. Slow disks make that
// time long.

import type { Client } from '@quorumlite/client'
import { expect, test } from 'vitest'
import { ListedCluster } from '../../support/listed-cluster.ts'

const start = async (): Promise<ListedCluster> => {
  const cluster = new ListedCluster({ seed: 1, diskDelayMs: () => 40 })
  for (const server of cluster.servers) await cluster.start(server)
  cluster.publishNames()
  return cluster
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let text = ''
  for await (const chunk of chunks) text += Buffer.from(chunk).toString('latin1')
  return text
}

function callsOf(client: Client): Record<string, () => Promise<unknown>> {
  const calls: Record<string, () => Promise<unknown>> = {
    databases: async () => expect(await client.databases()).toMatchObject([{ name: 'main' }]),
    transaction: () => client.transaction((tx) => tx.query('select 1')),
    write: () => client.execute('create table if not exists t (a)'),
  }
  for (const consistency of ['linearizable', 'session', 'stale'] as const) {
    const options = { consistency, readFrom: 'any' } as const
    calls[`${consistency} query`] = () => client.query('select 1', [], options)
    calls[`${consistency} stream`] = async () => {
      for await (const row of client.stream('select 1 one', [], options))
        expect(row).toEqual({ one: 1 })
    }
    calls[`${consistency} transaction`] = () =>
      client.transaction((tx) => tx.query('select 1'), { ...options, readOnly: true })
    calls[`${consistency} export`] = () => textOf(client.export(options))
    calls[`${consistency} pages`] = async () => {
      await using stream = client.pages(options)
      expect((await stream.catalog()).databases).toMatchObject([{ name: 'main' }])
    }
  }
  return calls
}

test('every kind of read waits while a new cluster forms', async () => {
  const cluster = await start()
  const { inline } = cluster
  const failures = new Set<string>()
  const outcomes = cluster.peers.map(async (address) => {
    await using client = await inline.connecting({ addresses: [address] })
    const calls = Object.entries(callsOf(client))
    const running: Promise<unknown>[] = []
    for (let round = 0; round < 12; round++) {
      for (const [name, call] of calls)
        running.push(call().catch((error: Error) => failures.add(`${name}: ${error.message}`)))
      await new Promise<void>((resolve) => inline.clock.setTimer(30, resolve))
    }
    await Promise.all(running)
  })
  await inline.run(Promise.all(outcomes))
  expect([...failures]).toEqual([])
  await inline.close()
})

test('a node of a new cluster is ready only when it has the database', async () => {
  const cluster = await start()
  const { inline, servers } = cluster
  const ready = (): number[] =>
    servers.filter((server) => cluster.healthOf(server)?.ready).map(({ machine }) => machine)
  const lacksMain = (i: number): boolean => {
    const { state, published } = inline.node(i).server.replica
    return published.index < (state.databases.find('main')?.createdIndex ?? Infinity)
  }
  await inline.until(() => ready().length === 3 || ready().some(lacksMain), 'ready nodes')
  expect(ready().filter(lacksMain)).toEqual([])
  await inline.close()
})
