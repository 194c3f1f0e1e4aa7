import type { Client, Database } from '@quorumlite/client'
import { afterAll, beforeAll, expect } from 'vitest'
import { InlineCluster } from './inline-cluster.ts'

export interface ClusterContext {
  readonly cluster: InlineCluster
  readonly client: Client
  /** An empty database for this test. */
  readonly db: Database
}

type Body = (context: ClusterContext) => Promise<void>

/**
 * Starts three simulated nodes for all tests of a file. Returns a function that runs the body of a test while the virtual clock
 * advances. Nodes that a test has crashed are started again after it.
 */
export function useSharedCluster(seed: number): (body: Body) => Promise<void> {
  let cluster: InlineCluster
  let client: Client
  let databases = 0

  beforeAll(async () => {
    cluster = await InlineCluster.start({ seed })
    client = await cluster.connect()
  })

  afterAll(async () => {
    await cluster.run(client.close())
    await cluster.close()
    expect(cluster.failures).toEqual([])
  })

  return async (body) => {
    const db = client.database(`test-${databases++}`)
    await cluster.run(client.createDatabase(db.name))
    await cluster.run(body({ cluster, client, db }))
    for (const [i, { node }] of cluster.machines.entries()) if (!node) await cluster.startNode(i)
  }
}
