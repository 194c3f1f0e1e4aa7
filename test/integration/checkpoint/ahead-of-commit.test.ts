import { openStorage, type NodeStorage } from '@quorumlite/storage'
import { decodeReplicatedState, encodeEntryPayload, encodeReplicatedState } from '@quorumlite/wire'
import { afterEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

let cluster: InlineCluster

afterEach(() => cluster.close())

/**
 * Creates a directory whose checkpoint is ahead of the stored commit index. The commit index
 * is written with the next append, which can take longer than the checkpoint.
 */
async function crashBetweenCheckpointAndCommit(storage: NodeStorage): Promise<number> {
  const group = storage.replica
  const { hardState } = group.initialState()
  const { term } = hardState
  const target = group.lastIndex() + 1
  const body = { kind: 'keepSessions', value: { sessions: [], lowWatermarks: [] } } as const
  const data = encodeEntryPayload({ logClockMs: 0, body })
  await group.append({ entries: [{ index: target, term, type: 0, data }] })
  const { disk } = cluster.machines[0]!
  let goOn = (): void => undefined
  const held = new Promise<void>((resolve) => (goOn = resolve))
  const appended = new Promise<void>((resolve) => {
    disk.onStep = () => {
      disk.onStep = undefined
      resolve()
      return held
    }
  })
  const append = group.append({
    hardState: { ...hardState, commit: target },
    entries: [{ index: target + 1, term, type: 0, data }],
  })
  await appended
  const previous = group.checkpoint!
  expect(previous.index).toBe(target - 1)
  const tables = { ...decodeReplicatedState(previous.state), appliedIndex: target }
  using writer = group.beginCheckpoint(target)
  await writer.finish({ ...previous, index: target, state: encodeReplicatedState(tables) })
  disk.crash('all')
  goOn()
  await append.catch(() => undefined)
  return target
}

test('a node starts from a checkpoint that is ahead of the stored commit index', async () => {
  cluster = await InlineCluster.start({ seed: 71, nodes: 1 })
  const client = await cluster.connect()
  await cluster.run(client.execute('create table t (a)'))
  await cluster.run(client.execute('insert into t values (1)'))
  await cluster.run(client.close())
  await cluster.clock.advance(1_000)
  await cluster.run(cluster.node(0).server.replica.checkpoint())
  await cluster.stopNode(0)
  const { disk } = cluster.machines[0]!
  const open = async (): Promise<NodeStorage> => openStorage({ ...disk.open() })
  const target = await cluster.run(open().then(crashBetweenCheckpointAndCommit))
  const left = await cluster.run(open())
  expect(left.replica.checkpoint?.index).toBe(target)
  expect(left.replica.initialState().hardState.commit).toBe(target)
  expect(left.replica.lastIndex()).toBe(target)
  await cluster.run(left.close())
  await cluster.startNode(0)
  expect(cluster.node(0).server.replica.state.appliedIndex).toBeGreaterThanOrEqual(target)
  const again = await cluster.connect()
  expect(await cluster.run(again.query('select a from t'))).toEqual([{ a: 1 }])
  await cluster.run(again.close())
  expect(cluster.failures).toEqual([])
})
