// One node with its real threads, each of which caches statements and schemas of its own.
// test/unit/sqlite/connection/random-schemas.test.ts checks the tables of the commits.

import { createSeededRandom } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { connect, freeAddresses, generateSecret, open, openReadReplica } from 'quorumlite'
import { liveQuery } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { RANDOM_SCHEMA_QUERIES, RandomSchema } from '../../support/random-schema.ts'
import { SEED } from '../../support/seed.ts'
import { Observer } from '../feed/live/observer.ts'

const STEPS = 30

/** The values of the rows as sorted texts, or the code of the error. */
async function answerOf(read: () => Promise<readonly object[]> | readonly object[]) {
  try {
    return (await read()).map((row) => Object.values(row).join()).toSorted()
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
    return error.code
  }
}

async function collect(rows: AsyncIterable<object>): Promise<object[]> {
  const all: object[] = []
  for await (const row of rows) all.push(row)
  return all
}

test(`every read path agrees with a fresh connection, seed ${SEED}`, async () => {
  const dataDir = directoryForTest('schemas')
  const [addresses, secret] = [await freeAddresses(1), generateSecret()]
  await using node = await open({ dataDir, bootstrap: true, secret, listen: addresses })
  await using remote = await connect({ addresses, secret })
  const { db } = node
  const random = createSeededRandom(SEED)
  const schema = new RandomSchema(random)
  await db.execute(schema.create())
  await remote.createDatabase('other')
  await using replica = await openReadReplica(remote, 'main')
  using wa = await db.local.waSqlite()
  const prepared = new Map(RANDOM_SCHEMA_QUERIES.map((sql) => [sql, db.local.prepare(sql)]))
  const paths: Record<string, (sql: string) => Promise<readonly object[]> | readonly object[]> = {
    embedded: (sql) => db.query(sql),
    remote: (sql) => remote.query(sql),
    stream: (sql) => collect(remote.stream(sql)),
    attach: (sql) => remote.database('other').query(sql, [], { attach: { shop: 'main' } }),
    readOnly: (sql) => remote.transaction((tx) => tx.query(sql), { readOnly: true }),
    writer: async (sql) => (await remote.execute(sql)).rows,
    local: (sql) => db.local.query(sql),
    prepared: (sql) => prepared.get(sql)!.all(),
    iterate: (sql) => [...prepared.get(sql)!.iterate()],
    snapshot: (sql) => db.local.snapshot(() => db.local.query(sql)),
    waSqlite: async (sql) => (await wa.sqlite3.execWithParams(wa.db, sql, [])).rows,
    replica: (sql) => replica.query(sql),
  }
  // A live query ends at its first error, so these are the queries that always compile.
  const live = RANDOM_SCHEMA_QUERIES.filter((sql) => !sql.includes('union')).map(
    (sql) => [sql, new Observer(liveQuery<object>(remote, sql))] as const,
  )

  for (let step = 0; step < STEPS; step++) {
    const writes = [schema.write(), schema.write(), ...(step % 2 ? [schema.change()] : [])]
    for (const write of writes) await answerOf(async () => (await db.execute(write)).rows)
    await Promise.all([db.local.waitFor(), replica.sync()])
    using fresh = await db.local.waSqlite()
    const expectedOf = (sql: string) =>
      answerOf(async () => (await fresh.sqlite3.execWithParams(fresh.db, sql, [])).rows)

    for (const sql of RANDOM_SCHEMA_QUERIES.filter(() => random.next() < 0.3)) {
      const expected = await expectedOf(sql)
      for (const [path, read] of Object.entries(paths))
        expect(await answerOf(() => read(sql)), `step ${step}, ${path}: ${sql}`).toEqual(expected)
      if (typeof expected === 'string') continue
      const { columns } = await remote.describe(sql)
      const names = (await db.query(sql)).columns
      expect(
        columns.map(({ name }) => name),
        `step ${step}, describe: ${sql}`,
      ).toEqual(names)
    }
    for (const [sql, observer] of live) {
      const message = `step ${step}, live: ${sql}`
      const answer = () => answerOf(() => observer.last ?? [{ rows: 'none yet' }])
      await expect.poll(answer, { message, interval: 2 }).toEqual(await expectedOf(sql))
    }
  }
})
