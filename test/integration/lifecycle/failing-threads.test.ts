// Threads that fail, or that do not end when they are told to. Small scripts take their place.

import { once } from 'node:events'
import { MessagePort, Worker } from 'node:worker_threads'
import { startWorker, systemClock } from '@quorumlite/runtime'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { NodeArchiver } from '../../../packages/quorumlite/src/archive/node-archiver.ts'
import { serveNodeGateway } from '../../../packages/quorumlite/src/gateway/node-gateway.ts'
import { startThread } from '../../../packages/core/sql/src/reader/start-reader-thread.ts'
import { send, startGateway } from '../http/gateway-fixture.ts'

vi.mock('@quorumlite/runtime', async (importOriginal) => {
  const runtime = await importOriginal<typeof import('@quorumlite/runtime')>()
  return { ...runtime, startWorker: vi.fn<typeof startWorker>(runtime.startWorker) }
})

afterEach(() => {
  vi.restoreAllMocks()
})

const THROWS = "throw new Error('a file is missing')"
const IGNORES_COMMANDS = "parentPort.on('message', () => {})"

function toEntry(script: string): URL {
  const module = `import { parentPort } from 'node:worker_threads'; ${script}`
  return new URL(`data:text/javascript,${encodeURIComponent(module)}`)
}

function replaceNextThread(script: string): void {
  vi.mocked(startWorker).mockImplementationOnce(
    (_, options) => new Worker(toEntry(script), options),
  )
}

function startGatewayThread(script: string): ReturnType<typeof serveNodeGateway> {
  replaceNextThread(script)
  return serveNodeGateway({ listen: '127.0.0.1:0' }, {})
}

test('a thread for SQLite that throws ends with that error', async () => {
  expect((await startThread(toEntry(THROWS), {}).ended).message).toBe('a file is missing')
})

test('a thread of the gateway that cannot be loaded fails the start, with the cause', async () => {
  await expect(startGatewayThread(THROWS)).rejects.toMatchObject({
    code: 'LISTEN_FAILED',
    message: 'could not start the gateway thread: a file is missing',
    hint: expect.stringContaining('bundle'),
  })
})

test('a thread of the gateway that does not close is terminated', async () => {
  const gateway = await startGatewayThread(
    `${IGNORES_COMMANDS}.postMessage({ notify: 'onReport', args: [{ kind: 'listening', url: ':1' }] })`,
  )
  const setTimer = vi.spyOn(systemClock, 'setTimer')
  const closed = gateway.close(0)
  const [, expire] = setTimer.mock.lastCall!
  expire()
  await expect(closed).resolves.toBeUndefined()
})

test('a thread of the archiver that does not end is terminated, and the archive is incomplete', async () => {
  replaceNextThread(IGNORES_COMMANDS)
  const node = {
    acceptConnections() {},
    emit() {},
    watchHealth: () => ({ [Symbol.dispose]() {} }),
    failed: new Promise(() => undefined),
  }
  const archiver = new NodeArchiver({ url: 'archive' }, { dataDir: 'data' })
  archiver.attach(node as never)
  await once(process, 'worker')
  const setTimer = vi.spyOn(systemClock, 'setTimer')
  const aborted = archiver.abort()
  const [, expire] = setTimer.mock.lastCall!
  expire()
  await aborted
  expect(await archiver.close({ drainMs: 0 })).toMatchObject({
    code: 'ARCHIVE_INCOMPLETE',
    message: expect.stringContaining('the service thread did not finish in time'),
  })
})

test(
  'an uncaught error in the replica worker fails the node and its gateway, not the process',
  { tags: ['nightly'] },
  async () => {
    const fixture = await startGateway({}, { threads: 'workers' })
    onTestFinished(() => fixture.close())
    const token = await fixture.tokenFor('read', 'main')
    const query = async (): Promise<number> =>
      (await send(`${fixture.url}/db/query`, token, ['select 1'])).status
    expect(await query()).toBe(200)

    // The worker gets an invalid notification in place of the call that collects the metrics.
    const invalid = { notify: 'acceptConnections', args: [null] }
    const post = Reflect.get(MessagePort.prototype, 'postMessage') as (...values: unknown[]) => void
    vi.spyOn(MessagePort.prototype, 'postMessage').mockImplementation(function (
      this: MessagePort,
      message,
      ...rest
    ) {
      post.call(this, message?.m === 'collectMetrics' ? invalid : message, ...rest)
    })
    await expect(fixture.ql.metrics()).rejects.toThrow("reading 'on'")
    expect((await fixture.ql.failed).message).toContain("reading 'on'")
    await expect.poll(query).toBe(503)
  },
)
