// Each option with every adapter. test/adapters/orms has the same for the real Knex, Sequelize and
// TypeORM, which use the connections of `createSqlite3`.

import { clusterOf } from '@quorumlite/cluster'
import {
  createDataSource,
  createSqlite3,
  type Sqlite3Module,
  sequelizeOptions,
} from '@quorumlite/orms'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { PrismaQuorumlite } from '@quorumlite/orms/prisma'
import { ColumnTypeEnum } from '@prisma/driver-adapter-utils'
import { relations } from 'drizzle-orm'
import { integer, sqliteTable, text as textColumn } from 'drizzle-orm/sqlite-core'
import { Kysely, sql } from 'kysely'
import type { Database } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

type Options = NonNullable<Parameters<typeof createSqlite3>[1]>
/** Resolves with the first value of the first row. */
type Run = (text: string) => Promise<unknown>

interface Adapter {
  readonly run: Run
  transaction(work: (run: Run) => Promise<void>): Promise<void>
}

const first = (rows: readonly unknown[]): unknown => Object.values(rows[0] ?? {})[0]

function onConnections({ Database: Connection }: Sqlite3Module): Adapter {
  const connect = (): Run => {
    const connection = new Connection('main')
    return (text) =>
      new Promise((resolve, reject) => {
        connection.all(text, [], (error, rows) => (error ? reject(error) : resolve(first(rows))))
      })
  }
  return {
    run: connect(),
    async transaction(work) {
      const run = connect()
      await run('BEGIN')
      await work(run)
      await run('COMMIT')
    },
  }
}

const ADAPTERS: Record<string, (db: Database, options: Options) => Adapter | Promise<Adapter>> = {
  Kysely(database, options) {
    const db = new Kysely<unknown>({ dialect: new QuorumliteDialect({ database, ...options }) })
    const on = (target: Kysely<unknown>) => async (text: string) =>
      first((await sql.raw(text).execute(target)).rows)
    return { run: on(db), transaction: (work) => db.transaction().execute((tx) => work(on(tx))) }
  },
  Drizzle(database, options) {
    const db = drizzle(database, options)
    const on = (target: Pick<typeof db, 'all'>) => async (text: string) =>
      first(await target.all(text))
    return { run: on(db), transaction: (work) => db.transaction((tx) => work(on(tx))) }
  },
  async Prisma(database, options) {
    const db = await new PrismaQuorumlite(database, options).connect()
    const on = (target: Pick<typeof db, 'queryRaw'>) => async (text: string) =>
      first((await target.queryRaw({ sql: text, args: [], argTypes: [] })).rows)
    return {
      run: on(db),
      async transaction(work) {
        const tx = await db.startTransaction()
        await work(on(tx))
        await tx.commit()
      },
    }
  },
  sqlite3: (database, options) => onConnections(createSqlite3(database, options)),
  Sequelize: (database, options) =>
    onConnections(sequelizeOptions(database, options).dialectModule),
}

const node = await createTestDatabase()
const concurrentNode = await createTestDatabase({ client: { concurrent: true } })
for (const db of [node, concurrentNode])
  await db.execute(
    'create table wallet (id integer primary key, n); insert into wallet values (1, 0), (2, 0)',
  )
await node.client.createDatabase('other')
await node.client.database('other').execute('create table t as select 7')

afterAll(() => Promise.all([node.close(), concurrentNode.close()]))

/** Prisma and Drizzle wrap the error of the driver. */
const messagesOf = (error: Error): string =>
  `${error.message} ${error.cause instanceof Error ? error.cause.message : JSON.stringify(error.cause)}`
const failureOf = (call: Promise<unknown>): Promise<string> => call.then(() => 'none', messagesOf)

describe.each(Object.entries(ADAPTERS))('%s', (name, open) => {
  const run = async (options: Options, text: string): Promise<unknown> =>
    (await open(node, options)).run(text)

  test.each([
    [{}, node, false],
    [{ concurrent: true }, node, true],
    [{}, concurrentNode, true],
    [{ concurrent: false }, concurrentNode, false],
  ])('concurrent: case %#, with %j', async (options, db, letsOthersWrite) => {
    const { promise, resolve } = Promise.withResolvers<void>()
    // A write from within the function would be refused as a mistake of the caller.
    const written = promise.then(() =>
      db.execute('update wallet set n = n + 1 where id = 2', [], {
        timeoutMs: letsOthersWrite ? 60_000 : 50,
      }),
    )
    await (
      await open(db, options)
    ).transaction(async (inTransaction) => {
      await inTransaction('update wallet set n = n + 1 where id = 1')
      resolve()
      expect((await failureOf(written)) === 'none').toBe(letsOthersWrite)
    })
  })

  test('consistency and readFrom', async () => {
    using query = vi.spyOn(node, 'query')
    await run({ consistency: 'stale' }, 'select 1')
    await run({ consistency: 'session', readFrom: 1 }, 'select 1')
    expect(query.mock.calls.map((call) => call[2])).toMatchObject([
      { consistency: 'stale', readFrom: 'any' },
      { consistency: 'session', readFrom: 1 },
    ])
  })

  test('long', async () => {
    using begin = vi.spyOn(node, 'begin')
    using transaction = vi.spyOn(node, 'transaction')
    const adapter = await open(node, { long: true })
    await adapter.transaction(async (inTransaction) => {
      await inTransaction('select 1')
    })
    expect(begin.mock.lastCall?.[0] ?? transaction.mock.lastCall?.[1]).toMatchObject({ long: true })
    expect(Number(await adapter.run('select 7'))).toBe(7)
  })

  test.each([
    ['concurrent', { long: true, concurrent: true }],
    ['maxStalenessMs', { maxStalenessMs: 5 }],
    ['foreignKeysOff', { foreignKeysOff: true } as Options],
    ['values', { values: true } as Options],
  ])('rejects %s in %j', async (option, options) => {
    await expect(async () => open(node, options)).rejects.toMatchObject({ option })
  })

  test('read options do not conflict with read-write transactions', async () => {
    const options = { consistency: 'stale', maxStalenessMs: 60_000, concurrent: true } as const
    const adapter = await open(node, options)
    await adapter.transaction(async (inTransaction) => {
      expect(Number(await inTransaction('update wallet set n = 5 where id = 1 returning n'))).toBe(
        5,
      )
    })
  })

  test('a signal that aborts after the last statement prevents the commit', async () => {
    const controller = new AbortController()
    const adapter = await open(node, { signal: controller.signal })
    const aborted = adapter.transaction(async (inTransaction) => {
      await inTransaction('insert into wallet values (3, 0)')
      controller.abort()
    })
    expect(await failureOf(aborted)).toContain('abort')
    expect(await node.query('select * from wallet where id = 3')).toEqual([])
  })

  test('integers', async () => {
    expect(String(await run({ integers: 'mixed' }, 'select 9007199254740993'))).toBe(
      '9007199254740993',
    )
  })

  test('by default, a large integer is exact, or fails a read', async () => {
    const id = '1790000000000000001'
    const adapter = await open(node, {})
    const read = await adapter.run(`select ${id}`).then(String, messagesOf)
    expect(read).toMatch(name === 'Prisma' ? id : /outside JavaScript's safe integer range/)
    expect(String(await adapter.run(`insert into wallet values (${id}, 0) returning id`))).toBe(id)
    await adapter.transaction(async (inTransaction) => {
      const deleted = await inTransaction(`delete from wallet where id = ${id} returning id`)
      expect(String(deleted)).toBe(id)
    })
  })

  test('attach', async () => {
    expect(Number(await run({ attach: { o: 'other' } }, 'select * from o.t'))).toBe(7)
  })

  test('rowsBytesMax', async () => {
    const large = 'select zeroblob(100000)'
    expect(await failureOf(run({}, large))).toBe('none')
    expect(await failureOf(run({ rowsBytesMax: 50_000 }, large))).toContain('50000 bytes')
  })

  test('signal', async () => {
    expect(await failureOf(run({ signal: AbortSignal.abort() }, 'select 1'))).toContain('abort')
  })

  test('timeoutMs', async () => {
    await using blocking = await node.begin()
    await blocking.execute('update wallet set n = 0')
    const failure = await failureOf(run({ timeoutMs: 50 }, 'update wallet set n = 1'))
    expect(failure).toContain('50 ms')
  })
})

describe('the configuration of a Drizzle transaction', () => {
  const work = async (): Promise<number> => 1

  test.each([
    ['long', { accessMode: 'read only', long: true }],
    ['accessMode', { accessMode: 'read write', readOnly: true }],
    ['consistency', { consistency: 'stale' }],
  ] as const)('is rejected for %s in %j', async (option, config) => {
    await expect(drizzle(node).transaction(work, config)).rejects.toMatchObject({ option })
  })

  test("overrides and extends the adapter's options", async () => {
    using transaction = vi.spyOn(node, 'transaction')
    const db = drizzle(node, { long: true, consistency: 'stale' })
    expect(await db.transaction(work, { readOnly: true, maxStalenessMs: 60_000 })).toBe(1)
    await db.transaction(work, { concurrent: true })
    expect(transaction.mock.lastCall?.[1]).toMatchObject({ concurrent: true, long: false })
  })
})

test.each(['immediate', 'exclusive'] as const)(
  'a Drizzle transaction with the behavior %s holds the write lock, or is refused',
  async (behavior) => {
    const work = () => Promise.resolve(1)
    using transaction = vi.spyOn(node, 'transaction')
    const db = drizzle(node, { concurrent: true })
    await db.transaction(work, { behavior })
    expect(transaction.mock.lastCall?.[1]).toMatchObject({ concurrent: false })
    for (const other of [{ concurrent: true }, { readOnly: true }])
      await expect(db.transaction(work, { behavior, ...other })).rejects.toMatchObject({
        option: 'behavior',
      })
    await db.transaction(async (tx) => {
      await expect(tx.transaction(work, { behavior })).rejects.toMatchObject({
        option: 'concurrent',
      })
    })
  },
)

test('a nested Drizzle transaction rejects its own options, but not inherited ones', async () => {
  const work = () => Promise.resolve(1)
  const config = { behavior: 'deferred', accessMode: 'read only' } as const
  await drizzle(node, { timeoutMs: 60_000 }).transaction(async (tx) => {
    await expect(tx.transaction(work, config)).rejects.toMatchObject({ option: 'readOnly' })
    expect(await tx.transaction(work, { behavior: 'immediate' })).toBe(1)
  })
})

test('the related rows of a Drizzle query have exact integers', async () => {
  const part = sqliteTable('part', {
    id: integer().primaryKey(),
    of: integer(),
    note: textColumn(),
  })
  const links = relations(part, ({ one, many }) => ({
    whole: one(part, { fields: [part.of], references: [part.id], relationName: 'of' }),
    parts: many(part, { relationName: 'of' }),
  }))
  const [id, note] = [2n ** 60n + 1n, '[1790000000000000001,"\\""]']
  await node.execute('create table part (id integer primary key, of, note)')
  await node.executeMany('insert into part values (?, ?, ?)', [
    [1, null, note],
    [2, 1, note],
    [id, 2, note],
  ])
  const find = (options: Options) =>
    drizzle(node, { schema: { part, links }, ...options }).query.part.findFirst({
      with: { parts: { with: { parts: true } } },
    })
  await expect(find({})).rejects.toMatchObject({ code: 'INTEGER_OUT_OF_RANGE' })
  expect(await find({ integers: 'mixed' })).toMatchObject({
    note,
    parts: [{ id: 2, note, parts: [{ id, note }] }],
  })
  await node.execute('delete from part where id > 2')
  expect(await find({})).toMatchObject({ note, parts: [{ note, parts: [] }] })
})

test('Prisma gets column types that hold every value of an INTEGER column', async () => {
  const db = await new PrismaQuorumlite(node).connect()
  onTestFinished(() => db.dispose())
  await node.execute('create table odd (a integer, b integer, c integer, d decimal)')
  await db.executeRaw({
    sql: 'insert into odd values (1, 9007199254740993, 3.5, ?)',
    args: ['9007199254740993'],
    argTypes: [{ scalarType: 'decimal', arity: 'scalar' }],
  })
  const { Int32, Int64, UnknownNumber, Numeric } = ColumnTypeEnum
  expect(await db.queryRaw({ sql: 'select * from odd', args: [], argTypes: [] })).toMatchObject({
    columnTypes: [Int32, Int64, UnknownNumber, Numeric],
    rows: [[1, '9007199254740993', 3.5, '9007199254740993']],
  })
})

test.each(['key', 'prepareDatabase', 'timeout', 'verbose', 'driver', 'nativeBinding'])(
  "TypeORM's option %s is rejected",
  (option) => {
    const create = () => createDataSource(Object, node, { [option]: 'x' })
    expect(create).toThrow(`option ${option} is not supported`)
  },
)

test("node-sqlite3's limits cannot be configured", () => {
  const connection = new (createSqlite3(node).Database)('main')
  expect(() => connection.configure('limit', 0, 100)).toThrow('not supported')
})

test('the adapter for Prisma refuses a single write with readOnly', async () => {
  const db = await new PrismaQuorumlite(node, { readOnly: true }).connect()
  onTestFinished(() => db.dispose())
  await expect(db.executeScript('delete from wallet')).rejects.toMatchObject({
    code: 'STATEMENT_REFUSED',
  })
})

test('the adapter for Prisma runs a PRAGMA that only reads with readOnly', async () => {
  const db = await new PrismaQuorumlite(node, { readOnly: true }).connect()
  onTestFinished(() => db.dispose())
  await expect(db.executeScript('pragma table_info(wallet)')).resolves.toBeUndefined()
})

test('a transaction of a connection with OPEN_READONLY does not wait for the write lock', async () => {
  await using _holder = await node.begin()
  const sqlite3 = createSqlite3(node)
  const connection = new sqlite3.Database('main', sqlite3.OPEN_READONLY)
  const script = 'BEGIN; select * from wallet; COMMIT'
  expect(await new Promise((resolve) => connection.exec(script, resolve))).toBeNull()
})

test('with concurrent, a token that may only read has a read-only transaction after a plain BEGIN', async () => {
  const cluster = await InlineCluster.start({ seed: 1, nodes: 1 })
  onTestFinished(() => cluster.close())
  const { access } = clusterOf(await cluster.connect())
  await cluster.run(access.grant('reader', 'read', 'main'))
  const { token } = await cluster.run(access.createToken('reader'))
  const db = await cluster.connect({ token, secret: undefined, concurrent: true })
  const reading = onConnections(createSqlite3(db)).transaction(async (run) => {
    expect(await run('select 7')).toBe(7)
    await expect(run('create table t (n)')).rejects.toThrow()
  })
  await cluster.run(reading)
})
