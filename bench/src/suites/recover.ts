import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster, runCommand } from '../cluster/process-cluster.ts'
import { repeated, type Result, type Suite } from '../suite.ts'

const ROWS = 100_000
const ROWS_PER_WRITE = 100

export const recover: Suite = {
  name: 'recover',
  summary:
    'time until one survivor of three with 100,000 rows serves again, and until three nodes vote',
  run: (options) => repeated(options, 'recover', measure),
}

async function measure(): Promise<Result> {
  await using cluster = await ProcessCluster.start()
  await using writer = await cluster.connect()
  await writer.execute('CREATE TABLE t(v)')
  const values = Array.from({ length: ROWS_PER_WRITE }, () => '(randomblob(100))').join()
  for (let row = 0; row < ROWS; row += ROWS_PER_WRITE)
    await writer.execute(`INSERT INTO t VALUES ${values}`)
  const leader = await cluster.leader(writer)
  const survivor = (leader + 1) % 3
  const lost = [leader, (leader + 2) % 3]
  const directory = cluster.directoryOf(survivor)
  const { nodeId } = cluster.nodes[survivor]!.ready
  // Waits until the survivor has all rows.
  await writer.query('SELECT 1', [], { readFrom: nodeId })
  await writer.close()
  await Promise.all([cluster.nodes[survivor]!.kill(), ...lost.map((i) => cluster.wipe(i))])

  const beganMs = performance.now()
  const seconds = (): number => (performance.now() - beganMs) / 1000
  await runCommand('recover', '--data', directory, '--yes')
  const commandSeconds = seconds()
  await cluster.startNode(survivor)
  await using client = await cluster.connect()
  await client.execute('INSERT INTO t VALUES (1)')
  const servesSeconds = seconds()
  assert.equal((await client.query('SELECT count(*) AS n FROM t'))[0]?.['n'], ROWS + 1)
  await Promise.all(lost.map((i) => cluster.startNode(i)))
  while ((await clusterOf(client).nodes()).filter(({ voter }) => voter).length < 3) await pause(50)
  const extra = { commandSeconds, servesSeconds, threeVotersSeconds: seconds() }
  return { name: 'recover', extra, reference: 'bar: serves within 60 s' }
}
