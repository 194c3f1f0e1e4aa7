import type { Database } from '@quorumlite/client'
import {
  deliverWebhook,
  disableChanges,
  enableChanges,
  listWebhooks,
  removeWebhook,
  type WebhookInfo,
  type WebhookOptions,
} from '@quorumlite/feed'
import type { QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { storeCursor } from '../../../packages/extensions/feed/src/capture/stored-cursors.ts'
import { startTenants } from '../access/tenants.ts'
import { recoverMachine } from '../recovery/support.ts'
import { SIGNING_SECRET, sleep, type WebhookBody } from './consumers.ts'

interface Request {
  readonly process: number
  readonly id: string
  readonly body: string
  readonly values: unknown[]
  readonly atMs: number
}

async function setUp(nodes = 1) {
  const tenants = await startTenants({ nodes })
  const { cluster, root, run } = tenants
  const db = root.database('shop')
  await run(enableChanges(db))
  const token = await tenants.tokenFor('service', 'write-data', 'shop')
  const requests: Request[] = []
  const errors: QuorumliteError[] = []
  const receiver = { answer: (_signal: AbortSignal) => Promise.resolve(new Response()) }
  let processes = 0
  const start = async (options: Partial<WebhookOptions> = {}, from?: Database) => {
    const process = processes++
    const fetch = (_url: string, { headers, body, signal }: RequestInit): Promise<Response> => {
      const { batches } = (JSON.parse(body as string) as WebhookBody).data
      const values = batches.flatMap((it) =>
        it.changes.map((change) => (change.op === 'insert' ? change.after['v'] : change.op)),
      )
      const id = new Headers(headers).get('webhook-id')!
      requests.push({ process, id, body: body as string, values, atMs: cluster.clock.nowMs() })
      return receiver.answer(signal!)
    }
    const base = { name: 'search', url: 'https://receiver.test/', secret: SIGNING_SECRET, fetch }
    const onError = (error: QuorumliteError): void => void errors.push(error)
    const client = from ?? (await tenants.connect(token))
    return run(deliverWebhook(client, { ...base, onError, ...options }))
  }
  const insert = (v: number) => run(db.execute('insert into t values (?)', [v]))
  const until = (count: number) =>
    cluster.until(() => requests.length >= count, `${count} requests`, 300_000)
  return { ...tenants, db, requests, errors, receiver, start, insert, until }
}

const never = (signal: AbortSignal): Promise<Response> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))))

test('of three processes one sends, each change once and in order, and an idle webhook writes nothing', async () => {
  const { cluster, root, run, requests, receiver, start, insert } = await setUp()
  receiver.answer = () => sleep(cluster.clock, 300).then(() => new Response())
  for (let i = 0; i < 3; i++) await start()
  const values = Array.from({ length: 60 }, (_, i) => i)
  for (const v of values) {
    await insert(v)
    await cluster.clock.advance(v % 20 === 19 ? 8000 : 100)
  }
  expect(requests.flatMap((it) => it.values)).toEqual(values)
  expect(new Set(requests.map((it) => it.process)).size).toBe(1)
  expect(requests.length).toBeLessThan(30)
  const before = await run(root.databases())
  await cluster.clock.advance(60_000)
  expect(await run(root.databases())).toEqual(before)
})

test('when the sender dies within a request, another one sends the same message after the lease', async () => {
  const { requests, receiver, start, insert, until } = await setUp()
  const killer = new AbortController()
  await start({ signal: killer.signal })
  receiver.answer = never
  await insert(1)
  await until(1)
  await start()
  await insert(2)
  killer.abort()
  receiver.answer = () => Promise.resolve(new Response())
  await until(3)
  const [first, second, third] = requests as [Request, Request, Request]
  expect(second).toMatchObject({ process: 1, id: first.id, body: first.body })
  expect(second.atMs - first.atMs).toBeGreaterThan(15_000)
  expect(third.values).toEqual([2])
})

test('close waits for the answer, so that the next process sends nothing twice', async () => {
  const { cluster, run, requests, receiver, start, insert, until } = await setUp()
  receiver.answer = () => sleep(cluster.clock, 1000).then(() => new Response())
  const first = await start()
  await insert(1)
  await until(1)
  await run(first.close())
  await insert(2)
  await start()
  await until(2)
  expect(requests.map((it) => it.values)).toEqual([[1], [2]])
})

test(
  'a message is repeated with growing pauses, and its error is visible until it is accepted',
  { tags: ['nightly'] },
  async () => {
    const { cluster, db, run, requests, errors, receiver, start, insert, until } = await setUp()
    await start({ timeoutMs: 1000 })
    await start({ timeoutMs: 1000 })
    receiver.answer = () => Promise.resolve(new Response(null, { status: 302 }))
    await insert(1)
    await until(6)
    await insert(2)
    const pause = (i: number): number => requests[i]!.atMs - requests[i - 1]!.atMs
    expect(pause(5)).toBeGreaterThan(4 * pause(1))
    receiver.answer = () =>
      Promise.resolve(new Response(null, { status: 429, headers: { 'retry-after': '200' } }))
    await until(7)
    receiver.answer = never
    await until(8)
    expect(pause(7)).toBeGreaterThan(200_000)
    await cluster.clock.advance(1100)
    const message = 'the receiver did not respond within 1000 ms'
    expect(await run(listWebhooks(db))).toMatchObject([
      { name: 'search', error: { message, attempts: 8 } },
    ])
    expect(errors[0]).toMatchObject({
      code: 'DELIVERY_DELAYED',
      message: expect.stringContaining('status 302') as string,
    })
    receiver.answer = () => Promise.resolve(new Response())
    await until(10)
    expect(new Set(requests.slice(0, 9).map(({ process, body }) => process + body)).size).toBe(1)
    expect(requests[9]!.values).toEqual([2])
    expect((await run(listWebhooks(db)))[0]!.error).toBeUndefined()
  },
)

test('status 410 stops every process, also after a restart, and another URL misses nothing', async () => {
  const { cluster, db, run, requests, receiver, start, insert, until } = await setUp()
  const deliveries = [await start(), await start()]
  receiver.answer = () => Promise.resolve(new Response(null, { status: 410 }))
  await insert(1)
  await until(1)
  await insert(2)
  deliveries.push(await start())
  for (const { failed } of deliveries) expect((await run(failed)).code).toBe('WEBHOOK_GONE')
  await cluster.clock.advance(30_000)
  expect(requests).toHaveLength(1)
  expect(await run(listWebhooks(db))).toMatchObject([{ error: { code: 'WEBHOOK_GONE' } }])
  receiver.answer = () => Promise.resolve(new Response())
  await start({ url: 'https://successor.test/' })
  await until(3)
  expect(requests.map((it) => it.values)).toEqual([[1], [1], [2]])
})

test('the expiry of delivered changes sends nothing, and keeps the cursor valid', async () => {
  const { cluster, db, run, requests, errors, start, insert } = await setUp()
  await run(enableChanges(db, { keepMs: 5000 }))
  for (const v of [1, 2, 3]) {
    const deliveries = [await start(), await start()]
    await insert(v)
    await cluster.clock.advance(12_000)
    if (v > 1) for (const delivery of deliveries) await run(delivery.close())
  }
  expect(requests.map((it) => it.values)).toEqual([[1], [2], [3]])
  expect(errors).toEqual([])
})

test('it ends with its client, also within a pause', async () => {
  const { cluster, receiver, start, insert, until } = await setUp()
  const client = await cluster.connect({ database: 'shop' })
  const { failed } = await start({}, client)
  receiver.answer = () =>
    Promise.resolve(new Response(null, { status: 503, headers: { 'retry-after': '600' } }))
  await insert(1)
  await until(1)
  await cluster.clock.advance(100)
  await cluster.run(client.close())
  expect(await cluster.run(failed, 1000)).toMatchObject({ code: 'CLOSED' })
})

test('a snapshot and a large commit are sent in bodies of bounded size', async () => {
  const { cluster, db, run, requests, start } = await setUp()
  const fill =
    'with recursive n(i) as (select 1 union all select i + 1 from n where i < 300) insert into t select i from n'
  await run(db.execute(fill))
  await start({ after: 'snapshot', bodyBytesMax: 2000 })
  await cluster.clock.advance(2000)
  await run(db.execute(fill))
  await cluster.clock.advance(2000)
  const values = Array.from({ length: 300 }, (_, i) => i + 1)
  expect(requests.flatMap((it) => it.values)).toEqual(['reset', 'reload', ...values, ...values])
  expect(Math.max(...requests.map(({ body }) => body.length))).toBeLessThanOrEqual(2000)
  expect(new Set(requests.map(({ id }) => id)).size).toBe(requests.length)
})

test('another process continues in the middle of a commit', async () => {
  const { db, run, requests, receiver, start, until } = await setUp()
  const options = { bodyBytesMax: 65_536 }
  receiver.answer = () =>
    Promise.resolve(new Response('', { status: requests.length > 1 ? 500 : 200 }))
  const first = await start(options)
  const values = Array.from({ length: 9 }, (_, i) => `${i}`.repeat(20_000) + 'x')
  await run(
    db.executeMany(
      'insert into t values (?)',
      values.map((v) => [v]),
    ),
  )
  await until(2)
  await run(first.close())
  requests.length = 1
  receiver.answer = () => Promise.resolve(new Response())
  await start(options)
  await until(3)
  expect(requests.flatMap((it) => it.values)).toEqual(values)
})

test('a lost cursor ends the delivery, also after a restart, until the webhook is removed', async () => {
  const { db, run, requests, errors, start, insert, until } = await setUp()
  await run((await start()).close())
  await run(disableChanges(db))
  await run(enableChanges(db))
  await insert(1)
  expect(await run((await start()).failed)).toMatchObject({ code: 'CURSOR_INVALID' })
  expect(errors).toMatchObject([{ code: 'CURSOR_INVALID' }])
  expect(await run(listWebhooks(db))).toMatchObject([{ error: { code: 'CURSOR_INVALID' } }])
  expect([await run(removeWebhook(db, 'search')), await run(removeWebhook(db, 'search'))]).toEqual([
    true,
    false,
  ])
  const delivery = await start()
  await insert(2)
  await until(1)
  await run(removeWebhook(db, 'search'))
  await insert(3)
  expect(await run(delivery.failed)).toMatchObject({ code: 'CURSOR_INVALID' })
  expect(requests.map((it) => it.values)).toEqual([[2]])
})

test('it does not go on after a recovery that has lost a delivered commit, and its cursor', async () => {
  const { cluster, root, run, requests, start, insert, until } = await setUp(3)
  // A recovery ends all tokens.
  const delivery = await start({}, root.database('shop'))
  await cluster.clock.advance(200)
  cluster.crash(2)
  await insert(1)
  await until(1)
  await cluster.clock.advance(200)
  for (const i of [0, 1]) cluster.crash(i)
  await recoverMachine(cluster, 2)
  await cluster.startNode(2)
  const db = (await cluster.connect()).database('shop')
  await run(db.execute('insert into t values (2)'))
  for (const { failed } of [delivery, await start({}, db)])
    expect(await run(failed)).toMatchObject({ code: 'CURSOR_INVALID' })
  expect(requests.map((it) => it.values)).toEqual([[1]])
})

test('in an older copy of its database, it goes on only after a cursor that fits', async () => {
  const { root, db, run, requests, start, insert, until } = await setUp()
  const delivery = await start({}, db)
  const [{ cursor }] = (await run(listWebhooks(db))) as [WebhookInfo]
  await run(root.copyDatabase('shop', 'earlier'))
  await insert(1)
  await until(1)
  await run(delivery.close())
  await run(root.dropDatabase('shop'))
  await run(root.copyDatabase('earlier', 'shop'))
  await insert(2)
  expect(await run((await start({}, db)).failed)).toMatchObject({ code: 'CURSOR_INVALID' })
  await run(removeWebhook(db, 'search'))
  const refused = start({ after: requests[0]!.id }, db)
  await expect(refused).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
  await start({ after: cursor }, db)
  await until(2)
  expect(requests.map((it) => it.values)).toEqual([[1], [2]])
})

test.each(['{', 'null', '{"cursor":1}'])(
  'a forged state %s ends it, and no process',
  async (value) => {
    const { db, run, start } = await setUp()
    await run(storeCursor(db, 'webhook:search', { expected: undefined, value }))
    const delivery = await start()
    expect(await run(delivery.failed)).toMatchObject({ code: 'INVALID_ARGUMENT' })
    await run(delivery.close())
    expect(await run(listWebhooks(db))).toMatchObject([{ error: { code: 'MALFORMED' } }])
  },
)

test('it needs the role write, a feed, and valid options, and errors show no secret', async () => {
  const { root, start, connect, tokenFor } = await setUp()
  const reader = await connect(await tokenFor('reader', 'read', 'shop'))
  await expect(start({}, reader)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  await expect(start({}, root.database('bank'))).rejects.toMatchObject({
    code: 'CHANGES_NOT_ENABLED',
  })
  for (const options of [
    { secret: 'hunter2' },
    { secret: [] },
    { url: 'https://a:hunter2@b/' },
    { headers: { a: 'hunter2\nb' } },
    { name: 'a b' },
  ])
    await expect(start(options)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.not.stringContaining('hunter2') as string,
    })
})
