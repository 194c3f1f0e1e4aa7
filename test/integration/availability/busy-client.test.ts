// Setting up a connection takes more than ten turns of the client's event loop.

import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { expect, onTestFinished, test } from 'vitest'

const TURN_MS = 400

test('a client whose event loop is always busy connects to a restarted node', async () => {
  await using cluster = await ProcessCluster.start(1)
  const client = await cluster.connect()
  await client.createDatabase('orders')
  await cluster.nodes[0]!.kill()

  const never = new Int32Array(new SharedArrayBuffer(4))
  const work = setInterval(() => Atomics.wait(never, 0, 0, TURN_MS), 1)
  onTestFinished(() => clearInterval(work))
  await cluster.startNode(0)
  const rows = await client.database('orders').query('select 1 as n')
  clearInterval(work)
  expect([...rows]).toEqual([{ n: 1 }])
})
