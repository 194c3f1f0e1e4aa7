import type { Client, Database } from '@quorumlite/client'
import {
  type ChangeBatch,
  type ChangesOptions,
  changes,
  disableChanges,
  enableChanges,
  trimChanges,
} from '@quorumlite/feed'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { describe, expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { startTenants } from '../access/tenants.ts'
import { recoverMachine } from '../recovery/support.ts'
import { dumpDatabase, TableCopy } from './table-copy.ts'

async function setUp(nodes = 1) {
  const tenants = await startTenants({ nodes })
  const { root, run } = tenants
  const db = root.database('shop')
  await run(enableChanges(db))
  const read = (options: ChangesOptions, from: Database = db) => run(readAll(from, options))
  const [now] = await read({})
  const write = (sql: string) => run(db.execute(sql))
  const follow = (options: ChangesOptions, from: Database = db) => {
    const batches = changes(from, options)[Symbol.asyncIterator]()
    return async (): Promise<ChangeBatch> => (await batches.next()).value!
  }
  return { ...tenants, db, read, write, follow, cursor: now!.cursor }
}

async function readAll(db: Database, options: ChangesOptions): Promise<ChangeBatch[]> {
  const batches = []
  for await (const batch of changes(db, { follow: false, ...options })) batches.push(batch)
  return batches
}

const valuesOf = (batches: readonly ChangeBatch[]): unknown[] =>
  batches.flatMap((batch) =>
    batch.changes.map((it) => (it.op === 'insert' ? it.after['v'] : it.op)),
  )

const fill = (table: string, count: number, values: string): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count}) insert or ignore into ${table} select ${values} from n`

describe('trimChanges', () => {
  test('ends only the cursors before the changes that it deletes', async () => {
    const { db, cursor, write, read, run } = await setUp()
    for (const v of [1, 2, 3]) await write(`insert into t values (${v})`)
    const [first, , last] = await read({ after: cursor })
    await run(trimChanges(db, { through: first!.cursor }))
    await expect(read({ after: cursor })).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
    expect(valuesOf(await read({ after: first!.cursor }))).toEqual([2, 3])
    // The second call finds nothing to delete.
    for (let i = 0; i < 2; i++) await run(trimChanges(db))
    await expect(read({ after: first!.cursor })).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
    expect(valuesOf(await read({ after: last!.cursor }))).toEqual([])
    await write('insert into t values (4)')
    expect(valuesOf(await read({ after: last!.cursor }))).toEqual([4])
  })

  test('refuses the cursor of another feed, and does nothing without a feed', async () => {
    const { db, cursor, run } = await setUp()
    await run(disableChanges(db))
    await run(trimChanges(db))
    await run(enableChanges(db))
    const foreign = run(trimChanges(db, { through: cursor }))
    await expect(foreign).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
  })
})

describe('a cursor', () => {
  test('continues with the next commit, on any node, with a token that may only read', async () => {
    const { write, read, connect, tokenFor } = await setUp(3)
    const reader = await connect(await tokenFor('reader', 'read', 'shop'))
    const { cursor } = (await read({}, reader))[0]!
    for (const v of [1, 2, 3]) await write(`insert into t values (${v})`)
    const batches = await read({ after: cursor, readFrom: 2 }, reader)
    expect(valuesOf(batches)).toEqual([1, 2, 3])
    expect(batches[0]).toMatchObject({ last: true, consistent: true })
    expect(valuesOf(await read({ after: batches[0]!.cursor, readFrom: 3 }, reader))).toEqual([2, 3])
    expect(await read({ after: batches[2]!.cursor }, reader)).toEqual([])
    expect(valuesOf(await read({ after: 'snapshot' }, reader))).toEqual([
      'reset',
      'reload',
      1,
      2,
      3,
    ])
  })

  test('is valid on a node that has not got its commit yet', async () => {
    const { cluster, write, read, run } = await setUp(3)
    const other = await cluster.connect()
    const [leader, lagging] = [cluster.machines[0]!.peerId, cluster.machines[2]!.peerId]
    cluster.network.partition(leader, lagging)
    await write('insert into t values (1)')
    const [now] = await read({})
    await write('insert into t values (2)')
    const reading = readAll(other.database('shop'), { after: now!.cursor, readFrom: 3 })
    await cluster.clock.advance(300)
    cluster.network.heal()
    expect(valuesOf(await run(reading))).toEqual([2])
  })

  test('stays valid in an idle database, and is too old when its next change is deleted', async () => {
    const { cluster, db, write, read, run, codeOf } = await setUp()
    await run(enableChanges(db, { keepMs: 1000 }))
    await write('insert into t values (1)')
    const { cursor: after } = (await read({}))[0]!
    await cluster.clock.advance(5000)
    await write('insert into t values (2)')
    expect(valuesOf(await read({ after }))).toEqual([2])
    for (const value of [3, 4, 5]) {
      await cluster.clock.advance(62_000)
      await write(`insert into t values (${value})`)
    }
    expect(await codeOf(readAll(db, { after }))).toBe('CURSOR_INVALID')
  })

  test.each([60_000, 86_400_000])(
    'stays valid with a keepMs of %i when the clock leaps ahead, also under a new leader',
    async (keepMs) => {
      const { cluster, db, write, read, run } = await setUp()
      const leapMs = 28 * 86_400_000
      await run(enableChanges(db, { keepMs }))
      const { cursor: after } = (await read({}))[0]!
      for (const restarts of [false, true]) {
        await write('insert into t values (null)')
        cluster.clock.shiftWall(leapMs)
        const leader = await cluster.awaitLeader()
        if (restarts) await cluster.stopNode(leader).then(() => cluster.startNode(leader))
        await write('insert into t values (null)')
        await cluster.clock.advance(3000)
        await write('insert into t values (null)')
        cluster.clock.shiftWall(-leapMs)
      }
      expect(valuesOf(await read({ after }))).toHaveLength(6)
    },
  )

  const exported = async (db: Database): Promise<Buffer> => {
    const chunks = []
    for await (const chunk of db.export()) chunks.push(chunk)
    return Buffer.concat(chunks)
  }
  test.each<[string, (root: Client, db: Database) => Promise<unknown>, string]>([
    [
      'a load',
      async (root, db) => root.importDatabase('shop', await exported(db), { replace: true }),
      'CURSOR_INVALID',
    ],
    ['a drop', (root) => root.dropDatabase('shop'), 'DATABASE_NOT_FOUND'],
    ['the end of the feed', (_, db) => disableChanges(db), 'CHANGES_NOT_ENABLED'],
  ])('gets an error after %s, also while it is followed', async (_, change, code) => {
    const { cluster, root, db, cursor, follow, run, codeOf } = await setUp()
    const waiting = follow({ after: cursor })()
    waiting.catch(() => undefined)
    await cluster.clock.advance(100)
    await run(change(root, db))
    expect(await codeOf(waiting)).toBe(code)
    await run(root.createDatabase('shop', { ifNotExists: true }))
    await run(enableChanges(db))
    await run(db.execute('create table later (v)'))
    expect(await codeOf(readAll(db, { after: cursor }))).toBe('CURSOR_INVALID')
  })

  test('of a copy of the database is refused, although its number exists', async () => {
    const { root, db, write, read, run, codeOf } = await setUp()
    await run(root.copyDatabase('shop', 'copy'))
    await run(root.database('copy').execute('insert into t values (1)'))
    const { cursor: after } = (await read({}, root.database('copy')))[0]!
    for (let i = 0; i < 3; i++) {
      expect(await codeOf(readAll(db, { after }))).toBe('CURSOR_INVALID')
      await write('insert into t values (2)')
    }
  })

  test('of a commit that a recovery has lost is refused', async () => {
    const { cluster, db, cursor, write, follow, run, codeOf } = await setUp(3)
    await cluster.clock.advance(200)
    cluster.crash(2)
    const next = follow({ after: cursor })
    await write('insert into t values (1)')
    expect(valuesOf([await run(next())])).toEqual([1])
    const waiting = codeOf.bind(undefined, next())
    for (const i of [0, 1]) cluster.crash(i)
    await recoverMachine(cluster, 2)
    await cluster.startNode(2)
    expect(await waiting()).toBe('CURSOR_INVALID')
    // The feed has not taken the warning of the application.
    expect(await codeOf(db.query('select 1'))).toBe('TIMELINE_CHANGED')
  })

  test.each(['', 'later', '1-1', '1-01-1', '1-1-1_e30', '1-1-1_W251bGwsW10sWyJ0IixbXSxbXV1d'])(
    'must be one: %j',
    async (after) => {
      const { db } = await setUp()
      expect(() => changes(db, { after })).toThrow(/is not a valid change feed cursor/)
    },
  )
})

describe('a stream', () => {
  test('outlasts an outage of all nodes, unless it has a time limit', async () => {
    const { cluster, cursor, write, follow, run, codeOf } = await setUp()
    const patient = follow({ after: cursor })()
    const limited = follow({ after: cursor, timeoutMs: 3000 })()
    await cluster.clock.advance(5000)
    cluster.crash(0)
    expect(await codeOf(limited)).toMatch(/TIMEOUT|UNAVAILABLE|NO_LEADER/)
    await cluster.clock.advance(60_000)
    await cluster.startNode(0)
    await write('insert into t values (1)')
    expect(valuesOf([await run(patient)])).toEqual([1])
  })

  test('ends with close, its signal, its client and its token', async () => {
    const {
      cluster,
      db,
      cursor: after,
      follow,
      run,
      codeOf,
      access,
      connect,
      tokenFor,
    } = await setUp()
    const token = await tokenFor('reader', 'read', 'shop')
    const reader = await connect(token)
    const [own] = await run(readAll(reader, {}))
    const other = await cluster.connect({ database: 'shop' })
    const stream = changes(db, { after })
    const aborter = new AbortController()
    const closed = stream[Symbol.asyncIterator]().next()
    const waiting = [
      follow({ after, signal: aborter.signal }),
      follow({ after }, other),
      follow({ after: own!.cursor }, reader),
    ]
    const codes = Promise.all(
      waiting.map((next) => next().catch(({ code }: { code: string }) => code)),
    )
    await cluster.clock.advance(100)
    aborter.abort()
    await run(Promise.all([stream.close(), other.close(), access.revokeToken(token.id)]))
    expect(await run(closed)).toMatchObject({ done: true })
    expect(await run(codes)).toEqual(['ABORTED', 'CLOSED', 'AUTHENTICATION_FAILED'])
    expect(await codeOf(readAll(db, { signal: aborter.signal }))).toBe('ABORTED')
  })

  test('gives up its stream of notices while its consumer stands still', async () => {
    const { cluster, root, cursor: after, write, follow, run } = await setUp()
    const streams = async (): Promise<number | undefined> => {
      const { limits } = await run(root.status(1))
      return limits.find(({ name }) => name === 'commitStreamsMax')?.used
    }
    const next = follow({ after })
    const first = next()
    await cluster.clock.advance(100)
    expect(await streams()).toBe(1)
    for (const v of [1, 2, 3]) {
      await write(`insert into t values (${v})`)
      await cluster.clock.advance(2000)
    }
    expect(await streams()).toBe(0)
    expect(valuesOf([await first, await run(next()), await run(next())])).toEqual([1, 2, 3])
    const waiting = next()
    await cluster.clock.advance(100)
    await write('insert into t values (4)')
    expect(valuesOf([await run(waiting)])).toEqual([4])
  })

  test('has what is committed after `ready`', async () => {
    const { db, write, run } = await setUp()
    await using stream = changes(db)
    await run(stream.ready())
    await write('insert into t values (1)')
    const batches = stream[Symbol.asyncIterator]()
    expect((await run(batches.next())).value!.changes).toEqual([])
    expect(valuesOf([(await run(batches.next())).value!])).toEqual([1])
  })

  test('has a large commit in parts, each with a cursor', async () => {
    const { cursor, write, read } = await setUp()
    await write(fill('t', 40, 'zeroblob(100000)'))
    const batches = await read({ after: cursor })
    expect(batches.length).toBeGreaterThan(2)
    expect(batches.findIndex((it) => it.last || it.consistent)).toBe(batches.length - 1)
    expect(valuesOf([batches[0]!, ...(await read({ after: batches[0]!.cursor }))])).toHaveLength(40)
  })
})

describe('a snapshot', () => {
  test('holds nothing on a node while its consumer sleeps, and has batches of bounded size', async () => {
    const { cluster, write, follow, run } = await setUp()
    await write(fill('t', 40, 'zeroblob(100000)'))
    const pins = cluster.pins(0)
    const next = follow({ after: 'snapshot', follow: false })
    const sizes = []
    for (let batch; (batch = await run(next()));) {
      await cluster.clock.advance(20_000)
      expect(cluster.pins(0)).toBeLessThanOrEqual(pins)
      sizes.push(batch.changes.filter(({ op }) => op === 'insert').length)
    }
    expect(sizes).toEqual([0, 11, 11, 11, 7])
  })

  test.each([
    '(k, v)',
    '(k primary key, v) without rowid',
    '(k collate nocase primary key, v) without rowid',
    '(k, v, primary key (k collate rtrim desc)) without rowid',
    '(k, v, primary key (v desc, k collate nocase)) without rowid',
    '(k, v, primary key (k collate nocase, k)) without rowid',
  ])('is exact while rows move across the end of what is copied: %s', async (shape) => {
    const { db, write, read, run } = await setUp()
    const random = createSeededRandom(SEED)
    const keys =
      `1|2|2.5|-1e300|9e999|9007199254740993|9007199254740992.0|''|'1'|'a'|'A'|'a '|'a  '|'B'|'b'|'_'|'é'|'É'|'ａ'|'😀'|'a'||char(0)||'b'|x''|x'00'|x'61'|x'ff'`.split(
        /(?<!\|)\|(?!\|)/,
      )
    const key = (): string => keys[randomInteger(random, 0, keys.length - 1)]!
    await write(
      `create table s ${shape}; insert or ignore into s values ${keys.map((it, i) => `(${it}, ${i % 3})`).join()}`,
    )
    const copy = new TableCopy()
    let after = 'snapshot'
    const step = async (): Promise<boolean> => {
      for await (const batch of changes(db, {
        after,
        exactlyOnce: true,
        snapshotRows: 2,
        integers: 'bigint',
      })) {
        copy.apply(batch.changes)
        after = batch.cursor
        if (
          batch.consistent ||
          (batch.cursor.includes('_') && batch.changes.some((it) => 'snapshot' in it))
        )
          return batch.consistent
      }
      return true
    }
    while (!(await run(step()))) {
      const rowid = shape.includes('without') ? '' : `, rowid = ${randomInteger(random, -5, 30)}`
      await write(
        `update or replace s set k = ${key()}${rowid} where k = ${key()}; update or replace s set v = v; replace into s values (${key()}, 1)`,
      )
    }
    for (const batch of await read({ after, integers: 'bigint' })) copy.apply(batch.changes)
    expect(copy.dump()).toEqual(await run(dumpDatabase(db)))
  })

  test('has each row once if keys are not valid UTF-8', async () => {
    const { write, read } = await setUp()
    await write(
      `create table s (k text primary key, v) without rowid; ${fill('s', 5, "cast(unhex(printf('%x', 125 + i * 25)) as text), i")}`,
    )
    const values = valuesOf(await read({ after: 'snapshot', snapshotRows: 1 }))
    expect(values.filter((it) => typeof it === 'number')).toEqual([1, 2, 3, 4, 5])
  })

  test('has the change of a copied row whose key is not valid UTF-8', async () => {
    const { write, read } = await setUp()
    await write(
      "create table s (k text primary key, v) without rowid; insert into s values (cast(x'80' as text), 1), ('é', 2), ('ü', 3)",
    )
    const { cursor: after } = (await read({ after: 'snapshot', snapshotRows: 2 }))[1]!
    await write('update s set v = 0 where v = 1')
    expect(valuesOf(await read({ after, exactlyOnce: true }))).toEqual(['update', 3, 'reload'])
  })

  test('refuses a forged cursor that does not fit the key of its table', async () => {
    const { db, cursor, write, codeOf } = await setUp()
    await write('insert into t values (1)')
    const progress = Buffer.from('[null,[],["t",[[5,0,0]],["i1"]]]').toString('base64url')
    expect(await codeOf(readAll(db, { after: `${cursor}_${progress}` }))).toBe('CURSOR_INVALID')
  })

  test('has short cursors, also if keys are long', async () => {
    const { write, read } = await setUp()
    await write(
      `create table s (k primary key, v) without rowid; ${fill('s', 3, "printf('%.20000c', 'k') || i, i")}`,
    )
    const { cursor: after } = (await read({ after: 'snapshot', snapshotRows: 2 }))[1]!
    expect(after.length).toBeLessThan(200)
    expect(valuesOf(await read({ after, exactlyOnce: true }))).toEqual([
      'reload',
      1,
      2,
      3,
      'reload',
    ])
  })

  test('begins its table again for a consumer that may have got further than its cursor', async () => {
    const { write, read } = await setUp()
    await write(fill('t', 4, 'i'))
    const { cursor: after } = (await read({ after: 'snapshot', snapshotRows: 2 }))[1]!
    expect(valuesOf(await read({ after }))).toEqual(['reload', 1, 2, 3, 4])
    expect(valuesOf(await read({ after, exactlyOnce: true }))).toEqual([3, 4])
  })

  test('follows a reload, under the name that the table has by then', async () => {
    const { db, cursor: after, write, read, run } = await setUp()
    await run(enableChanges(db, { bytesMax: 1024 }))
    await write(fill('t', 500, 'i'))
    await write('alter table t rename to u; delete from u where v > 2')
    const batches = await read({ after })
    expect(batches.at(-1)).toMatchObject({ consistent: true })
    expect(batches.flatMap((it) => it.changes).filter(({ op }) => op === 'insert')).toMatchObject([
      { table: 'u', after: { v: 1 }, snapshot: true },
      { table: 'u', after: { v: 2 }, snapshot: true },
    ])
    expect(valuesOf(await read({ after, reloadRows: false }))).not.toContain(1)
  })
})
