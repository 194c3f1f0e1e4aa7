// If a failed write was or may have been committed, its error has the outcome `executed` or `unknown`.

import type { Database, OutcomeUnknownError } from '@quorumlite/client'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { PrismaQuorumlite } from '@quorumlite/orms/prisma'
import { createSeededRandom, sleep } from '@quorumlite/runtime'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { Kysely } from 'kysely'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'

type Failure = Partial<Pick<OutcomeUnknownError, 'outcome' | 'ask'>> & { cause?: Failure }
type Write = (db: Database, id: number, signal: AbortSignal) => Promise<unknown>

const run = useSharedCluster(SEED)
const SCHEMA = "create table t (id integer primary key, doc text default 'no JSON')"
const t = sqliteTable('t', { id: integer().primaryKey(), doc: text({ mode: 'json' }) })
const kysely = (database: Database, options = {}) =>
  new Kysely<{ t: { id: number } }>({ dialect: new QuorumliteDialect({ database, ...options }) })

/** Runs `work` as Prisma's client runs an operation. test/adapters uses the real client. */
function asPrismaOperation(work: () => Promise<unknown>): Promise<unknown> {
  const { helper } = Reflect.get(globalThis, 'V7_PRISMA_INSTRUMENTATION') as {
    helper: { runInChildSpan(span: object, work: () => unknown): Promise<unknown> }
  }
  return helper.runInChildSpan({ name: 'operation' }, work)
}

const WRITES: Record<string, Write> = {
  driver: (db, id, signal) => db.execute('insert into t (id) values (?)', [id], { signal }),
  'a transaction': (db, id, signal) =>
    db.transaction((tx) => tx.execute('insert into t (id) values (?)', [id]), { signal }),
  "Kysely's dialect": (db, id, signal) =>
    kysely(db, { signal }).insertInto('t').values({ id }).execute(),
  "Kysely's transaction": (db, id, signal) =>
    kysely(db, { signal })
      .transaction()
      .execute((tx) => tx.insertInto('t').values({ id }).execute()),
  'an ignored Kysely query': (db, id, signal) =>
    kysely(db).insertInto('t').values({ id }).execute({ signal }),
  'a canceled Kysely query': (db, id, signal) =>
    kysely(db)
      .insertInto('t')
      .values({ id })
      .execute({ signal, inflightQueryAbortStrategy: 'cancel query' }),
  'a Kysely stream': (db, id, signal) =>
    Array.fromAsync(kysely(db).insertInto('t').values({ id }).returning('id').stream({ signal })),
  Drizzle: async (db, id, signal) => drizzle(db, { signal }).insert(t).values({ id }),
  Prisma: async (db, id, signal) => {
    const adapter = await new PrismaQuorumlite(db, { signal }).connect()
    const sql = `insert into t (id) values (${id})`
    return asPrismaOperation(() => adapter.executeRaw({ sql, args: [], argTypes: [] }))
  },
}

async function saysCommitted(error: Failure): Promise<boolean> {
  if (error.outcome === undefined) return error.cause ? saysCommitted(error.cause) : false
  if (error.outcome !== 'unknown') return error.outcome === 'executed'
  return (await error.ask!()).kind === 'executed'
}

test.for(Object.keys(WRITES))('an abort at any time reports the outcome: %s', (name, context) =>
  run(async ({ db, cluster }) => {
    // Kysely logs the error of a query that it no longer waits for.
    const { error } = console
    console.error = () => undefined
    context.onTestFinished(() => void (console.error = error))
    const random = createSeededRandom(SEED)
    await db.execute(SCHEMA)
    const startMs = cluster.clock.nowMs()
    await WRITES[name]!(db, 0, new AbortController().signal)
    const writeMs = cluster.clock.nowMs() - startMs
    const reported = [0]
    let failures = 0
    for (let id = 1; id <= scaled(30, { nightly: 1_000 }); id++) {
      const controller = new AbortController()
      const writing = WRITES[name]!(db, id, controller.signal).then(
        () => true,
        (cause: Failure) => (failures++, saysCommitted(cause)),
      )
      await sleep(cluster.clock, random.next() * writeMs)
      controller.abort()
      if (await writing) reported.push(id)
    }
    expect(failures).toBeGreaterThan(0)
    expect((await db.query('select id from t', [], { values: true })).flat()).toEqual(reported)
  }),
)

test('Drizzle says that a write was committed if it cannot convert the returned rows', () =>
  run(async ({ db }) => {
    await db.execute(SCHEMA)
    await db.execute('insert into t (id) values (0)')
    const orm = drizzle(db)
    const update = (id: number, on: Pick<typeof orm, 'update'> = orm) =>
      on.update(t).set({ id }).returning()
    const writes = [
      () => update(1),
      () => update(2).get(),
      () => orm.batch([update(3)]),
      () => orm.transaction(async (tx) => update(4, tx)),
      () => orm.select().from(t),
    ]
    const seen = []
    for (const write of writes) {
      const error = await Promise.resolve(write()).catch((cause: unknown) => cause)
      expect(error).toBeInstanceOf(SyntaxError)
      seen.push([(error as Failure).outcome, (await db.query('select id from t'))[0]!['id']])
    }
    const executed = [1, 2, 3].map((id) => ['executed', id])
    expect(seen).toEqual([...executed, [undefined, 3], [undefined, 3]])
  }))
