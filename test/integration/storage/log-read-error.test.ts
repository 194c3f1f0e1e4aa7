import { QuorumliteError } from '@quorumlite/wire'
import type { ReplicaStorage } from '@quorumlite/storage'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

test('a leader that cannot read its log for a follower fails with that cause', async () => {
  const logs: ReplicaStorage[] = []
  const ignore = (): void => undefined
  const cluster = await InlineCluster.start({
    seed: SEED,
    observer: {
      onStorage: (machine, storage) => (logs[machine] = storage.replica),
      onTransport: ignore,
      onNode: ignore,
    },
  })
  const client = await cluster.connect()
  const leader = await cluster.awaitLeader()
  const follower = (leader + 1) % 3
  await cluster.stopNode(follower)
  await cluster.run(client.execute('CREATE TABLE t (x)'))
  await cluster.run(client.close())
  await cluster.clock.advance(100)
  const cause = new QuorumliteError('NODE_FAILED', 'cannot read the record')
  const { raft } = cluster.node(leader).server.replica
  const step = raft.step.bind(raft)
  const entries = logs[leader]!.entries.bind(logs[leader])
  // Only reads that a message causes fail: the Ready loop reads the log, too.
  raft.step = (message) => {
    logs[leader]!.entries = () => {
      throw cause
    }
    const outcome = step(message)
    logs[leader]!.entries = entries
    return outcome
  }
  await cluster.launchNode(follower)
  await cluster.until(() => cluster.failures.length > 0, 'failure')
  expect(cluster.failures).toEqual([{ machine: leader, cause }])
  await cluster.close()
})
