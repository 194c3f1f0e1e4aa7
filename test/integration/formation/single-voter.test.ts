import { DEFAULT_TIMING } from '@quorumlite/node'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

test.each(['stop', 'power loss'])(
  'after a %s, a single voter is ready before its first timer',
  async (end) => {
    const cluster = await InlineCluster.start({ seed: 1, nodes: 1 })
    const client = await cluster.connect()
    await cluster.run(client.execute('create table job (id integer primary key)'))
    await cluster.run(client.close())
    if (end === 'stop') await cluster.stopNode(0)
    else cluster.crash(0, 'all')
    const beganMs = cluster.clock.nowMs()
    await cluster.startNode(0)
    await cluster.until(() => cluster.machines[0]!.health?.ready === true, 'readiness')
    expect(cluster.clock.nowMs() - beganMs).toBeLessThan(DEFAULT_TIMING.tickMs)
    await cluster.close()
  },
)
