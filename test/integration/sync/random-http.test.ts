// The random test over sockets, with three processes whose leader is killed.

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { systemClock } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { runRandomSync, type SyncWorld } from './random/random-sync.ts'

const ROUNDS = scaled(1, { nightly: 10 })

const serve: SyncWorld['serve'] = async ({ listener }) => {
  const server: Server = createServer(listener).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return (url, init) => fetch(url.replace('http://service', origin), init)
}

test('devices converge over HTTP, with each mutation once', async () => {
  await using cluster = await ProcessCluster.start(3)
  const clients = [await cluster.connect(), await cluster.connect()]
  await clients[0]!.createDatabase('ledger')
  const killLeader = async (): Promise<void> => {
    const leader = await cluster.leader(clients[0]!)
    await cluster.restart(leader)
  }
  const world = { clock: systemClock, clients, faults: { 'killed leader': killLeader }, serve }
  const counts = await runRandomSync(world, SEED, ROUNDS)
  expect(counts['killed leader']).toBe(ROUNDS)
  expect(counts['applied']).toBeGreaterThan(0)
})
