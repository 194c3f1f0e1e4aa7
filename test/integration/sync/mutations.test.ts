import { sleep } from '@quorumlite/runtime'
import {
  defineMutations,
  type MutationTransaction,
  type Rejection,
  type SyncStatus,
} from '@quorumlite/sync'
import { describe, expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { SyncService } from './sync-service.ts'
import { SEATS, THEATRE } from './theatre.ts'

const run = useSharedCluster(SEED)

test('a mutation shows at once, and later on the server and on other devices, with its triggers', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const [ann, bob] = [await service.device('ann'), await service.device('bob')]
    const { settled } = await ann.mutate.book({ seat: 7 })
    expect(ann.status).toMatchObject({ online: true, pending: 1 })
    expect(await ann.query(SEATS)).toEqual([{ seat: 7, owner: 'ann' }])
    expect(await ann.query('select * from sales')).toEqual([{ count: 1 }])

    expect(await settled).toEqual({ status: 'applied' })
    expect(ann.status).toMatchObject({ pending: 0, error: undefined })
    expect(await service.untilEqual(bob, SEATS)).toEqual([{ seat: 7, owner: 'ann' }])
    for (const it of [ann, bob, service.db])
      expect([...(await it.query('select * from sales'))]).toEqual([{ count: 1 }])
    expect(service.errors).toEqual([])
  }))

test('of two offline bookings of a seat, the later is rejected as a whole, and blocks nothing', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.device('ann')
    let bob = await service.device('bob')
    bob.setOnline(false)
    const { id } = await bob.mutate.book({ seat: 7 })
    await bob.mutate.cancel({ seat: 7 })
    await bob.mutate.book({ seat: 8 })
    await (
      await ann.mutate.book({ seat: 7 })
    ).settled

    bob = await bob.restart()
    expect(await bob.query(SEATS)).toEqual([{ seat: 8, owner: 'bob' }])
    expect(bob.status).toMatchObject({ online: false, pending: 3, syncedAt: expect.any(Number) })
    const seen: Rejection[] = []
    bob.onRejected((it) => seen.push(it))
    bob.setOnline(true)
    await service.until(() => bob.status.pending === 0 && seen.length >= 2)
    expect(seen).toEqual([
      {
        id,
        name: 'book',
        args: { seat: 7 },
        error: { code: 'CONSTRAINT_UNIQUE', message: expect.stringContaining('booking.seat') },
      },
      expect.objectContaining({ error: { code: 'REJECTED', message: '7 is not your seat' } }),
    ])
    expect(await service.untilEqual(bob, SEATS)).toHaveLength(2)
    expect(await bob.query('select balance from wallet')).toEqual([
      { balance: 90 },
      { balance: 90 },
    ])

    await bob.dismiss(id)
    bob = await bob.restart()
    expect(await bob.rejections()).toEqual([seen[1]])
  }))

test('two devices of a user cannot both spend 80 of 100', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const devices = [await service.device('ann'), await service.device('ann')]
    for (const it of devices) it.setOnline(false)
    const queued = await Promise.all(devices.map((it, seat) => it.mutate.book({ seat, price: 80 })))
    for (const it of devices) it.setOnline(true)
    const outcomes = await Promise.all(queued.map(({ settled }) => settled))
    expect(outcomes).toContainEqual({ status: 'applied' })
    expect(outcomes).toContainEqual({
      status: 'rejected',
      error: expect.objectContaining({ code: 'CONSTRAINT_CHECK' }),
    })
    for (const it of devices) expect(await service.untilEqual(it, SEATS)).toHaveLength(1)
  }))

test('a mutation that fails on the device throws, has no effect, and is not queued', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.device('ann')
    ann.setOnline(false)
    await ann.mutate.book({ seat: 1 })
    const failures = {
      CONSTRAINT_CHECK: ann.mutate.book({ seat: 2, price: 500 }),
      CONSTRAINT_PRIMARYKEY: ann.mutate.sql(["insert into booking values ('ann-1', 2, 'ann')"]),
      CONSTRAINT_FOREIGNKEY: ann.mutate.sql(["insert into booking values ('x', 2, 'eve')"]),
      REJECTED: ann.mutate.cancel({ seat: 2 }),
      SQL_ERROR: ann.mutate.sql(['delete from nothing']),
      INVALID_ARGUMENT: ann.mutate.book({ seat: new Date() as never }),
      MUTATION_FAILED: ann.mutate.book(null as never),
    }
    await Promise.allSettled(Object.values(failures))
    for (const [code, call] of Object.entries(failures))
      await expect(call).rejects.toMatchObject({ name: 'SyncError', code })
    expect(ann.status.pending).toBe(1)
    expect(await ann.query(SEATS)).toEqual([{ seat: 1, owner: 'ann' }])
  }))

test('neither a mutation nor a query can commit the pending rows, or write past the queue', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.device('ann')
    ann.setOnline(false)
    await ann.mutate.book({ seat: 1 })
    const refused = { code: 'STATEMENT_REFUSED' }
    for (const sql of [
      'commit',
      '/* x */ END',
      'select 1; commit',
      'drop table sales',
      'pragma foreign_keys = off',
      '',
    ]) {
      await expect(ann.mutate.sql([sql])).rejects.toMatchObject(refused)
      await expect(ann.query(sql)).rejects.toMatchObject(refused)
    }
    for (const sql of ['delete from booking', 'with t as (select 1) delete from booking'])
      await expect(ann.query(sql)).rejects.toMatchObject(refused)
    const sql = 'with t as (select ? as seat) select * from t join booking using (seat); -- end'
    expect(await ann.query(sql, [1])).toHaveLength(1)
  }))

test('a pending mutation that no longer fits has no effect, and waits for the word of the server', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    let canPush = false
    const ann = await service.device('ann', {
      fetch: (url, init) =>
        canPush || !url.includes('/push')
          ? service.handler.fetch(new Request(url, init))
          : Promise.reject(new Error('lost')),
    })
    const { settled } = await ann.mutate.book({ seat: 7 })
    await service.db.execute("insert into booking values ('b', 7, 'bob')")
    await service.untilEqual(ann, SEATS)
    expect(await ann.query('select min(balance) as it from wallet')).toEqual([{ it: 100 }])
    expect(ann.status).toMatchObject({ online: true, pending: 1, error: { code: 'UNAVAILABLE' } })

    await service.db.execute('delete from booking')
    canPush = true
    expect(await settled).toEqual({ status: 'applied' })
  }))

test('a cascade runs for a mutation, and not again for the feed', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const [ann, bob] = [await service.device('ann'), await service.device('bob')]
    await (
      await ann.mutate.book({ seat: 1 })
    ).settled
    const { settled } = await ann.mutate.sql(["delete from wallet where owner = 'ann'"])
    expect(await ann.query(SEATS)).toEqual([])
    await settled
    await service.untilEqual(bob, 'select * from wallet')
    expect(bob.received.filter((it) => it.includes('reset'))).toHaveLength(1)
  }))

describe('a statement that ends the whole transaction', () => {
  const setup = {
    schema: `create table seat (number integer primary key, owner);
      create trigger no_13 before insert on seat when new.number = 13 begin select raise(rollback, 'unlucky'); end`,
    tables: ['seat'],
    mutations: defineMutations({
      async take(tx, number: number, { user }) {
        await tx.execute('insert or rollback into seat values (?, ?)', [number, user])
      },
      async takeAnyway(tx, number: number, { user }) {
        await tx
          .execute('insert or rollback into seat values (?, ?)', [number, user])
          .catch(() => 0)
        await tx.execute('insert into seat values (?, ?)', [number + 100, user]).catch(() => 0)
      },
    }),
  }
  const NUMBERS = 'select group_concat(number) as it from seat'

  test('loses no other pending mutation, and commits nothing', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, setup)
      let ann = await service.device('ann')
      ann.setOnline(false)
      await ann.mutate.take(1)
      await expect(ann.mutate.take(1)).rejects.toMatchObject({ code: 'CONSTRAINT_PRIMARYKEY' })
      await expect(ann.mutate.take(13)).rejects.toMatchObject({ message: 'unlucky' })
      await expect(ann.mutate.takeAnyway(1)).rejects.toMatchObject({
        code: 'CONSTRAINT_PRIMARYKEY',
      })
      await ann.mutate.take(2)
      expect(await ann.query(NUMBERS)).toEqual([{ it: '1,2' }])
      ann = await ann.restart()
      expect(await ann.query(NUMBERS)).toEqual([{ it: '1,2' }])
    }))

  test('is skipped in a rebase, and rejected by the server', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, setup)
      const ann = await service.device('ann')
      // The device learns of its permissions with its next pull, and this one stays open for long
      // enough.
      await sleep(service.clock, 3000)
      service.permissions.set('ann', { canWrite: false })
      await ann.mutate.take(1)
      const queued = [
        await ann.mutate.take(2),
        await ann.mutate.takeAnyway(3),
        await ann.mutate.take(4),
      ]
      await service.db.execute("insert into seat values (2, 'bob'), (3, 'bob')")
      await service.until(
        async () => (await ann.query("select 1 from seat where owner = 'bob'")).length,
      )
      expect(await ann.query(NUMBERS)).toEqual([{ it: '1,2,3,4' }])

      service.permissions.clear()
      await service.until(() => ann.status.error?.code === 'MUTATION_FAILED')
      // A long outage of the service's own code does not reject the mutation yet.
      await service.db.execute('update sync_device set failures = 4000')
      await service.until(
        async () =>
          (await service.db.query('select 1 from sync_device where failures > 4001')).length,
      )
      await service.db.execute('update sync_device set failures = 5000')
      const outcomes = await Promise.all(queued.map(({ settled }) => settled))
      expect(outcomes).toMatchObject([
        { error: { code: 'CONSTRAINT_PRIMARYKEY' } },
        { error: { code: 'MUTATION_FAILED' } },
        { status: 'applied' },
      ])
      expect(await service.untilEqual(ann, NUMBERS)).toEqual([{ it: '1,2,3,4' }])
    }))
})

test('a deferred constraint is checked by the server only', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, {
      ...THEATRE,
      schema: `create table wallet (owner text primary key);
        create table booking (owner references wallet deferrable initially deferred)`,
    })
    const ann = await service.device('ann')
    const { settled } = await ann.mutate.sql(["insert into booking values ('eve')"])
    expect(await ann.query('select * from booking')).toHaveLength(1)
    expect(await settled).toMatchObject({ error: { code: 'CONSTRAINT_FOREIGNKEY' } })
    expect(await ann.query('select * from booking')).toEqual([])
  }))

describe('a mutation on the server', () => {
  test('that throws is repeated, and rejected only after thousands of attempts, without the text of its error', () =>
    run(async (context) => {
      let runs = 0
      const mutations = defineMutations({
        ...THEATRE.mutations,
        async flaky(tx, failures: number, { side }) {
          await tx.execute('update sales set count = count + 1')
          if (side === 'server' && runs++ < failures) throw new Error('password 1234')
        },
      })
      await using service = await SyncService.start(context, { ...THEATRE, mutations })
      const ann = await service.device('ann')
      expect(await (await ann.mutate.flaky(6)).settled).toEqual({ status: 'applied' })
      runs = 0
      const [failing, next] = [await ann.mutate.flaky(100), await ann.mutate.book({ seat: 1 })]
      await service.until(() => ann.status.error)
      await service.db.execute('update sync_device set failures = 4998')
      expect(await failing.settled).toMatchObject({ error: { code: 'MUTATION_FAILED' } })
      expect(await next.settled).toEqual({ status: 'applied' })
      expect(runs).toBe(3)
      expect(await service.untilEqual(ann, 'select * from sales')).toEqual([{ count: 2 }])
      expect(service.errors).toHaveLength(9)
      expect(service.errors[0]).toMatchObject({ cause: { message: 'password 1234' } })
      expect(ann.received.join()).not.toContain('password')
    }))

  test('is never rejected for a failure of the cluster, even if it catches that', () =>
    run(async (context) => {
      let runs = 0
      const mutations = defineMutations({
        async grow(tx, _: void, { side, reject }) {
          if (side === 'server') runs++
          await tx.execute('update sales set count = zeroblob(3000000)').catch(() => reject('no'))
        },
      })
      await using service = await SyncService.start(context, { ...THEATRE, mutations })
      const ann = await service.device('ann', { retryMaxMs: 100 })
      await context.client.setSizeLimit(1_000_000, { database: context.db.name })
      const { settled } = await ann.mutate.grow()
      await service.until(() => runs > 10)
      expect(ann.status).toMatchObject({ pending: 1, error: { code: 'UNAVAILABLE' } })
      await context.client.setSizeLimit(null, { database: context.db.name })
      expect(await settled).toEqual({ status: 'applied' })
    }))

  test('fails with a statement that it has not awaited, and cannot use its transaction later', () =>
    run(async (context) => {
      const leaked: MutationTransaction[] = []
      const mutations = defineMutations({
        async careless(tx, _: void, { side }) {
          leaked.push(tx)
          void tx.execute('update wallet set balance = ?', [side === 'server' ? -1 : 1])
          await tx.execute('update sales set count = 5')
        },
      })
      await using service = await SyncService.start(context, { ...THEATRE, mutations })
      const ann = await service.device('ann')
      const { settled } = await ann.mutate.careless()
      expect(await settled).toMatchObject({ error: { code: 'CONSTRAINT_CHECK' } })
      for (const tx of leaked)
        await expect(tx.execute('delete from sales')).rejects.toMatchObject({ code: 'CLOSED' })
      expect(await service.untilEqual(ann, 'select * from sales')).toEqual([{ count: 0 }])
    }))
})

test('a mutation that ends before a function that it has started fails as a whole', () =>
  run(async (context) => {
    const mutations = defineMutations({
      async careless(tx, seats: number[], mutationContext) {
        for (const seat of seats)
          THEATRE.mutations.book(tx, { seat }, mutationContext).catch(() => 0)
      },
    })
    await using service = await SyncService.start(context, { ...THEATRE, mutations })
    const ann = await service.device('ann')
    await expect(ann.mutate.careless([1, 2])).rejects.toMatchObject({
      code: 'MUTATION_FAILED',
      message: expect.stringContaining('await'),
    })
    expect(await ann.query(SEATS)).toEqual([])
  }))

test('a mistake in the setup gets an error that names it', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const afterBodyParser = async (url: string, init: RequestInit): Promise<Response> => {
      const request = new Request(url, init)
      await request.text()
      return service.handler.fetch(request)
    }
    const refused = new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') })
    for (const [options, message] of [
      [{ header: () => ({}) }, 'unknown option `header`'],
      [{ headers: {} }, '`headers` must be a function'],
      [{ fetch: async () => new Response('<html>') }, 'http://service/sync did not come from'],
      [
        { fetch: async () => new Response('', { status: 404 }) },
        'http://service/sync returned HTTP status 404',
      ],
      [{ fetch: () => Promise.reject(refused) }, 'ECONNREFUSED'],
    ] as const)
      await expect.soft(service.device('ann', options as never)).rejects.toThrow(message)

    const ann = await service.device('ann', { fetch: afterBodyParser })
    await expect.soft(ann.query({ sql: 'select 1' } as never)).rejects.toThrow('must be a string')
    await ann.mutate.book({ seat: 1 })
    await service.until(() => ann.status.error)
    expect(ann.status.error!.message).toContain('body parser')
  }))

test('a live query yields when its rows change, and ends with its signal', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.open('ann', {}, true)
    const stop = new AbortController()
    const results: unknown[] = []
    const loop = (async () => {
      for await (const rows of ann.live<{ seat: number }>(SEATS, [], { signal: stop.signal }))
        results.push(rows.map(({ seat }) => seat))
    })()
    await service.until(() => results.length === 1)
    await (
      await ann.mutate.book({ seat: 2 })
    ).settled
    await service.db.execute('update wallet set balance = 5')
    await service.db.execute("insert into booking values ('b', 1, 'bob')")
    await service.until(() => results.length >= 3)
    stop.abort()
    await loop
    expect(results).toEqual([[], [2], [1, 2]])
  }))

test('a new device without a network says so, and syncs when it has one', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.open('ann', {}, false)
    const statuses: SyncStatus[] = []
    ann.onStatus((it) => statuses.push(it))
    await expect(ann.query(SEATS)).rejects.toMatchObject({ code: 'NOT_SYNCED' })
    await expect(ann.mutate.book({ seat: 1 })).rejects.toMatchObject({ code: 'NOT_SYNCED' })
    ann.setOnline(true)
    expect(await ann.query(SEATS)).toEqual([])
    await service.until(() => statuses.at(-1)!.syncedAt)
    expect(statuses).toContainEqual(
      expect.objectContaining({
        online: false,
        error: expect.objectContaining({ code: 'UNAVAILABLE' }),
      }),
    )
    expect(statuses.at(-1)).toMatchObject({ online: true, pending: 0, error: undefined })
  }))

test('clear deletes the copy, the queue and the rejections, and the device starts over', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    let user = 'ann'
    const device = await service.device('', { headers: () => ({ 'x-user': user }) })
    const rows = device.live('select * from wallet')[Symbol.asyncIterator]()
    expect((await rows.next()).value).toHaveLength(2)
    await (
      await device.mutate.book({ seat: 1 })
    ).settled
    device.setOnline(false)
    const { settled } = await device.mutate.book({ seat: 2 })

    await device.clear()
    await expect(settled).rejects.toMatchObject({ code: 'CLOSED' })
    expect((await rows.next()).value).toEqual([])
    expect(device.status).toMatchObject({ pending: 0, syncedAt: undefined })
    await expect(device.query(SEATS)).rejects.toMatchObject({ code: 'NOT_SYNCED' })

    user = 'bob'
    device.setOnline(true)
    await (
      await device.mutate.book({ seat: 3 })
    ).settled
    expect(await device.query(SEATS)).toEqual([
      { seat: 1, owner: 'ann' },
      { seat: 3, owner: 'bob' },
    ])
  }))

test('close ends live queries and promises, and refuses later calls', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    const ann = await service.device('ann')
    ann.setOnline(false)
    const { settled } = await ann.mutate.book({ seat: 1 })
    const rows = ann.live(SEATS)[Symbol.asyncIterator]()
    await rows.next()
    const next = rows.next()
    await Promise.all([ann.close(), ann.close()])
    expect(await next).toMatchObject({ done: true })
    await expect(settled).rejects.toMatchObject({ code: 'CLOSED' })
    await expect(ann.query(SEATS)).rejects.toMatchObject({ code: 'CLOSED' })
  }))

test('a full queue refuses a mutation, and is sent in several pushes', { tags: ['nightly'] }, () =>
  run(async (context) => {
    const mutations = defineMutations({
      pad: (tx, text: string) => tx.execute('update sales set count = count + ?', [text.length]),
    })
    await using service = await SyncService.start(context, { ...THEATRE, mutations })
    const ann = await service.device('ann')
    ann.setOnline(false)
    const text = 'x'.repeat(250_000)
    for (let i = 0; i < 134; i++) await ann.mutate.pad(text)
    await expect(ann.mutate.pad(text)).rejects.toMatchObject({ code: 'QUEUE_FULL' })
    await expect(ann.mutate.pad(text + text)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    ann.setOnline(true)
    await service.until(() => ann.status.pending === 0)
    expect(await ann.query('select * from sales')).toEqual([{ count: 134 * 250_000 }])
  }),
)

test('overlapping mutations that append to a ledger each start from the latest balance', () =>
  run(async (context) => {
    const [inserted, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const mutations = defineMutations({
      async pay(tx: MutationTransaction, { amount }: { amount: number }, { side }) {
        if (side !== 'server') return
        const sql =
          'insert into ledger (balance) select balance - ? from ledger order by id desc limit 1'
        await tx.execute(sql, [amount])
        if (amount === 1) return
        inserted.resolve()
        await resumed.promise
      },
    })
    const schema = `create table ledger (id integer primary key, balance); insert into ledger values (1, 100)`
    await using service = await SyncService.start(context, {
      schema,
      tables: ['ledger'],
      mutations,
    })
    const [ann, bob] = [await service.device('ann'), await service.device('bob')]
    const slow = await ann.mutate.pay({ amount: 80 })
    await inserted.promise
    await (
      await bob.mutate.pay({ amount: 1 })
    ).settled
    resumed.resolve()
    expect(await slow.settled).toEqual({ status: 'applied' })
    const rows = await service.db.query('select balance from ledger order by id')
    expect(rows.map(({ balance }) => balance)).toEqual([100, 99, 19])
  }))
