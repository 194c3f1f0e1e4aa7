import type { Client } from '@quorumlite/client'
import { FRAME_BYTES_MAX } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

/**
 * Each has results that it has not acknowledged. Together they are larger than a frame.
 */
const CLIENTS = 5
const WRITES = 60
const ANSWER_BYTES = 60_000

test('a node joins a cluster whose recorded results are larger than a frame', async () => {
  const cluster = await InlineCluster.start({ seed: 1, nodes: 1 })
  const clients: Client[] = []
  for (let i = 0; i < CLIENTS; i++) clients.push(await cluster.connect())
  await cluster.run(clients[0]!.execute('create table t (a)'))
  for (const client of clients) {
    const sql = `insert into t values (1) returning zeroblob(${ANSWER_BYTES})`
    await cluster.run(Promise.all(Array.from({ length: WRITES }, () => client.execute(sql))))
  }
  const joined = cluster.addMachine()
  await cluster.startNode(joined)
  const voters = (): number => cluster.node(0).server.replica.state.confState.voters.length
  await cluster.until(() => voters() === 2, 'a second voter')
  const { sessions } = cluster.node(joined).server.replica.state
  expect(sessions.resultBytes).toBeGreaterThan(FRAME_BYTES_MAX)
  expect(sessions.count).toBe(cluster.node(0).server.replica.state.sessions.count)
  for (const client of clients) await cluster.run(client.close())
  await cluster.close()
})
