// Applications that are started with `--import quorumlite/register`.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { freeAddresses, generateSecret } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../architecture/sources.ts'
import { directoryOfTest } from '../lifecycle/hosting/service-process.ts'

const SINGLE = { QUORUMLITE_BOOTSTRAP: '1' }
const NIGHTLY = { tags: ['nightly'] }

function start(cwd: string, variables: Record<string, string>, ...args: string[]) {
  const standIn = join(import.meta.dirname, 'stand-in-addon.cjs')
  const child = fork(join(import.meta.dirname, 'application.cjs'), args, {
    cwd,
    execArgv: ['-r', standIn, '--import', join(ROOT, 'packages/quorumlite/lib/register.js')],
    env: { QUORUMLITE_FILE: 'app.db', QUORUMLITE_DATA: 'cluster', ...variables },
    silent: true,
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  let output = ''
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (text) => (output += text))
  const ended = once(child, 'close').then(([code, signal]) => ({
    end: (signal ?? code) as unknown,
    output,
  }))
  const receive = async (): Promise<unknown> =>
    Promise.race([once(child, 'message').then(([it]) => it as unknown), ended])
  const ready = receive()
  const run = (sql: string): Promise<unknown> => (child.send(sql), receive())
  const printed = async (text: string) => {
    await expect.poll(() => output, { timeout: 60_000, interval: 1 }).toContain(text)
  }
  return { child, ready, run, ended, printed }
}

async function createCluster() {
  const peers = await freeAddresses(3)
  const secret = join(directoryOfTest(), 'secret')
  writeFileSync(secret, generateSecret(), { mode: 0o600 })
  const directories = peers.map(() => directoryOfTest())
  const variables = { QUORUMLITE_PEERS: peers.join(), QUORUMLITE_SECRET_FILE: secret }
  const serve = (i: number) =>
    start(directories[i]!, { ...variables, QUORUMLITE_LISTEN: peers[i]! }, 'serve')
  return { directories, serve }
}

async function writeFile(directory: string, value: string): Promise<string> {
  await using db = await createTestDatabase()
  await db.execute(`create table t (v); insert into t values ('${value}')`)
  writeFileSync(join(directory, 'app.db'), await buffer(db.export()))
  return join(directory, 'app.db')
}

test('three instances migrate once, and each stops its node in order when it ends', async () => {
  const { directories, serve } = await createCluster()
  const [a, b, c] = [serve(0), serve(1), serve(2)]
  expect(await Promise.all([a.ready, b.ready, c.ready])).toEqual(['ready', 'ready', 'ready'])
  await b.run("insert into t values ('b')")
  expect(await c.run('select v from t')).toEqual([{ v: 'seed' }, { v: 'b' }])
  const stopped = expect.stringMatching(/is replicated[^]*the node has stopped/) as string
  expect(await a.run('exit')).toEqual({ end: 7, output: stopped })
  expect(await c.run("insert into t values ('c') returning v")).toEqual([{ v: 'c' }])
  b.child.kill('SIGTERM')
  expect(await b.ended).toEqual({ end: 'SIGTERM', output: stopped })
  expect(directories.filter((it) => existsSync(join(it, 'app.db')))).toEqual([])
})

test('a script takes its file over, ends by itself, and is refused once the file has changed', async () => {
  const directory = directoryOfTest()
  const file = await writeFile(directory, 'old')
  const before = readFileSync(file)
  const { end, output } = await start(directory, SINGLE).ended
  expect([end, output]).toEqual([0, expect.stringContaining('[{"v":"old"}]')])
  expect(readFileSync(file)).toEqual(before)
  const server = start(directory, SINGLE, 'serve')
  await server.ready
  await writeFile(directory, 'past the cluster')
  expect(await server.ended).toEqual({
    end: 1,
    output: expect.stringContaining('has changed') as string,
  })
})

test.each([
  [{}, 'QUORUMLITE_PEERS is missing'],
  [{ QUORUMLITE_BOOTSTRAP: '0' }, 'QUORUMLITE_PEERS is missing'],
  [{ ...SINGLE, QUORUMLITE_FILE: '' }, 'QUORUMLITE_FILE is missing'],
  [{ ...SINGLE, QUORUMLITE_MEMORY_MIB: 'much' }, 'QUORUMLITE_MEMORY_MIB is invalid'],
])('with %j it refuses to start', async (variables, message) => {
  const directory = directoryOfTest()
  const { end, output } = await start(directory, variables).ended
  expect([end, output]).toEqual([1, expect.stringContaining(message)])
  expect(existsSync(join(directory, 'cluster'))).toBe(false)
})

test.runIf(process.platform === 'linux')('it refuses to start beside an old version', async () => {
  const directory = directoryOfTest()
  const descriptor = openSync(await writeFile(directory, 'old'), 'r+')
  onTestFinished(() => closeSync(descriptor))
  const { end, output } = await start(directory, SINGLE).ended
  expect([end, output]).toEqual([1, expect.stringContaining(`is open in process ${process.pid}`)])
})

test.for(['has started', 'the node is ready', 'taking over', 'was taken over', 'is replicated'])(
  'a takeover loses nothing if the instance with the file is killed at "%s"',
  NIGHTLY,
  async (line) => {
    const { directories, serve } = await createCluster()
    await writeFile(directories[1]!, 'old')
    const [a, killed, c] = [serve(0), serve(1), serve(2)]
    await killed.printed(line)
    killed.child.kill('SIGKILL')
    await killed.ended
    const instances = [a, serve(1), c]
    await Promise.all(
      instances.map((it) => it.ready.then(() => it.run("insert into t values ('new')"))),
    )
    expect(await a.run('select group_concat(v) as v from t')).toEqual([{ v: 'old,new,new,new' }])
  },
)
