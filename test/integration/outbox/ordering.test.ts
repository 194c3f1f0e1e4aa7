import { type Database, sql } from '@quorumlite/client'
import { deliverMessages, message, OUTBOX_SCHEMA } from '@quorumlite/feed'
import { expect, test } from 'vitest'
import { startTenants } from '../access/tenants.ts'

test.each([
  ['is full', 'DELIVERY_DELAYED'],
  ['has no inbox', 'DELIVERY_DELAYED'],
  ['does not exist', 'MESSAGE_PARKED'],
  ['is closed to the client', 'MESSAGE_PARKED'],
])('no message overtakes another while the target %s', async (state, code) => {
  const { cluster, root, access, run, connect, tokenFor } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  await run(shop.execute(OUTBOX_SCHEMA))
  await run(root.execute(`${OUTBOX_SCHEMA} create table log (source, v)`))
  const errors: { code: string }[] = []
  const send = (...values: number[]) => run(shop.batch(values.map((v) => message(shop, 'add', v))))
  const settled = async (db: Database, text: string) => {
    await cluster.clock.advance(2000)
    return (await run(db.query(text, [], { values: true }))).flat()
  }
  const log = () => settled(root, 'select v from log order by rowid')
  const target = root.database('target')
  const steps = {
    'does not exist': () => root.createDatabase('target'),
    'has no inbox': () => target.execute(OUTBOX_SCHEMA),
    'is closed to the client': () => access.grant('worker', 'write', 'target'),
    'is full': () => root.setSizeLimit(null, { database: 'target' }),
  }
  const token = await tokenFor('worker', 'write', 'shop')
  await run(access.grant('worker', 'write', 'main'))
  const prepare = async (isWanted: (name: string) => boolean) => {
    for (const [name, step] of Object.entries(steps)) if (isWanted(name)) await run<unknown>(step())
  }
  if (state !== 'does not exist') await prepare((name) => name !== state)
  if (state === 'is full') await run(root.setSizeLimit(16 * 4096, { database: 'target' }))
  const add = (v: number) => ({
    database: v < 0 ? 'main' : 'target',
    statements:
      v < 0
        ? [sql`insert into log values (0, ${v})`]
        : [
            'create table if not exists got (v, padding)',
            sql`insert into got values (${v}, zeroblob(${v === 1 ? 100_000 : 0}))`,
          ],
  })
  const deliver = async () => {
    const client = state === 'does not exist' ? root : await connect(token)
    return run(deliverMessages(client, { add }, { onError: (error) => errors.push(error) }))
  }
  const first = await deliver()
  await send(1, 2, -1)
  expect(await log()).toEqual(code === 'MESSAGE_PARKED' ? [-1] : [])
  await run(first.close())
  await prepare((name) => name === state || state === 'does not exist')
  await deliver()
  await send(3, -2)
  expect(await log()).toEqual([-1, -2])
  await run(shop.execute('update quorumlite_outbox set error = null'))
  await cluster.clock.advance(5000)
  await send(4)
  expect(await settled(target, 'select v from got order by rowid')).toEqual([1, 2, 3, 4])
  expect(new Set(errors.map((it) => it.code))).toEqual(new Set([code]))
})

test('a payload is refused if JSON would change one of its values', () => {
  const send = (value: unknown) => message({ name: 'shop' }, 'add', { list: [value] }).params[2]
  const binary = [new Uint8Array(1), new ArrayBuffer(1)]
  for (const value of [
    NaN,
    -Infinity,
    1n,
    new Map([[1, 2]]),
    new Set([1]),
    new Date(NaN),
    ...binary,
  ])
    expect(() => send(value)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }))
  expect(send([null, 1.5, new Date(0)])).toBe('{"list":[[null,1.5,"1970-01-01T00:00:00.000Z"]]}')
})
