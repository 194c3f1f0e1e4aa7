import type { Database, Transaction } from '@quorumlite/client'
import { rejectionOf } from '@quorumlite/harness/errors'
import type { QuorumliteError, SqlValue } from '@quorumlite/wire'
import { beforeEach, describe, expect, expectTypeOf, test } from 'vitest'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 32, nodes: 1 })

const errorOf = (call: Promise<unknown>): Promise<QuorumliteError> => rejectionOf(on.run(call))

beforeEach(() => on.execute('create table t (v unique); insert into t values (1)'))

test.each([
  [
    'insert into p (a, "b, c") values (1, 1)',
    'CONSTRAINT_UNIQUE',
    { table: 'p', columns: ['a', 'b, c'] },
  ],
  ['insert into p (id, a) values (1, 2)', 'CONSTRAINT_PRIMARYKEY', { table: 'p', columns: ['id'] }],
  ['insert into t (rowid) values (1)', 'CONSTRAINT_PRIMARYKEY', { table: 't', columns: ['rowid'] }],
  ['update p set a = null', 'CONSTRAINT_NOTNULL', { table: 'p', columns: ['a'] }],
  ["update p set a = 'x'", 'CONSTRAINT_DATATYPE', { table: 'p', columns: ['a'] }],
  ['update p set a = 0', 'CONSTRAINT_CHECK', { constraint: 'positive' }],
  ['insert into t values (-1)', 'CONSTRAINT_UNIQUE', { constraint: 'magnitude' }],
  ['insert into c values (2)', 'CONSTRAINT_FOREIGNKEY', {}],
  ['delete from p', 'CONSTRAINT_FOREIGNKEY', {}],
  ['delete from c', 'CONSTRAINT_TRIGGER', {}],
  ['insert into r values (1, 2, 1)', 'CONSTRAINT', {}],
])('%s fails with %s', async (sql, code, details) => {
  await on.execute(`
    create table p (id integer primary key, a int not null constraint positive check (a > 0), "b, c" int, unique (a, "b, c")) strict;
    create table c (p references p on delete restrict);
    create unique index magnitude on t (abs(v));
    create trigger keep before delete on c begin select raise(abort, 'CHECK constraint failed: no'); end;
    create virtual table r using rtree(id, x0, x1);
    insert into p values (1, 1, 1); insert into c values (1)`)
  const error = await errorOf(on.db.execute(sql))
  expect(error.code).toBe(code)
  expect(error.details).toEqual({ ...details, statementIndex: 0, sqliteCode: expect.any(Number) })
})

describe('an error', () => {
  const sql = 'select nothing_here(?)'
  const params = ['private']

  test.each<[string, (db: Database) => Promise<unknown>]>([
    ['execute', (db) => db.execute(sql, params)],
    ['query', (db) => db.query({ sql, params })],
    ['batch', (db) => db.batch(['select 1', { sql, params }])],
    ['stream', (db) => db.stream(sql, params).head()],
    ['transaction', (db) => db.transaction((tx) => placeOrder(() => tx.execute(sql, params)))],
  ])(
    'of %s has the SQL and the stack of the caller, and parameters on request',
    async (_, call) => {
      const error = await errorOf(placeOrder(() => call(on.db)))
      expect(error.sql).toBe(sql)
      expect(error.stack).toContain('placeOrder')
      expect(JSON.stringify(error)).not.toContain('private')

      const verbose = await on.cluster.connect({ paramsInErrors: true })
      expect(await errorOf(call(verbose))).toMatchObject({ sql, params })
      await on.run(verbose.close())
    },
  )

  test('that ends several calls has the SQL of each', async () => {
    const client = await on.cluster.connect()
    await on.run(client.close())
    const errors = [
      await errorOf(client.query('select 1')),
      await errorOf(client.query('select 2')),
    ]
    expect(errors).toMatchObject([{ sql: 'select 1' }, { sql: 'select 2' }])
  })
})

async function placeOrder(call: () => Promise<unknown>): Promise<void> {
  await call()
}

describe('inside transaction()', () => {
  test.each<[string, (db: Database) => Promise<unknown>]>([
    ['execute', (db) => db.execute('insert into t values (3)')],
    ['batch', (db) => db.batch(['insert into t values (3)'])],
    ['transaction', (db) => db.transaction((tx) => tx.execute('insert into t values (3)'))],
    ['begin', (db) => db.begin()],
  ])('db.%s is refused, and nothing is committed', async (_, call) => {
    const error = await errorOf(
      on.db.transaction(async (tx) => {
        await tx.execute('insert into t values (2)')
        await call(on.client.database(on.db.name))
      }),
    )
    expect(error).toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('`tx`'),
    })
    expect(await on.rows('select v from t')).toEqual([[1]])
  })

  test('a write after tx.rollback() is not refused', async () => {
    await on.run(
      on.db.transaction(async (tx) => {
        await tx.execute('insert into t values (2)')
        await tx.rollback()
        await on.db.execute('insert into t values (3)')
      }),
    )
    expect(await on.rows('select v from t')).toEqual([[1], [3]])
  })

  test('reads, other databases, other callers and later writes are not refused', async () => {
    let onOpen: () => void
    const other = new Promise<void>((resolve) => (onOpen = resolve)).then(() =>
      on.db.execute('insert into t values (2)'),
    )
    const { later } = await on.run(
      on.db.transaction(async (tx) => {
        await tx.query('select 1')
        onOpen()
        await on.db.query('select 1')
        await on.client.execute('create table elsewhere (v)')
        return { later: other.then(() => on.db.execute('insert into t values (3)')) }
      }),
    )
    await on.run(later)
    expect(await on.rows('select v from t')).toEqual([[1], [2], [3]])
  })
})

test.each<[string, (tx: Transaction) => Promise<unknown>]>([
  ['the next statement', (tx) => tx.execute('insert into t values (2)')],
  ['COMMIT', () => Promise.resolve()],
])(
  'after OR ROLLBACK, %s names the conflict, and the function does not run again',
  async (_, next) => {
    let runs = 0
    const work = async (tx: Transaction): Promise<void> => {
      runs++
      await tx.execute('insert or rollback into t values (1)').catch(() => undefined)
      await next(tx)
    }
    const error = await errorOf(on.db.transaction(work, { retries: 2 }))
    expect(error).toMatchObject({ code: 'TRANSACTION_ROLLED_BACK', retryable: false })
    expect(error.message).toContain('UNIQUE constraint failed: t.v')
    expect(runs).toBe(1)
  },
)

test('an exhausted AUTOINCREMENT is not reported as a size limit', async () => {
  await on.execute(
    'create table a (id integer primary key autoincrement); insert into a values (9223372036854775807)',
  )
  const error = await errorOf(on.db.execute('insert into a default values'))
  expect(error).toMatchObject({ code: 'SQL_ERROR', hint: expect.stringContaining('AUTOINCREMENT') })
})

test.each(['-- comment\nselect missing, ?', "select missing, ';x', ?"])(
  '%j has the error of SQLite, and is not taken for a script',
  async (sql) => {
    const expected = { code: 'SQL_ERROR', message: 'no such column: missing' }
    expect(await errorOf(on.db.query(sql, [1]))).toMatchObject(expected)
    expect(await errorOf(on.db.execute(sql, [1]))).toMatchObject(expected)
  },
)

test('a query that is refused everywhere does not point to execute()', async () => {
  expect((await errorOf(on.db.query('select total_changes()'))).hint).not.toContain('execute')
})

test('execute with `values` has the type of its rows', async () => {
  const { rows } = await on.run(on.db.execute('select 1', [], { values: true }))
  const inner = await on.run(
    on.db.transaction((tx) => tx.execute('select 1', [], { values: true })),
  )
  expectTypeOf(rows).toEqualTypeOf<SqlValue[][]>()
  expectTypeOf(inner.rows).toEqualTypeOf<SqlValue[][]>()
  expect([rows, inner.rows]).toEqual([[[1]], [[1]]])
})
