// Devices with real files, sockets and processes.

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { defineMutations } from '@quorumlite/sync'
import { file, openSynced } from '@quorumlite/sync/node'
import { createSyncHandler } from '@quorumlite/sync/server'
import { open, type Quorumlite } from 'quorumlite'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ROOT } from '../../architecture/sources.ts'

const ADD = 'update counter set n = n + 1'
const mutations = defineMutations({ add: (tx) => tx.execute(ADD) })
const directory = makeDirectory('sync')
const server = createServer()
const offline = (): Promise<never> => Promise.reject(new TypeError('offline'))
let ql: Quorumlite
let url: string

beforeAll(async () => {
  ql = await open({ dataDir: join(directory, 'node'), bootstrap: true, threads: 'inline' })
  const handler = createSyncHandler(ql.client, {
    mutations,
    tables: ['counter'],
    requestsPerUserMax: 5,
    authorize: (_, { name, incoming }) =>
      incoming && { database: name, user: 'ann', canWrite: true },
  })
  await once(server.on('request', handler.listener).listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/any/path/`
})

afterAll(async () => {
  server.close().closeAllConnections()
  await ql.close()
  removeDirectory(directory)
})

async function createCounter(
  name: string,
): Promise<Parameters<typeof openSynced<typeof mutations>>[0]> {
  await ql.client.createDatabase(name)
  await ql.client.database(name).execute('create table counter (n); insert into counter values (0)')
  return { url, name, mutations, storage: file(directory) }
}

test('a process that is killed has locked its files until then, and loses no mutation', async () => {
  const options = await createCounter('killed')
  const program = `import { file, openSynced } from '@quorumlite/sync/node'
    const mutations = { add: (tx) => tx.execute('${ADD}') }
    const db = await openSynced({ url: '${url}', name: 'killed', mutations, storage: file(process.argv[1]) })
    for (let count = 1; count <= 2000; count++) {
      await db.mutate.add()
      console.log(count)
      await new Promise((resolve) => setTimeout(resolve, 1))
    }`
  const args = ['--input-type=module', '--eval', program, directory]
  await using child = Subprocess.node(args, { cwd: ROOT })
  await child.waitForOutput(/^40\n/m, 'stdout')
  const refusal = await openSynced(options).catch((error: unknown) => error)
  await child.kill()
  expect(refusal).toMatchObject({ code: 'STORAGE_LOCKED' })
  await child.closed
  const acknowledged = Number(child.stdout.trimEnd().split('\n').at(-1))

  const before = await openSynced({ ...options, fetch: offline })
  const [row] = await before.query<{ n: number }>('select n from counter')
  await before.close()
  expect(row!.n - acknowledged).toBeOneOf([0, 1])
  await using after = await openSynced(options)
  await expect.poll(() => after.status.pending).toBe(0)
  expect([...(await ql.client.database('killed').query('select n from counter'))]).toEqual([row])
})

const CONTAINER = ['--map-root-user', '--mount']
const hasContainers = spawnSync('unshare', [...CONTAINER, '--net', 'true']).status === 0

test.runIf(hasContainers)(
  'the lock holds for containers if they share the volume',
  { tags: ['linux'] },
  async () => {
    const volume = join(directory, 'v'.repeat(120))
    const options = { url, name: 'shared', mutations, storage: file(volume), fetch: offline }
    // The program ends without closing its device, as after a crash.
    const program = `import { file, openSynced } from '@quorumlite/sync/node'
    const options = { url: '${url}', name: 'shared', mutations: {}, storage: file('${volume}') }
    process.stdout.write(await openSynced(options).then(() => 'open', (error) => error.code))
    process.kill(process.pid, 'SIGKILL')`
    const node = [process.execPath, '--input-type=module', '--eval', program]
    const openInContainer = (...args: string[]): string =>
      spawnSync('unshare', [...CONTAINER, ...args, ...node], { cwd: ROOT, encoding: 'utf8' }).stdout
    const withOwnVolume = ['sh', '-c', 'mount -t tmpfs none "$0" && exec "$@"', volume]

    await using first = await openSynced(options)
    expect.soft(openInContainer('--net')).toBe('STORAGE_LOCKED')
    expect.soft(openInContainer(...withOwnVolume)).toBe('open')
    await first.close()
    expect(openInContainer('--net')).toBe('open')
    await (await openSynced(options)).close()
    expect(readdirSync(join(volume, 'shared'))).toEqual(['queue.db'])
  },
)

test('a device works in a directory with a long path, and its errors name that path', async () => {
  const deep = join(directory, 'é ?#%'.repeat(30), 'x'.repeat(200), 'y'.repeat(200))
  const options = { ...(await createCounter('deep')), storage: file(deep) }
  const first = await openSynced(options)
  await (
    await first.mutate.add()
  ).settled
  await first.close()
  await using second = await openSynced({ ...options, fetch: offline })
  expect(await second.query('select n from counter')).toEqual([{ n: 1 }])

  const blocked = join(deep, 'blocked', 'queue.db')
  mkdirSync(blocked, { recursive: true })
  await expect(openSynced({ ...options, name: 'blocked' })).rejects.toMatchObject({
    code: 'STORAGE_FAILED',
    message: expect.stringContaining(blocked) as unknown,
  })
})

test('a damaged copy is fetched again, the queue stays, and clear leaves no copy', async () => {
  const options = await createCounter('damaged')
  let isOnline = true
  const first = await openSynced({
    ...options,
    fetch: (...args) => (isOnline ? fetch(...args) : offline()),
  })
  await first.query('select 1')
  isOnline = false
  await first.mutate.add()
  await first.close()
  writeFileSync(join(directory, 'damaged', 'data-0.db'), 'x'.repeat(8192))

  await using second = await openSynced({
    ...options,
    fetch: (...args) => (isOnline ? fetch(...args) : offline()),
  })
  expect(second.status).toMatchObject({ pending: 1, syncedAt: undefined })
  isOnline = true
  second.reconnect()
  expect(await second.query('select n from counter')).toEqual([{ n: 1 }])

  isOnline = false
  await second.clear()
  expect(readdirSync(join(directory, 'damaged')).filter((it) => it.startsWith('data'))).toEqual([])
})

test('a device whose files are deleted says so, and accepts no mutation', async () => {
  await using device = await openSynced(await createCounter('deleted'))
  await device.mutate.add()
  rmSync(join(directory, 'deleted'), { recursive: true })
  await expect(device.mutate.add()).rejects.toThrow('files were deleted')
  expect(device.status.error).toMatchObject({ code: 'STORAGE_FAILED' })
})

test('a stream whose socket is closed no longer counts against its user', async () => {
  await using device = await openSynced(await createCounter('restless'))
  for (let i = 0; i < 8; i++) {
    await expect.poll(() => device.status.online, { interval: 5 }).toBe(true)
    device.reconnect()
    expect(device.status.online).toBe(false)
  }
})

test('streams that wait behind another one end with their socket', async () => {
  await createCounter('pipelined')
  const { port, pathname } = new URL(url)
  const path = `${pathname}pull?protocol=2&name=pipelined&device=a`
  const accepted = once(server, 'connection')
  const socket = connect(Number(port), '127.0.0.1')
  socket.write(`GET ${path} HTTP/1.1\r\nhost: service\r\n\r\n`.repeat(5))
  await once(socket, 'data')
  socket.destroy()
  const [peer] = (await accepted) as [Socket]
  await new Promise((resolve) => peer.once('close', resolve))

  const pulls = await Promise.all([1, 2, 3].map(() => fetch(new URL(path, url))))
  for (const { body } of pulls) await body!.cancel()
  expect(pulls.map(({ status }) => status)).toEqual([200, 200, 200])
})

test('a mutation that calls its own device fails, while other callers wait in the queue', async () => {
  let nested: () => Promise<unknown>
  await using device = await openSynced({
    ...(await createCounter('nested')),
    mutations: defineMutations({
      async add(tx): Promise<void> {
        await tx.execute(ADD)
        await nested()
      },
    }),
  })
  const read = (): Promise<unknown> => device.query('select n from counter')
  const ofQueue = [() => device.pending(), () => device.discard('a'), () => device.dismiss('a')]
  for (nested of [read, () => device.mutate.add(), () => device.clear(), ...ofQueue])
    await expect(device.mutate.add()).rejects.toMatchObject({ code: 'STATEMENT_REFUSED' })

  let end: (() => void) | undefined
  nested = () => new Promise<void>((resolve) => (end = resolve))
  const adding = device.mutate.add()
  await expect.poll(() => end).toBeDefined()
  const reading = read()
  nested = () => Promise.resolve()
  end!()
  await adding
  expect(await reading).toEqual([{ n: 1 }])
})

test('a name cannot lead out of the directory', async () => {
  for (const name of ['..', '../other', '', 'a/b'])
    await expect(
      openSynced({ url, name, mutations, storage: file(directory) }),
    ).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
})

test('a body without an end is refused after the limit', async () => {
  await createCounter('flooded')
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new Uint8Array(2 ** 20 + 1)),
  })
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
    duplex: 'half',
  } as const
  const stop = new AbortController()
  const response = await fetch(`${url}push?protocol=2&name=flooded&device=a`, {
    ...init,
    signal: stop.signal,
  })
  expect(await response.json()).toMatchObject({ error: { code: 'REQUEST_TOO_LARGE' } })
  stop.abort()
})

test('a closed handler ends the connections of devices, so that its server can close', async () => {
  const handler = createSyncHandler(ql.client, {
    mutations,
    tables: ['counter'],
    authorize: () => ({ database: 'main', user: 'ann', canWrite: true }),
  })
  await using closing = createServer(handler.listener).listen(0, '127.0.0.1')
  await once(closing, 'listening')
  await handler.close()
  const { port } = closing.address() as AddressInfo
  const { status, headers } = await fetch(
    `http://127.0.0.1:${port}/pull?protocol=2&name=a&device=b`,
  )
  expect([status, headers.get('connection')]).toEqual([503, 'close'])
})
