// Threads that fail, or that do not end when they are told to. Small scripts take their place.

import { once } from 'node:events'
import { MessagePort, Worker } from 'node:worker_threads'
import { startWorker, systemClock } from '@quorumlite/runtime'
import { openStorage } from '@quorumlite/storage'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { NodeArchiver } from '../../../packages/quorumlite/src/archive/node-archiver.ts'
import { serveNodeGateway } from '../../../packages/quorumlite/src/gateway/node-gateway.ts'
import { startThread } from '../../../packages/core/sql/src/reader/start-reader-thread.ts'
import { directoryForTest } from '../../support/directories.ts'
import { entry } from '../../unit/storage/model.ts'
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

function startArchiver(emit: (event: unknown) => void = () => undefined): NodeArchiver {
  const node = {
    acceptConnections() {},
    emit,
    watchHealth: () => ({ [Symbol.dispose]() {} }),
    failed: new Promise(() => undefined),
  }
  const archiver = new NodeArchiver({ url: 'archive' }, { dataDir: 'data' })
  archiver.attach(node as never)
  return archiver
}

test('a thread for SQLite that throws ends with that error', async () => {
  expect((await startThread(toEntry(THROWS), {}).ended).message).toBe('a file is missing')
})

test('a thread of the journal that throws fails its write, and another one takes its place', async () => {
  const location = directoryForTest('journal')
  const append = { hardState: { term: 1, vote: 1, commit: 0 }, entries: [entry(1, 1, 0)] }
  const storage = await openStorage({ location })
  vi.spyOn(Worker.prototype, 'postMessage').mockImplementationOnce(function (this: Worker) {
    // The thread throws, because it expects an array.
    this.postMessage(null)
  })
  await expect(storage.replica.append(append)).rejects.toMatchObject({
    code: 'NODE_FAILED',
    message: expect.stringMatching(/the journal thread exited: .*not iterable/),
  })
  await storage.close()
  const reopened = await openStorage({ location })
  onTestFinished(() => reopened.close())
  await reopened.replica.append(append)
  expect(reopened.replica.lastIndex()).toBe(1)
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

test('a thread of the archiver that throws is reported, and starts again', async () => {
  replaceNextThread(THROWS)
  replaceNextThread("parentPort.on('message', ({ notify }) => notify === 'stop' && process.exit())")
  const events: unknown[] = []
  const archiver = startArchiver((event) => events.push(event))
  await once(process, 'worker')
  await once(process, 'worker')
  await archiver.abort()
  expect(events).toEqual([
    { kind: 'archiveFailed', message: 'the archiver failed and is restarting: a file is missing' },
  ])
})

test('a thread of the archiver that does not end is terminated, and the archive is incomplete', async () => {
  replaceNextThread(IGNORES_COMMANDS)
  const archiver = startArchiver()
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
