import type { Client } from '@quorumlite/client'
import type { CrashLoss } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { crashSteps } from '../../support/seed.ts'

// Crashes a node at every single step of its disk: before a write, before a sync, and after a sync
// that was not reported yet. Acknowledged writes must be there afterwards, exactly once. Others may
// be missing.

const WRITES = 12
/** Small limits, so that checkpoints and fragmented commits are among the steps. */
const LIMITS = { checkpointLogBytes: 16 << 10, trailingEntries: 2, checkpointPagesPerBatch: 2 }

interface Life {
  readonly acknowledged: ReadonlySet<number>
  readonly steps: number
}

async function live(cluster: InlineCluster, crashAt: number, loss: CrashLoss): Promise<Life> {
  const client = await cluster.connect({ timeoutMs: 60_000 })
  await cluster.run(client.execute('create table written (number integer, content blob)'))
  const acknowledged = new Set<number>()
  let steps = 0
  let isDown = false
  cluster.machines[0]!.disk.onStep = () => {
    if (++steps !== crashAt) return
    isDown = true
    cluster.crash(0, loss)
  }
  let isOver = false
  void write(client, acknowledged).then(
    () => (isOver = true),
    () => undefined,
  )
  await cluster.until(() => isDown || isOver, 'end of the life')
  // The steps include those of a checkpoint that is still running.
  if (!isDown) await cluster.clock.advance(200)
  if (isDown) await cluster.startNode(0)
  await cluster.until(() => isOver, 'all writes')
  cluster.machines[0]!.disk.onStep = undefined
  await check(cluster, client, acknowledged)
  await cluster.run(client.close())
  await cluster.close()
  return { acknowledged, steps }
}

async function write(client: Client, acknowledged: Set<number>): Promise<void> {
  for (let number = 0; number < WRITES; number++) {
    const bytes = number % 4 === 3 ? 30_000 : 100
    await client.execute('insert into written values (?, randomblob(?))', [number, bytes])
    acknowledged.add(number)
  }
}

async function check(
  cluster: InlineCluster,
  client: Client,
  acknowledged: ReadonlySet<number>,
): Promise<void> {
  const query = client.query('select number from written order by number', [], { values: true })
  const numbers = (await cluster.run(query)).map(([number]) => Number(number))
  expect(numbers).toEqual([...acknowledged])
  const integrity = await cluster.run(client.query('pragma integrity_check', [], { values: true }))
  expect([...integrity]).toEqual([['ok']])
}

const start = (): Promise<InlineCluster> =>
  InlineCluster.start({ seed: 1, nodes: 1, node: { limits: LIMITS } })

test.each<CrashLoss>(['all', 'none'])(
  'a crash at any step of the disk that loses %s of the unsynced writes loses no acknowledged write',
  async (loss) => {
    const golden = await live(await start(), 0, loss)
    expect(golden.acknowledged.size).toBe(WRITES)
    expect(golden.steps).toBeGreaterThan(75)
    for (const crashAt of crashSteps(golden.steps)) {
      const { acknowledged } = await live(await start(), crashAt, loss)
      expect(acknowledged.size, `crash at step ${crashAt}`).toBe(WRITES)
    }
  },
  300_000,
)
