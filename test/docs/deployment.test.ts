import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'
import { NodeProcess } from '../../packages/quorumlite/dist/cli/demo/node-process.js'
import { read } from '../architecture/sources.ts'
import { ProcessCluster } from '../support/process-cluster.ts'

const page = read('docs/guides/deployment.md')
const find = (pattern: RegExp): string => pattern.exec(page)![1]!
const toList = (yaml: string): string[] => yaml.replaceAll("'", '').split(', ')

const COMMANDS = [
  find(/^ExecStart=quorumlite start (.*)/m).split(' '),
  toList(find(/command: \[start, (.*)\]/)),
  toList(find(/args: \[start, (.*)\]/)),
]
const LIVE = find(/livenessProbe: .*path: ([^,]+)/)
const READY = find(/readinessProbe: .*path: ([^,]+)/)

test('one node of each recipe: all are live while they wait, and ready when they have formed a cluster', async () => {
  await using cluster = await ProcessCluster.prepare(COMMANDS.length)
  chmodSync(cluster.secretFile, find(/defaultMode: (\d+)/))
  const addresses = await freeAddresses(2 * COMMANDS.length)
  const [peers, health] = [addresses.slice(0, 3), addresses.slice(3)]
  const start = async (i: number): Promise<void> => {
    const local: Record<string, string> = {
      '--data': join(cluster.directory, `${i}`),
      '--secret': cluster.secretFile,
      '--peers': peers.join(),
      '--health': health[i]!,
    }
    const args = COMMANDS[i]!.map((value, at, all) => local[all[at - 1] ?? ''] ?? value)
    cluster.nodes[i] = await NodeProcess.start([...args, '--listen', peers[i]!])
  }
  const get = (i: number, path: string): Promise<Response | undefined> =>
    fetch(`http://${health[i]}${path}`).catch(() => undefined)
  const statuses = async (path: string): Promise<string> => {
    const all = await Promise.all(health.map(async (_, i) => `${(await get(i, path))?.status}`))
    return all.toSorted().join()
  }

  const first = start(0)
  const refused = `${peers[2]}: the connection was refused`
  await cluster.until(
    async () => (await (await get(0, READY))?.text())?.includes(refused) === true,
    'reason for the wait',
  )
  expect(await get(0, LIVE)).toMatchObject({ status: 200 })
  expect(await get(0, READY)).toMatchObject({ status: 503 })
  expect(await get(0, '/other')).toMatchObject({ status: 404 })

  await Promise.all([first, start(1), start(2)])
  await cluster.until(async () => (await statuses(READY)) === '200,200,200', 'ready nodes')
  await cluster.until(async () => (await statuses('/leader')) === '200,503,503', 'single leader')

  await Promise.all([1, 2].map((i) => cluster.nodes[i]!.kill()))
  await cluster.until(async () => (await get(0, READY))?.status === 503, 'loss of readiness')
  expect(await get(0, LIVE)).toMatchObject({ status: 200 })
}, 180_000)
