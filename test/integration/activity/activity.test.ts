// What waits, and who may see and cancel it. running.test.ts has the statements that run.

import { clusterOf, type Activity } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'
import { codeOf as outcomeOf } from '@quorumlite/harness/errors'
import { createSeededRandom } from '@quorumlite/runtime'
import { encodeStatement } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { query, recordedOf, statement, write } from '../../support/raw-client.ts'
import { SEED } from '../../support/seed.ts'
import { startTenants, type Tenants } from '../access/tenants.ts'

const MANY_ROWS = `with n(i) as (select 1 union all select i + 1 from n) select i, zeroblob(1000) from n`

/** Transactions are not ended for being idle. */
async function start({ readLeases = true } = {}): Promise<
  Tenants & {
    /** Statements and transactions, after all requests have arrived. */
    work: (viewer?: Client) => Promise<Activity[]>
    cancel: (id: string, by?: Client) => Promise<string>
    values: () => Promise<unknown[]>
  }
> {
  const limits = { contendedTransactionIdleMs: 60_000 }
  const tenants = await startTenants({ node: { limits, readLeases } })
  const { cluster, root, run } = tenants
  return {
    ...tenants,
    work: async (viewer = root) => {
      await cluster.clock.advance(50)
      const { activities } = await run(clusterOf(viewer).activity())
      return activities.filter(({ kind }) => kind !== 'client')
    },
    cancel: (id, by = root) =>
      run(
        clusterOf(by)
          .cancel(id)
          .catch(({ code }) => code),
      ),
    values: async () =>
      (await run(root.database('shop').query('select v from t'))).map(({ v }) => v),
  }
}

test('lists a transaction and what waits for it, and cancelling it lets those run', async () => {
  const { cluster, root, run, codeOf, tokenFor, connect, work, cancel, values } = await start()
  const token = await tokenFor('app', 'write', 'shop')
  const tx = await run((await connect(token)).begin())
  await run(tx.execute(`insert into t values ('private') -- comment`))
  await cluster.clock.advance(300)
  const shop = root.database('shop')
  const waiting = outcomeOf(
    shop.batch(['insert into t values (1)', "update t set v = 2 where v = 'x'"]),
  )
  await cluster.clock.advance(20)
  const next = outcomeOf(shop.begin())

  const [holder, write, begin, ...others] = await work()
  expect(holder).toEqual({
    id: expect.stringMatching(/^1\.\d+\.t1$/),
    nodeId: 1,
    kind: 'transaction',
    state: 'idle',
    waitsFor: 'client',
    client: holder!.id.replace('.t1', ''),
    database: 'shop',
    principal: 'app',
    tokenId: token.id,
    address: 'client-1',
    ageMs: expect.toSatisfy((ms: number) => ms >= 370 && ms < 500),
    sql: 'insert into t values (?)',
  })
  const blocked = {
    state: 'waiting',
    waitsFor: 'writer',
    blockedBy: holder!.id,
    principal: '(secret)',
  }
  const sql = 'insert into t values (?); update t set v = ? where v = ?'
  expect(write).toMatchObject({ ...blocked, kind: 'write', sql })
  expect(begin).toMatchObject({ ...blocked, kind: 'transaction', sql: 'BEGIN' })
  expect(others).toEqual([])

  expect(await cancel(begin!.id)).toBe('cancelled')
  expect(await run(next)).toBe('CANCELLED')
  expect(await cancel(holder!.id)).toBe('cancelled')
  expect(await run(waiting)).toBe('ok')
  expect(await codeOf(tx.execute('insert into t values (3)'))).toBe('CANCELLED')
  expect(await codeOf(tx.commit())).toBe('CANCELLED')
  expect(await values()).toEqual([1])
  expect(await work()).toEqual([])
  expect(await cancel(holder!.id)).toBe('NOT_FOUND')
  expect(await cancel('1; drop')).toBe('INVALID_ARGUMENT')
})

test('one of coalesced writes is cancelled alone', async () => {
  const { cluster, root, run, work, cancel, values } = await start()
  const shop = root.database('shop')
  const tx = await run((await cluster.connect()).database('shop').begin())
  const texts = ['values (1)', 'select 2', 'values (3)'].map((end) => `insert into t ${end}`)
  const writes = Promise.all(texts.map((sql) => outcomeOf(shop.execute(sql))))
  const listed = await work()
  expect(listed).toHaveLength(4)
  expect(await cancel(listed.find(({ sql }) => sql?.includes('select'))!.id)).toBe('cancelled')
  await run(tx.commit())
  expect(await run(writes)).toEqual(['ok', 'CANCELLED', 'ok'])
  expect(await values()).toEqual([1, 3])
})

test('no copy of a cancelled write runs, also under another leader', async () => {
  const { cluster, root, run, tokenFor, openRaw, work, cancel, values } = await start()
  const token = await tokenFor('app', 'write', 'shop')
  const tx = await run(root.database('shop').begin())
  const raw = await openRaw(token)
  await raw.openSession()
  const request = write(raw.key(), 'insert into t values (1)', 'shop')
  const first = outcomeOf(raw.send(request).answer)
  expect(await cancel((await work())[1]!.id)).toBe('cancelled')
  expect(await run(first)).toBe('CANCELLED')
  await run(tx.rollback())
  cluster.crash(0)
  const again = await openRaw(token, await cluster.awaitLeader())
  expect(recordedOf(await again.ask(request)).kind).toBe('notExecuted')
  expect(await values()).toEqual([])
})

test('under random cancellations and changes of the leader, each write runs once or fails', async () => {
  const { cluster, root, run, cancel, values } = await start()
  const random = createSeededRandom(SEED)
  const acknowledged: number[] = []
  const errors = new Set<string>()
  let next = 0
  let isOver = false
  const load = async (db: Client, inTransaction: boolean): Promise<void> => {
    for (let value = next++; !isOver; value = next++) {
      const sql = `insert into t values (${value})`
      const call = inTransaction ? db.transaction((tx) => tx.execute(sql)) : db.execute(sql)
      const outcome = await outcomeOf(call)
      if (outcome === 'ok') acknowledged.push(value)
      else errors.add(outcome)
    }
  }
  const [plain, interactive] = [
    await cluster.connect({ database: 'shop' }),
    await cluster.connect({ database: 'shop' }),
  ]
  const loads = [...[1, 2, 3, 4].map(() => load(plain, false)), load(interactive, true)]
  for (let round = 1; round <= 100; round++) {
    const moved = round % 20 === 0 ? clusterOf(root).transferLeadership() : undefined
    const { activities } = await run(clusterOf(root).activity())
    const victims = activities.filter(({ address }) => address !== 'client-0')
    const victim = victims[Math.floor(random.next() * victims.length)]
    if (victim) await cancel(victim.id)
    if (moved) await run(moved)
  }
  isOver = true
  await run(Promise.all(loads))
  expect(['CANCELLED', 'NOT_EXECUTED', 'TRANSACTION_LOST']).toEqual(
    expect.arrayContaining([...errors]),
  )
  expect(errors).toContain('CANCELLED')
  expect((await values()).map(Number).sort((a, b) => a - b)).toEqual(
    acknowledged.sort((a, b) => a - b),
  )
})

test('a write that has run waits for the majority, and is not reported as cancelled', async () => {
  const { cluster, root, run, work, cancel, values, audits } = await start()
  for (const peer of ['peer-1', 'peer-2'])
    cluster.network.setDelay({ minMs: 300, maxMs: 300 }, 'peer-0', peer)
  const written = outcomeOf(root.database('shop').execute('insert into t values (1)'))
  const [listed] = await work()
  expect(listed).toMatchObject({ kind: 'write', state: 'waiting', waitsFor: 'majority' })
  expect(await cancel(listed!.id)).toBe('finished')
  expect(audits().at(-1)).toMatchObject({ action: 'cancelActivity', outcome: 'failed' })
  expect(await run(written)).toBe('ok')
  expect(await values()).toEqual([1])
})

test('reads on a follower wait for the leader or their client, and are cancelled there', async () => {
  const { cluster, run, tokenFor, openRaw, work, cancel } = await start({ readLeases: false })
  const raw = await openRaw(await tokenFor('app', 'admin', 'shop'), 2)
  const unread = outcomeOf(raw.send(query(MANY_ROWS, { database: 'shop', window: 1 })).answer)
  await cluster.clock.advance(50)
  cluster.network.setDelay({ minMs: 300, maxMs: 300 }, 'peer-2', 'peer-0')
  const late = outcomeOf(raw.send(query('select 1', { database: 'shop' })).answer)
  const listed = await work()
  expect(listed).toMatchObject([
    { nodeId: 3, kind: 'query', state: 'waiting', waitsFor: 'client' },
    { nodeId: 3, kind: 'query', state: 'waiting', waitsFor: 'leader', sql: 'select ?' },
  ])
  for (const { id } of listed) expect(await cancel(id)).toBe('cancelled')
  expect(await run(Promise.all([unread, late]))).toEqual(['CANCELLED', 'CANCELLED'])
  await cluster.clock.advance(1_000)
  expect(cluster.pins(2)).toBe(0)
})

test('a cancelled client loses its work and its connection, and connects again', async () => {
  const { cluster, root, run, codeOf, tokenFor, connect, work, cancel, values } = await start()
  const holder = await run(root.database('shop').begin())
  const db = await connect(await tokenFor('app', 'write', 'shop'))
  const snapshot = await run(db.begin({ readOnly: true, readFrom: 1 }))
  const waiting = outcomeOf(db.execute('insert into t values (1)'))
  const { client } = (await work()).find(({ principal }) => principal === 'app')!
  expect(await cancel(client)).toBe('cancelled')
  expect(await run(waiting)).toBe('CANCELLED')
  await cluster.clock.advance(50)
  expect((await run(clusterOf(root).activity())).activities.map(({ id }) => id)).not.toContain(
    client,
  )
  expect(await codeOf(snapshot.query('select 1'))).toBe('TRANSACTION_LOST')
  await run(holder.commit())
  await run(db.execute('insert into t values (2)'))
  expect(await values()).toEqual([2])
})

test('a principal sees and cancels its own work, and that of databases which it administers', async () => {
  const { cluster, run, tokenFor, connect, work, cancel, audits, root } = await start()
  const as = async (...grant: Parameters<typeof tokenFor>): Promise<Client> =>
    connect(await tokenFor(...grant))
  const app = await as('app', 'write', 'shop')
  const other = await as('other', 'write', 'shop')
  const owner = await as('owner', 'admin', 'shop')
  const monitor = await as('monitor', 'read', '*')
  await run(root.database('bank').begin())
  for (let i = 0; i < 2; i++) {
    await cluster.clock.advance(50)
    await run(app.begin({ readOnly: true }))
  }
  const [bank, first, second] = await work()
  const seenBy = async (viewer: Client): Promise<unknown[]> =>
    (await work(viewer)).map(({ id }) => id)
  expect(await seenBy(monitor)).toEqual([bank!.id, first!.id, second!.id])
  expect(await seenBy(owner)).toEqual([first!.id, second!.id])
  expect(await seenBy(app)).toEqual([first!.id, second!.id])
  const { activities } = await run(clusterOf(other).activity())
  expect(new Set(activities.map(({ principal }) => principal))).toEqual(new Set(['other']))

  expect(await cancel(first!.id, other)).toBe('NOT_FOUND')
  expect(await cancel(first!.id, monitor)).toBe('PERMISSION_DENIED')
  expect(await cancel(bank!.id, owner)).toBe('NOT_FOUND')
  expect(await cancel(first!.client, owner)).toBe('NOT_FOUND')
  expect(await cancel(first!.id, owner)).toBe('cancelled')
  expect(await cancel(second!.id, app)).toBe('cancelled')
  expect(
    audits()
      .filter(({ action }) => action === 'cancelActivity')
      .map(({ principal, outcome }) => `${principal} ${outcome}`),
  ).toEqual([
    'other failed',
    'monitor denied',
    'owner failed',
    'owner failed',
    'owner succeeded',
    'app succeeded',
  ])
})

test('a relayed client has its own address, in the list and in audit events', async () => {
  const { cluster, run, codeOf, tokenFor, connect, work, audits } = await start()
  const token = await tokenFor('app', 'write', 'shop')
  cluster.network.partition('client-1', 'peer-0')
  const db = await connect(token)
  await run(db.begin())
  const address = expect.stringMatching(/^client-1 via node [23]$/)
  expect(await work()).toMatchObject([{ nodeId: 1, address }])
  expect(await codeOf(db.dropDatabase('bank'))).toBe('PERMISSION_DENIED')
  expect(audits().at(-1)).toMatchObject({
    address,
    message: expect.stringContaining(', from client-1 via'),
  })
})

test('names a node that does not answer, and an id does not outlive its node', async () => {
  const { cluster, root, run, tokenFor, openRaw, work, cancel } = await start()
  const token = await tokenFor('app', 'read', 'shop')
  const begin = async (): Promise<unknown> => (await openRaw(token, 2)).begin('shop', true)
  await begin()
  const [before] = await work()
  cluster.crash(2)
  expect((await run(clusterOf(root).activity())).unanswered).toMatchObject([{ nodeId: 3 }])
  await cluster.startNode(2)
  await begin()
  expect(await work()).toHaveLength(1)
  expect(await cancel(before!.id)).toBe('NOT_FOUND')
})

test('the list is bounded, has no literal of a long text, and survives malformed statements', async () => {
  const { cluster, root, run, tokenFor, openRaw } = await start()
  const token = await tokenFor('app', 'read', 'shop')
  cluster.network.setDelay({ minMs: 300, maxMs: 300 }, 'peer-2', 'peer-0')
  const long = encodeStatement(statement(`select 1, '${'private '.repeat(500)}'`))
  for (const raw of [await openRaw(token, 2), await openRaw(token, 2)]) {
    raw.send(query('', { database: 'shop', statement: Uint8Array.of(0x0a, 0x7f) }))
    for (let i = 0; i < 600; i++) raw.send(query('', { database: 'shop', statement: long }))
  }
  await cluster.clock.advance(50)
  const { activities, omitted } = await run(clusterOf(root).activity())
  expect(activities.filter(({ nodeId }) => nodeId === 3)).toHaveLength(1_000)
  expect(omitted).toBe(202 + 3)
  expect(new Set(activities.map(({ sql }) => sql))).toEqual(new Set([undefined, 'select ?, ?…']))
})

test('a name that no database can have is not listed, so it cannot make the list too large to send', async () => {
  const { cluster, root, run, tokenFor, openRaw } = await start()
  const raw = await openRaw(await tokenFor('reader', 'read', '*'), 2)
  cluster.network.setDelay({ minMs: 400, maxMs: 400 }, 'peer-2', 'peer-0')
  for (let i = 0; i < 20; i++) raw.send(query('select 1', { database: 'x'.repeat(900_000) }))
  await cluster.clock.advance(50)
  const { activities, unanswered } = await run(clusterOf(root).activity())
  expect(unanswered).toEqual([])
  const queries = activities.filter(({ kind }) => kind === 'query')
  expect(queries.map(({ database }) => database?.length)).toEqual(Array(20).fill(undefined))
})

test('only an administrator can cause any number of audit events by cancelling', async () => {
  const { cluster, run, tokenFor, connect, cancel, audits } = await start()
  const reader = await connect(await tokenFor('reader', 'read', 'shop'))
  const owner = await connect(await tokenFor('owner', 'admin', 'shop'))
  const count = (name: string): number => audits().filter((it) => it.principal === name).length
  for (const by of [reader, owner]) for (let i = 0; i < 30; i++) await cancel('1.1.1', by)
  expect([count('reader'), count('owner')]).toEqual([10, 30])
  // They must not use up the events for its refusals.
  await run(reader.dropDatabase('bank').catch(() => undefined))
  expect(count('reader')).toBe(11)
  await cluster.clock.advance(10_000)
  await cancel('1.1.1', reader)
  expect(count('reader')).toBe(12)
})
