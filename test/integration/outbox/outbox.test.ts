import { type Client, type Database, sql } from '@quorumlite/client'
import {
  deliverMessages,
  message,
  type MessageDeliveryOptions,
  type MessageHandlers,
  OUTBOX_SCHEMA,
} from '@quorumlite/feed'
import { QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RemoteDatabase } from '../../../packages/core/client/src/remote-database.ts'
import { startTenants } from '../access/tenants.ts'

async function setUp() {
  const tenants = await startTenants({ nodes: 1, node: { limits: { trailingEntries: 1 } } })
  const { cluster, root, run } = tenants
  const [shop, bank] = [root.database('shop'), root.database('bank')]
  for (const db of [root, shop, bank]) await run(db.execute(OUTBOX_SCHEMA))
  await run(root.execute('create table log (source, v primary key)'))
  const errors: QuorumliteError[] = []
  const add = vi.fn((v: unknown, from: string) => ({
    database: 'main',
    statements: [sql`insert into log values (${from}, ${v as number})`],
  }))
  const start = async (
    handlers: MessageHandlers = { add },
    options: MessageDeliveryOptions = {},
    given?: Client,
  ) => {
    const client = given ?? (await cluster.connect())
    const onError = (error: QuorumliteError): void => void errors.push(error)
    return run(deliverMessages(client, handlers, { onError, ...options }))
  }
  const send = (db: Database, ...values: unknown[]) =>
    run(db.batch(values.map((v) => message(db, 'add', v))))
  /** Reads a column after the deliverers have had two seconds. */
  const settled = async (db: Database, text: string) => {
    await cluster.clock.advance(2000)
    return (await run(db.query(text, [], { values: true }))).flat()
  }
  const log = () => settled(root, 'select v from log order by rowid')
  const outbox = (db: Database) => settled(db, 'select error from quorumlite_outbox order by rowid')
  return { ...tenants, shop, bank, errors, add, start, send, settled, log, outbox }
}

test('messages from before and after the start arrive, and those of a rollback do not', async () => {
  const { run, shop, errors, start, send, log, outbox } = await setUp()
  await send(shop, 1, 2)
  await start()
  await run(shop.transaction((tx) => tx.execute(message(shop, 'add', 3)), { concurrent: true }))
  await expect(run(shop.batch([message(shop, 'add', 4), 'nonsense']))).rejects.toThrow('syntax')
  expect(await log()).toEqual([1, 2, 3])
  expect(await outbox(shop)).toEqual([])
  expect(errors).toEqual([])
})

test('a failing message is parked and reported once, and arrives when its error is cleared', async () => {
  const { root, run, shop, errors, start, send, log, outbox } = await setUp()
  await start()
  await start()
  await send(shop, 1, 1, 2)
  expect(await log()).toEqual([1, 2])
  expect(await outbox(shop)).toEqual(['CONSTRAINT_PRIMARYKEY'])
  expect(errors).toMatchObject([{ code: 'MESSAGE_PARKED', cause: { details: { table: 'log' } } }])
  await run(root.execute('delete from log where v = 1'))
  await run(shop.execute('update quorumlite_outbox set error = null'))
  expect(await log()).toEqual([2, 1])
  expect(await outbox(shop)).toEqual([])
})

test('a backlog is delivered in few transactions, around messages that fail or have arrived', async () => {
  const { root, run, shop, errors, start, send, log, outbox } = await setUp()
  const values = Array.from({ length: 1000 }, (_, v) => v)
  await send(shop, ...values.slice(0, 700), 5, { is: 'no parameter' }, ...values.slice(700))
  const [arrived] = await run(shop.query(`select id from quorumlite_outbox where payload = '300'`))
  await run(
    root.execute(
      sql`insert into quorumlite_inbox (source, id) values ('shop', ${arrived!['id']!})`,
    ),
  )
  const sequence = async () =>
    (await run(root.databases())).find(({ name }) => name === 'main')!.sequence
  const before = await sequence()
  await start()
  expect(await log()).toEqual(values.filter((v) => v !== 300))
  expect(await outbox(shop)).toEqual(['CONSTRAINT_PRIMARYKEY', 'INVALID_PARAMETER'])
  expect(errors).toHaveLength(2)
  expect((await sequence()) - before).toBeLessThan(40)
})

test('messages keep their order across targets, and large ones are read a few at a time', async () => {
  const { run, shop, bank, errors, start, send, settled } = await setUp()
  await run(bank.execute('create table log (source, v primary key)'))
  const values = Array.from({ length: 40 }, (_, v) => v)
  await send(shop, ...values.map((v) => [v, 'x'.repeat(v < 30 ? 0 : 400_000)]))
  const batch = vi.spyOn(RemoteDatabase.prototype, 'batch')
  onTestFinished(() => batch.mockRestore())
  const add = ([v]: [number]) => ({
    database: v % 5 < 3 ? 'main' : 'bank',
    statements: [{ sql: 'insert into log values (0, ?)', params: [v] }],
  })
  await start({ add } as MessageHandlers)
  expect(await settled(bank, 'select count(*) from log')).toEqual([16])
  const statements = batch.mock.calls.flatMap(
    ([all]) => all.slice(2) as { params: readonly number[] }[],
  )
  expect(statements.flatMap(({ params }) => params)).toEqual(values)
  expect(errors).toEqual([])
})

test('a batch that exceeds the time limit is repeated in smaller ones', async () => {
  const { cluster, shop, start, send, log } = await setUp()
  const values = Array.from({ length: 20 }, (_, v) => v)
  await send(shop, ...values)
  const batch = Reflect.get(RemoteDatabase.prototype, 'batch')
  const spy = vi.spyOn(RemoteDatabase.prototype, 'batch')
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(function (this: RemoteDatabase, statements) {
    if (statements.length > 5) return Promise.reject(new QuorumliteError('TIMEOUT', 'too slow'))
    return batch.call(this, statements)
  })
  await start()
  await cluster.clock.advance(10_000)
  expect(await log()).toEqual(values)
})

test('a long batch of failing messages ends early, so that it does not delay close', async () => {
  const { cluster, run, shop, errors, start, send, log, outbox } = await setUp()
  const values = Array.from({ length: 127 }, (_, v) => v)
  await send(shop, ...values, ...values, 'last')
  const delivery = await start()
  await cluster.until(() => errors.length > 0, 'a parked message')
  cluster.network.setDelay({ minMs: 50, maxMs: 50 })
  await run(delivery.close())
  expect(errors.length).toBeLessThan(20)
  expect(await log()).toEqual(values)
  expect(await outbox(shop)).toHaveLength(128)
})

test('the backlog counts the waiting messages of all databases, and no parked ones', async () => {
  const { run, shop, bank, add, start, send, log } = await setUp()
  const delivery = await start()
  await run(shop.batch([1, 1].map((v) => message(shop, 'add', v))))
  for (const db of [shop, bank]) await run(db.execute(message(db, 'unknown', db.name)))
  await send(shop, 2)
  await log()
  expect(await run(delivery.backlog())).toBe(3)
  await start({ add, unknown: add })
  await log()
  expect(await run(delivery.backlog())).toBe(0)
  await run(delivery.close())
  await expect(delivery.backlog()).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a kind without a handler holds up only its source, until a newer process has one', async () => {
  const { run, shop, bank, errors, add, start, send, log } = await setUp()
  await start()
  await run(shop.batch([message(shop, 'constructor', 1), message(shop, 'add', 2)]))
  await send(bank, 3)
  expect(await log()).toEqual([3])
  expect(new Set(errors.map(({ code }) => code))).toEqual(new Set(['DELIVERY_DELAYED']))
  await start({ add, constructor: add })
  expect(await log()).toEqual([3, 1, 2])
})

test('a message waits for a locked target, and is not parked', async () => {
  const { cluster, root, run, shop, errors, add, start, send, log } = await setUp()
  await start({ add }, {}, await cluster.connect({ timeoutMs: 500 }))
  const lock = await run(root.begin())
  await run(lock.execute('delete from log'))
  await send(shop, 1, 2)
  await cluster.until(() => errors.length > 0, 'a report')
  await run(lock.commit())
  expect(await log()).toEqual([1, 2])
  expect(errors).toMatchObject([{ code: 'DELIVERY_DELAYED' }])
})

test('a copy sends only its own messages, and a restored source repeats none', async () => {
  const { root, run, shop, errors, start, send, settled, log, outbox } = await setUp()
  await send(shop, 1)
  for (const name of ['backup', 'copy']) await run(root.copyDatabase('shop', name))
  const file = await run(root.database('backup').export()[Symbol.asyncIterator]().next())
  await run(root.dropDatabase('backup'))
  await start()
  await log()
  await send(root.database('copy'), 2)
  expect(await settled(root, 'select source from log order by v')).toEqual(['shop', 'copy'])
  expect(await outbox(root.database('copy'))).toEqual(['INVALID_ARGUMENT'])
  await run(root.importDatabase('shop', file.value as Uint8Array, { replace: true }))
  await send(shop, 3)
  expect(await log()).toEqual([1, 2, 3])
  expect(await outbox(shop)).toEqual([])
  expect(errors).toHaveLength(1)
})

test('a tenant can neither pose as another one, nor suppress its messages', async () => {
  const { run, shop, bank, add, start, send, settled, log, outbox } = await setUp()
  await send(bank, 1)
  const [id] = await settled(bank, 'select id from quorumlite_outbox')
  await run(bank.execute("update quorumlite_outbox set error = 'held'"))
  const rows = [
    [id!, 'shop', 'add', '2'],
    ['posing', 'bank', 'add', '3'],
    ['x'.repeat(65), 'shop', 'add', '4'],
    ['no JSON', 'shop', 'add', '{'],
    ['object', 'shop', 'add', '{"sql":"drop table log"}'],
    ['async', 'shop', 'async', '5'],
    ['nowhere', 'shop', 'nowhere', '6'],
  ]
  await run(shop.executeMany('insert into quorumlite_outbox values (?, ?, ?, ?, null)', rows))
  await start({
    add,
    async: (() => Promise.reject(new Error('too late'))) as never,
    nowhere: () => ({ database: 'nowhere', statements: [] }),
  })
  expect(await outbox(shop)).toEqual([
    'INVALID_ARGUMENT',
    'MALFORMED',
    'HANDLER_FAILED',
    'INVALID_PARAMETER',
    'HANDLER_FAILED',
    'DATABASE_NOT_FOUND',
  ])
  await run(bank.execute('update quorumlite_outbox set error = null'))
  expect(await log()).toEqual([2, 1])
})

test('more flooding tenants than a process serves at once do not hold up another one', async () => {
  const { cluster, root, run, bank, add, start, send } = await setUp()
  for (let i = 0; i < 20; i++) {
    await run(root.copyDatabase('shop', `flood-${i}`))
    await send(root.database(`flood-${i}`), ...Array.from({ length: 50 }, (_, n) => `${i}-${n}`))
  }
  const delivery = await start()
  await send(bank, 'urgent')
  await cluster.until(() => add.mock.calls.some(([v]) => v === 'urgent'), 'the message')
  expect(add.mock.calls.length).toBeLessThan(200)
  await run(delivery.close())
})

test('four processes attempt few more deliveries than one', async () => {
  const { cluster, shop, bank, add, start, send, log } = await setUp()
  for (let i = 0; i < 4; i++) await start()
  for (let v = 0; v < 100; v++) {
    await send(v % 2 ? shop : bank, v)
    await cluster.clock.advance(37)
  }
  expect(await log()).toHaveLength(100)
  expect(add.mock.calls.length).toBeLessThan(140)
})

test('databases are read again only for a write of their outbox, also after a restart of the node', async () => {
  const { cluster, root, run, shop, bank, start, send, log } = await setUp()
  await run(root.createDatabase('without-outbox'))
  await start()
  await log()
  const query = vi.spyOn(RemoteDatabase.prototype, 'query')
  onTestFinished(() => query.mockRestore())
  const read = () => new Set(query.mock.contexts.map((db) => (db as Database).name))
  cluster.crash(0)
  await cluster.startNode(0)
  await cluster.clock.advance(60_000)
  await run(bank.execute('insert into t values (1)'))
  await send(shop, 1)
  await cluster.clock.advance(60_000)
  expect(read()).toEqual(new Set(['shop']))
})

test('a message arrives although its notice was missed', async () => {
  const { cluster, run, shop, bank, start, send, log } = await setUp()
  await start()
  await log()
  cluster.network.partition('client-1', 'peer-0')
  cluster.network.partition('peer-0', 'client-1')
  cluster.network.resetConnections('peer-0', 'client-1')
  await send(shop, 1)
  // After a restart from a later checkpoint, the node no longer has the notice.
  for (let i = 0; i < 5; i++) await run(bank.execute('insert into t values (1)'))
  await run(cluster.node(0).server.replica.checkpoint())
  await cluster.stopNode(0)
  await cluster.startNode(0)
  await cluster.clock.advance(90_000)
  expect(await log()).toEqual([])
  cluster.network.heal()
  await cluster.clock.advance(30_000)
  expect(await log()).toEqual([1])
})

test('an inbox forgets messages after `keepMs`, and not before', async () => {
  const { root, run, shop, add, start, send, settled } = await setUp()
  await run(
    root.execute(`insert into quorumlite_inbox values
      ('older', 'a', unixepoch() - 7500), ('old', 'a', unixepoch() - 7400), ('young', 'b', unixepoch() - 7100),
      ('recent', 'c', unixepoch() - 100)`),
  )
  await start({ add }, { keepMs: 7_200_000 })
  await send(shop, 1)
  const sources = await settled(root, 'select source from quorumlite_inbox order by rowid')
  expect(sources).toEqual(['old', 'young', 'recent', 'shop'])
})

test.each([0, 1, 5])(
  'an inbox keeps what it has received while the clock was behind, after %i other messages',
  async (earlier) => {
    const { cluster, root, shop, add, start, send, settled } = await setUp()
    const lagMs = 28 * 86_400_000
    await start({ add }, { keepMs: 3_600_000 })
    for (let sent = 1; sent <= earlier + 5; sent++) {
      if (sent === earlier + 1) cluster.clock.shiftWall(-lagMs)
      if (sent === earlier + 3) cluster.clock.shiftWall(lagMs)
      await send(shop, sent)
      expect(await settled(root, 'select count(*) from quorumlite_inbox')).toEqual([sent])
      await cluster.clock.advance(sent > earlier + 2 ? 70_000 : 2_000)
    }
  },
)

test('an inbox forgets nothing when the clock leaps ahead, also at a start and for a second time', async () => {
  const { cluster, root, shop, add, start, send, settled } = await setUp()
  const leapMs = 28 * 86_400_000
  await start({ add }, { keepMs: 3_600_000 })
  let sent = 0
  const deliver = async (): Promise<void> => {
    await send(shop, ++sent)
    expect(await settled(root, 'select count(*) from quorumlite_inbox')).toEqual([sent])
  }
  for (const restarts of [false, true]) {
    await deliver()
    await cluster.clock.advance(70_000)
    cluster.clock.shiftWall(leapMs)
    if (restarts) await cluster.stopNode(0).then(() => cluster.startNode(0))
    await deliver()
    await deliver()
    cluster.clock.shiftWall(-leapMs)
  }
})

test('close waits for the message in progress, and begins no other', async () => {
  const { cluster, run, shop, add, start, send, log, outbox } = await setUp()
  const client = await cluster.connect()
  const delivery = await start({ add }, {}, client)
  await send(shop, 1, 2)
  await cluster.until(() => add.mock.calls.length > 0, 'a delivery')
  await run(delivery.close().then(() => client.close()))
  expect(await log()).toEqual([1])
  expect(await outbox(shop)).toEqual([null])
})

test('a delivery ends with its client', async () => {
  const { cluster, run, add, errors, start } = await setUp()
  const client = await cluster.connect()
  const delivery = await start({ add }, {}, client)
  await run(client.close())
  expect(await run(delivery.failed)).toMatchObject({ code: 'CLOSED' })
  expect(errors).toEqual([])
})

test('invalid messages, handlers and options are refused', async () => {
  const { shop, start } = await setUp()
  for (const payload of [undefined, 1n, 'x'.repeat(1 << 20)])
    expect(() => message(shop, 'add', payload)).toThrow('JSON-serializable value of at most 1 MiB')
  expect(() => message(shop, 'a kind', 1)).toThrow('kind')
  // @ts-expect-error The payload does not have the type of its kind.
  message<{ add: number }>(shop, 'add', 'one')
  await expect(start({ add: 1 as never })).rejects.toThrow('handlers.add')
  await expect(start({}, { keepMs: 1000 })).rejects.toThrow('keepMs')
})
