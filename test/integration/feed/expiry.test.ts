import type { Database } from '@quorumlite/client'
import { changes, enableChanges } from '@quorumlite/feed'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { startTenants } from '../access/tenants.ts'

const [SECOND, MINUTE, DAY] = [1000, 60_000, 86_400_000]

async function setUp(keepMs: number, nodes = 1) {
  const tenants = await startTenants({ nodes })
  const { root, run, cluster } = tenants
  const db = root.database('shop')
  await run(enableChanges(db, { keepMs }))
  const read = async (after: string) => {
    const batches = []
    for await (const batch of changes(db, { after, follow: false })) batches.push(batch)
    return batches
  }
  return {
    ...tenants,
    db,
    read,
    advance: (durationMs: number) => cluster.clock.advance(durationMs),
    cursor: async () => (await run(read('now')))[0]!.cursor,
    write: () => run(db.execute("insert into t values ('secret'); delete from t")),
    /** The number of rows with changes that a reader finds in the feed's table. */
    kept: async (from: Database = db) =>
      (await run(from.query('select 1 from sqlite_quorumlite_changes where length(rows) > 0')))
        .length,
    restart: async (downMs = 0) => {
      await cluster.stopNode(0)
      cluster.clock.shiftWall(downMs)
      await cluster.startNode(0)
    },
  }
}

describe('an idle feed', () => {
  test('loses each change after keepMs, and ends only the cursors that missed one', async () => {
    const { run, codeOf, read, advance, cursor, write, kept } = await setUp(10 * SECOND, 3)
    const lagging = await cursor()
    await write()
    await advance(5 * SECOND)
    await write()
    const current = await cursor()
    await advance(4.5 * SECOND)
    expect(await kept()).toBe(2)
    await advance(1.5 * SECOND)
    expect(await kept()).toBe(1)
    await advance(5 * SECOND)
    expect(await kept()).toBe(0)
    expect(await codeOf(read(lagging))).toBe('CURSOR_INVALID')
    await advance(MINUTE)
    await write()
    expect((await run(read(current))).flatMap((batch) => batch.changes)).toHaveLength(2)
  })

  test('follows a shorter keepMs, in a copy too, and deletes a large backlog', async () => {
    const { root, db, run, advance, write, kept } = await setUp(DAY)
    await write()
    await run(db.executeMany('insert into t values (zeroblob(?))', Array(7).fill([900_000])))
    await advance(5 * SECOND)
    await run(enableChanges(db, { keepMs: SECOND }))
    await run(root.copyDatabase('shop', 'copy'))
    await run(root.database('copy').execute('insert into t values (1)'))
    await advance(3 * SECOND)
    expect([await kept(), await kept(root.database('copy'))]).toEqual([0, 0])
  })

  test('expires when it is enabled long after its database was created', async () => {
    const { root, run, advance, kept } = await setUp(DAY)
    const bank = root.database('bank')
    await run(bank.execute('create table u (v); create table w (v)'))
    await advance(5 * SECOND)
    await run(enableChanges(bank, { keepMs: SECOND }))
    await run(bank.execute('insert into t values (1)'))
    await advance(2 * SECOND)
    expect(await kept(bank)).toBe(0)
  })

  test('expires under the next leader', async () => {
    const { cluster, advance, write, kept } = await setUp(10 * SECOND, 3)
    await write()
    cluster.crash(0)
    await advance(15 * SECOND)
    expect(await kept()).toBe(0)
  })

  test('expires in a database that is at its size limit', async () => {
    const { root, run, advance, write, kept } = await setUp(SECOND)
    await write()
    await run(root.setSizeLimit(16 * 4096, { database: 'shop' }))
    const fill = () => run(root.database('shop').execute('insert into t values (zeroblob(3000))'))
    await expect(async () => {
      for (;;) await fill()
    }).rejects.toMatchObject({ code: 'DATABASE_FULL' })
    await advance(3 * SECOND)
    expect(await kept()).toBe(0)
  })

  test('costs no query and no commit once it is empty, like a database without a feed', async () => {
    const { cluster, root, run, advance, write } = await setUp(SECOND)
    await run(root.database('bank').execute('create table u (v); create table w (v)'))
    await write()
    await advance(5 * SECOND)
    const { sql, state } = cluster.node(0).server.replica
    const request = vi.spyOn(sql, 'request')
    onTestFinished(() => request.mockRestore())
    const { sequence } = state.databases.find('shop')!
    await run(root.database('bank').execute('insert into u values (1)'))
    await advance(2 * MINUTE)
    expect(request.mock.calls.filter(([{ kind }]) => kind === 'query')).toEqual([])
    expect(state.databases.find('shop')!.sequence).toBe(sequence)
  })

  test('expires in each of many databases', async () => {
    const { root, run, advance, write, kept } = await setUp(20 * SECOND)
    await write()
    const names = Array.from({ length: 200 }, (_, i) => `copy-${i}`)
    await run(Promise.all(names.map((name) => root.copyDatabase('shop', name))))
    await run(Promise.all(names.map((name) => root.database(name).execute('delete from t'))))
    await advance(25 * SECOND)
    for (const name of names) expect(await kept(root.database(name))).toBe(0)
  })
})

describe('the wall clock', () => {
  const KEEP_MS = 5 * MINUTE

  test.each([28 * DAY, -28 * DAY])('does not matter if it is briefly off by %i', async (offMs) => {
    const { cluster, advance, write, kept, restart } = await setUp(KEEP_MS)
    await restart(56 * DAY)
    await advance(2 * MINUTE)
    cluster.clock.shiftWall(offMs)
    await write()
    await advance(30 * SECOND)
    cluster.clock.shiftWall(-offMs)
    await advance(KEEP_MS - 35 * SECOND)
    expect(await kept()).toBe(1)
    await advance(10 * SECOND)
    expect(await kept()).toBe(0)
  })

  test('is not believed when it is ahead at each start', async () => {
    const { cluster, db, run, advance, write, kept, restart } = await setUp(KEEP_MS)
    await write()
    for (let start = 0; start < 3; start++) {
      await restart(DAY)
      await run(db.execute('delete from t'))
      await advance(10 * SECOND)
      cluster.clock.shiftWall(-DAY)
      await advance(MINUTE)
      await run(db.execute('delete from t'))
    }
    expect(await kept()).toBe(1)
  })

  test('expires the changes from before a downtime once it has been steady', async () => {
    const { advance, write, kept, restart } = await setUp(KEEP_MS)
    await write()
    await restart(DAY)
    await advance(50 * SECOND)
    expect(await kept()).toBe(1)
    await advance(25 * SECOND)
    expect(await kept()).toBe(0)
  })

  test('expires changes on a node that only runs for seconds at a time', async () => {
    const { db, run, advance, write, kept, restart } = await setUp(KEEP_MS)
    await write()
    for (let start = 0; start < 2; start++) {
      await restart(DAY)
      await run(db.execute('delete from t'))
      await advance(2 * SECOND)
    }
    expect(await kept()).toBe(0)
  })
})
