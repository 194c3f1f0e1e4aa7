// The command line in a fleet of two processes, each a cluster of one node.

import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { FleetClient } from '../../../packages/extensions/fleet/src/fleet-client.ts'
import { quorumlite, quorumliteWith } from '../../support/command-line.ts'
import { ServedFleet } from '../../support/served-fleet.ts'

let world: ServedFleet
let nodes: NodeSubprocess[] = []

const connection = (cluster: string): string[] => [
  '--connect',
  world.addressOf(cluster),
  '--secret',
  world.secretFile,
]

/** Runs a command against one cluster, and returns its output if it succeeds. */
async function at(cluster: string, command: string, ...args: string[]): Promise<string> {
  const { code, out, err } = await quorumlite(command, ...connection(cluster), ...args)
  if (code !== 0) throw new Error(`exit code ${code}: ${out} ${err}`)
  return out
}

function start(cluster: string, ...flags: string[]): Promise<NodeSubprocess> {
  const own = ['--data', join(world.directory, cluster), '--listen', world.addressOf(cluster)]
  const shared = [
    '--bootstrap',
    '--secret',
    world.secretFile,
    '--archive',
    join(world.directory, 'archive'),
  ]
  return NodeSubprocess.start([...own, ...shared, ...flags])
}

function startSecond(): Promise<NodeSubprocess> {
  return start('c2', '--fleet-home', world.addressOf('c1'), '--fleet-cluster', 'c2')
}

beforeAll(async () => {
  world = await ServedFleet.prepare()
  nodes = await Promise.all([start('c1', '--fleet'), startSecond()])
  await untilSucceeds(async () =>
    expect(await at('c1', 'fleet')).toContain('2 clusters, no problems'),
  )
})

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.kill()))
  await world[Symbol.asyncDispose]()
})

test('commands about databases and permissions reach the whole fleet from any cluster', async () => {
  await at('c2', 'databases', 'create', 'shop')
  expect(await at('c1', 'fleet', 'move', 'shop', 'c2')).toBe('shop is on cluster c2')
  await at('c1', 'sql', '--db', 'shop', "create table t (v); insert into t values ('kept')")
  expect(await at('c2', 'databases')).toMatch(/^main .* c1\nshop .* c2$/m)
  const file = join(world.directory, 'shop.db')
  await at('c1', 'export', '--db', 'shop', file)
  await at('c2', 'load', '--db', 'loaded', file)
  expect(await at('c1', 'sql', '--db', 'loaded', 'select v from t')).toContain('kept')

  await at('c2', 'principals', 'grant', 'app', 'read', 'shop')
  vi.stubEnv('QUORUMLITE_TOKEN', await at('c2', 'tokens', 'create', 'app'))
  onTestFinished(() => void vi.unstubAllEnvs())
  const home = ['--connect', world.addressOf('c1')]
  expect((await quorumlite('sql', ...home, '--db', 'shop', 'select v from t')).out).toContain(
    'kept',
  )
  for (const action of [
    ['status'],
    ['plan'],
    ['move', 'shop', 'c1'],
    ['drain', 'c2'],
    ['policy', 'off'],
  ])
    expect((await quorumlite('fleet', ...home, ...action)).err).toContain('PERMISSION_DENIED')
})

test('status stays with its cluster and names it, and each cluster has its own archive', async () => {
  expect(await at('c2', 'status')).toMatch(/1 of 1 node responding.*this is cluster c2 in a fleet/s)
  await expect.poll(() => existsSync(join(world.directory, 'archive/clusters/c2'))).toBe(true)
})

test('backup and restore work with the databases of another cluster', async () => {
  const url = join(world.directory, 'backup')
  await at('c1', 'backup', url)
  await at('c1', 'restore', url, '--db', 'shop', '--as', 'restored')
  expect(await at('c2', 'sql', '--db', 'restored', 'select v from t')).toContain('kept')
})

test('fleet moves, pins, mirrors and drains, and explains what it has done', async () => {
  await at('c1', 'databases', 'create', 'big')
  await at('c1', 'fleet', 'move', 'big', 'c1')
  await at('c1', 'sql', '--db', 'big', 'create table t as select zeroblob(8000000)')
  const progress: string[] = []
  const io = { progress: (line: string) => void progress.push(line) }
  const moved = await quorumliteWith(
    io,
    'fleet',
    ...connection('c1'),
    'move',
    'big',
    'c2',
    '--pin',
    '--json',
  )
  expect(JSON.parse(moved.out)).toEqual({ database: 'big', cluster: 'c2', done: true })
  expect(progress.at(-1)).toMatch(/^\w+: [\d.]+ ([KM]i)?B of [\d.]+ ([KM]i)?B$/)
  expect(await at('c1', 'fleet', 'status')).toMatch(/^big +c1 +c2 +done .* it was requested$/m)

  await at('c1', 'fleet', 'global', 'main')
  await at('c1', 'fleet', 'policy', 'suggest')
  // If the home is slow to answer, the command shows what c2 has learned so far.
  await expect.poll(() => at('c2', 'fleet')).toContain('balance: suggest; global databases: main')
  await at('c1', 'fleet', 'global', 'main', '--off')
  expect(await at('c1', 'fleet', 'plan')).toBe('nothing to move')

  await expect(at('c1', 'fleet', 'drain', 'c2')).rejects.toThrow('has pinned databases: big')
  await at('c1', 'fleet', 'move', 'big', 'c2', '--no-pin')
  expect(await at('c1', 'fleet', 'drain', 'c2', '--no-wait')).toBe('c2 is draining')
  await expect.poll(() => at('c1', 'fleet'), { interval: 500 }).toMatch(/^c2 +draining +0 /m)
  await at('c1', 'fleet', 'undrain', 'c2')
  expect(JSON.parse(await at('c1', 'fleet', '--json'))).toMatchObject({
    clusters: [{ state: 'serving' }, { state: 'serving' }],
    globals: [],
  })
})

test('fleet cancel says where the database stays', async () => {
  // Only virtual time can hold a move open, so fleet/operations.test.ts checks the effect of the call.
  const cancelMove = vi.spyOn(FleetClient.prototype, 'cancelMove')
  expect(await at('c2', 'fleet', 'cancel', 'big')).toBe('big remains on cluster c1')
  expect(cancelMove).toHaveBeenCalledWith('big', expect.anything())
})

test('fleet plan lists the moves and the obstacles', async () => {
  // The balancer plans moves only for clusters with a high utilization.
  const plan = vi.spyOn(FleetClient.prototype, 'plan').mockResolvedValue({
    moves: [{ database: 'big', from: 'c1', to: 'c2', reason: 'c1 is full' }],
    obstacles: ['shop is pinned'],
  })
  onTestFinished(() => plan.mockRestore())
  expect(await at('c1', 'fleet', 'plan')).toMatch(/^big +c1 +c2 +c1 is full\n! shop is pinned$/m)
})

test('fleet drain shows what it is waiting for', async () => {
  // A real drain takes more than a minute.
  const drain = vi.spyOn(FleetClient.prototype, 'drain').mockImplementation(async (_, options) => {
    options?.onProgress?.({ databases: 2, obstacles: ['c1 is\x1b full'] })
    options?.onProgress?.({ databases: 0, obstacles: [] })
  })
  onTestFinished(() => drain.mockRestore())
  const progress: string[] = []
  const io = { progress: (line: string) => void progress.push(line) }
  const { out } = await quorumliteWith(io, 'fleet', ...connection('c1'), 'drain', 'c2')
  expect(out).toBe('c2 is drained')
  expect(progress).toEqual([
    expect.stringMatching(/^2 databases left; c1 is.* full$/),
    'all databases moved; waiting for the remaining clients',
  ])
  expect(progress.join()).not.toContain('\x1b')
})

test('two clusters are not dissolved', async () => {
  await expect(at('c1', 'fleet', 'dissolve')).rejects.toThrow(/drain/i)
})

test('fleet status fails, and names the cluster that does not answer', async () => {
  await nodes[1]!.kill()
  const { code, out } = await quorumlite('fleet', ...connection('c1'))
  expect([code, out]).toEqual([1, expect.stringContaining('! cluster c2 is not responding')])
})

test('fleet replace lets an empty node take the place of the lost cluster', async () => {
  rmSync(join(world.directory, 'c2'), { recursive: true })
  nodes[1] = await startSecond()
  const status = async (): Promise<string> => (await quorumlite('fleet', ...connection('c1'))).out
  await expect.poll(status, { interval: 500 }).toContain('fleet replace c2')
  const replaced = await at('c1', 'fleet', 'replace', 'c2', '--at', world.addressOf('c2'))
  expect(replaced).toMatch(/^c2 +serving /m)
  expect(await at('c1', 'fleet', 'move', 'shop', 'c2')).toBe('shop is on cluster c2')
  expect(await at('c2', 'sql', '--db', 'shop', 'select v from t')).toContain('kept')
})

test('a cluster without a fleet, and wrong flags of start, get an explanation', async () => {
  await world.open('c3', { fleet: false })
  expect((await quorumlite('fleet', ...connection('c3'))).err).toContain('not part of a fleet')
  vi.stubEnv('QUORUMLITE_FLEET_PEERS', 'a:1,b:1')
  onTestFinished(() => void vi.unstubAllEnvs())
  const { code, err } = await quorumlite('start', '--data', join(world.directory, 'unused'))
  expect([code, err]).toEqual([2, expect.stringContaining('at least three addresses')])
})
