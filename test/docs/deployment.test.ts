import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { read } from '../architecture/sources.ts'
import { quorumlite } from '../support/command-line.ts'

const unit = read('examples/deploy/quorumlite.service').replaceAll('\\\n', ' ')
const { services } = parse(read('examples/deploy/compose.yaml'), { merge: true }) as {
  services: Record<string, { command: string[]; healthcheck: { test: string[] } }>
}

/** The arguments after `quorumlite`. test/deploy/pods.test.ts runs those of the Helm chart. */
const COMMANDS = [
  /^ExecStart=\S+\/quorumlite (.*)/m.exec(unit)![1]!.split(/ +/),
  services['db-1']!.command,
  services['db-2']!.command,
]
const [LIVE, READY] = ['/live', '/ready']

test('the nodes of systemd and Compose are live while they wait, and ready when they have formed a cluster', async () => {
  await using cluster = await ProcessCluster.prepare(COMMANDS.length)
  // This is the mode of a credential of systemd.
  chmodSync(cluster.secretFile, 0o440)
  const addresses = await freeAddresses(2 * COMMANDS.length)
  const [peers, health] = [addresses.slice(0, 3), addresses.slice(3)]
  const start = async (i: number): Promise<void> => {
    const local: Record<string, string> = {
      '--data': join(cluster.directory, `${i}`),
      '--secret': cluster.secretFile,
      '--peers': peers.join(),
      '--listen': peers[i]!,
      '--health': health[i]!,
    }
    const [command, ...flags] = COMMANDS[i]!
    expect(command).toBe('start')
    const args = flags.map((flag) => {
      const [name = ''] = flag.split('=')
      return name in local ? `${name}=${local[name]}` : flag
    })
    cluster.nodes[i] = await NodeSubprocess.start(args)
  }
  const runHealthCheck = async (i: number): Promise<number> => {
    const [form, program, ...args] = services['db-0']!.healthcheck.test
    expect([form, program]).toEqual(['CMD', 'quorumlite'])
    return (await quorumlite(...args.map((arg) => arg.replace('127.0.0.1:4180', health[i]!)))).code
  }
  const get = (i: number, path: string): Promise<Response | undefined> =>
    fetch(`http://${health[i]}${path}`).catch(() => undefined)
  const statuses = async (path: string): Promise<string> => {
    const all = await Promise.all(health.map(async (_, i) => `${(await get(i, path))?.status}`))
    return all.toSorted().join()
  }

  const first = start(0)
  const refused = `${peers[2]}: the connection was refused`
  await until(
    async () => (await (await get(0, READY))?.text())?.includes(refused) === true,
    'reason for the wait',
  )
  expect(await get(0, LIVE)).toMatchObject({ status: 200 })
  expect(await get(0, READY)).toMatchObject({ status: 503 })
  expect(await runHealthCheck(0)).toBe(1)
  expect(await get(0, '/other')).toMatchObject({ status: 404 })

  await Promise.all([first, start(1), start(2)])
  await until(async () => (await statuses(READY)) === '200,200,200', 'ready nodes')
  await until(async () => (await statuses('/leader')) === '200,503,503', 'single leader')
  await until(async () => (await runHealthCheck(0)) === 0, 'passing health check')

  await Promise.all([1, 2].map((i) => cluster.nodes[i]!.kill()))
  await until(async () => (await get(0, READY))?.status === 503, 'loss of readiness')
  expect(await get(0, LIVE)).toMatchObject({ status: 200 })
}, 180_000)
