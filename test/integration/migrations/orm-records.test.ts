// `migrate` on the directories of Drizzle and Prisma, beside the tables in which these keep their
// records.

import { createHash, randomUUID } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Database, StatementInput } from '@quorumlite/client'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { drizzle } from 'drizzle-orm/sqlite-proxy'
import { migrate as migrateWithDrizzle } from 'drizzle-orm/sqlite-proxy/migrator'
import { migrate, sql } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, test, vi } from 'vitest'

const node = await createTestDatabase()
const directory = makeDirectory('orm-records')
let databases = 0

afterAll(async () => {
  await node.close()
  removeDirectory(directory)
})

/** A migration that logs its number. `when` is its timestamp in Drizzle's journal. */
interface Step {
  readonly tag: string
  readonly when: number
  readonly text: string
}

const step = (n: number, changes: Partial<Step> = {}): Step => ({
  tag: `000${n}_step`,
  when: 1e12 + n,
  text: `insert into log values (${n})`,
  ...changes,
})
const steps = (...numbers: number[]): Step[] => numbers.map((n) => step(n))
const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex')

async function createDatabase(): Promise<Database> {
  const db = node.client.database(`test-${databases++}`)
  await node.client.createDatabase(db.name)
  await db.execute('create table log (n)')
  return db
}

const column = async (db: Database, query: string): Promise<unknown[]> =>
  (await db.query(query, [], { values: true })).flat()
const logOf = (db: Database): Promise<unknown[]> => column(db, 'select n from log')

function directoryWith(files: [name: string, text: string][]): string {
  const migrationsDir = makeDirectory('migrations', directory)
  for (const [name, text] of files) {
    mkdirSync(dirname(join(migrationsDir, name)), { recursive: true })
    writeFileSync(join(migrationsDir, name), text)
  }
  return migrationsDir
}

interface Orm {
  migrationsDir(all: Step[]): string
  /** The statements with which the adapter of release 0.4.0 has recorded a migration. */
  record(one: Step): StatementInput[]
  readonly selectHashes: string
}

const DRIZZLE: Orm = {
  migrationsDir: (entries) =>
    directoryWith([
      ['meta/_journal.json', JSON.stringify({ entries })],
      ...entries.map(({ tag, text }): [string, string] => [`${tag}.sql`, text]),
    ]),
  record: ({ text, when }) => [
    'create table if not exists __drizzle_migrations (id serial primary key, hash text not null, created_at numeric)',
    sql`insert into __drizzle_migrations (hash, created_at) values (${hashOf(text)}, ${when})`,
  ],
  selectHashes: 'select hash from __drizzle_migrations order by created_at',
}

const PRISMA: Orm = {
  migrationsDir: (all) => directoryWith(all.map(({ tag, text }) => [`${tag}/migration.sql`, text])),
  record: ({ tag, text }) => [
    `create table if not exists _prisma_migrations (id text primary key not null, checksum text not null,
      finished_at datetime, migration_name text not null, logs text, rolled_back_at datetime,
      started_at datetime not null default current_timestamp, applied_steps_count integer unsigned not null default 0)`,
    sql`insert into _prisma_migrations (id, checksum, migration_name, finished_at) values (${randomUUID()}, ${hashOf(text)}, ${tag}, 1)`,
  ],
  selectHashes:
    'select checksum from _prisma_migrations where finished_at is not null order by migration_name',
}

async function applyAsAdapter(db: Database, orm: Orm, all: Step[]): Promise<void> {
  for (const one of all) await db.batch([...orm.record(one), one.text])
}

describe.each([
  ['Drizzle', DRIZZLE],
  ['Prisma', PRISMA],
])('with a directory of %s', (_, orm) => {
  test('a database continues after the adapter of 0.4.0, which has ignored edits and took any name', async () => {
    const db = await createDatabase()
    const applied = [step(1), step(2, { tag: 'init' })]
    await applyAsAdapter(db, orm, applied)
    const edited = step(1, { text: '-- reworded\r\ninsert into log values (1);' })
    const migrationsDir = orm.migrationsDir([edited, applied[1]!, step(3, { tag: 'later' })])
    const results = await Promise.all([migrate(db, migrationsDir), migrate(db, migrationsDir)])
    expect(results.flatMap((result) => result.applied)).toEqual([expect.stringMatching(/^later/)])
    expect(await logOf(db)).toEqual([1, 2, 3])
    expect(await column(db, orm.selectHashes)).toHaveLength(3)
    await expect(migrate(db, orm.migrationsDir(applied))).rejects.toThrow(
      'differs from the migration',
    )
  })

  test('a process of an older release, with fewer files, finds nothing to do', async () => {
    const db = await createDatabase()
    await applyAsAdapter(db, orm, steps(1, 2))
    expect((await migrate(db, orm.migrationsDir(steps(1)))).applied).toEqual([])
    expect((await migrate(db, orm.migrationsDir(steps(1, 2, 3)))).applied).toHaveLength(1)
    expect(await logOf(db)).toEqual([1, 2, 3])
  })

  test.each([{}, { baseline: 'none' }])(
    'with %j, a migration is not repeated if the other migrator commits it at the last moment',
    async (options) => {
      const db = await createDatabase()
      await migrate(db, orm.migrationsDir(steps(1)), { baseline: 'none' })
      const batch = db.batch.bind(db)
      using _spy = vi.spyOn(db, 'batch').mockImplementationOnce(async (...args) => {
        await batch([...orm.record(step(2)), step(2).text])
        return batch(...args)
      })
      expect((await migrate(db, orm.migrationsDir(steps(1, 2, 3)), options)).applied).toHaveLength(
        1,
      )
      expect(await logOf(db)).toEqual([1, 2, 3])
    },
  )

  test('the table of the ORM also gets what `migrate` of 0.4.0 has applied', async () => {
    const db = await createDatabase()
    await migrate(db, orm.migrationsDir(steps(1, 2)), { baseline: 'none' })
    await db.execute(`drop table ${/from (\w+)/.exec(orm.selectHashes)![1]}`)
    await migrate(db, orm.migrationsDir(steps(1, 2, 3)))
    const hashes = steps(1, 2, 3).map(({ text }) => hashOf(text))
    expect(await column(db, orm.selectHashes)).toEqual(hashes)
    expect(await logOf(db)).toEqual([1, 2, 3])
  })

  test('a record that a trigger refuses fails the call, and does not count as applied', async () => {
    const db = await createDatabase()
    await migrate(db, orm.migrationsDir(steps(1)), { baseline: 'none' })
    const table = /from (\w+)/.exec(orm.selectHashes)![1]
    await db.execute(
      `create trigger refuse before insert on ${table} begin select raise(abort, 'no'); end`,
    )
    await expect(migrate(db, orm.migrationsDir(steps(1, 2)))).rejects.toThrow('cannot be recorded')
    await db.execute('drop trigger refuse')
    await migrate(db, orm.migrationsDir(steps(1, 2)))
    expect(await logOf(db)).toEqual([1, 2])
  })
})

describe('Drizzle', () => {
  test.each(['__drizzle_migrations', 'my records'])(
    'and `migrate` alternate with the table %s',
    async (migrationsTable) => {
      const db = await createDatabase()
      const proxy = drizzle(async (text, params) => ({
        rows: (await db.execute(text, params, { values: true })).rows,
      }))
      const send = async (texts: string[]): Promise<void> => {
        await db.batch([...texts, 'select 1'])
      }
      for (const count of [1, 2, 3, 4, 5]) {
        const migrationsFolder = DRIZZLE.migrationsDir(steps(1, 2, 3, 4, 5).slice(0, count))
        if (count % 2 === 0) await migrate(db, migrationsFolder, { migrationsTable })
        await migrateWithDrizzle(proxy, send, { migrationsFolder, migrationsTable })
      }
      expect(await logOf(db)).toEqual([1, 2, 3, 4, 5])
    },
  )

  test('an entry with an older timestamp is applied after a merge', async () => {
    const db = await createDatabase()
    await applyAsAdapter(db, DRIZZLE, steps(2))
    await migrate(db, DRIZZLE.migrationsDir(steps(2, 1, 3)))
    expect(await logOf(db)).toEqual([2, 1, 3])
  })

  test('an entry is named if later entries have run without it', async () => {
    const db = await createDatabase()
    await applyAsAdapter(db, DRIZZLE, steps(2))
    await expect(migrate(db, DRIZZLE.migrationsDir(steps(1, 2, 3)))).rejects.toMatchObject({
      code: 'INVALID_MIGRATIONS',
      message: expect.stringContaining('0001_step.sql was never applied'),
    })
    await migrate(db, DRIZZLE.migrationsDir([step(1, { when: 2e12 }), ...steps(2, 3)]))
    expect(await logOf(db)).toEqual([2, 1, 3])
  })
})

describe('Prisma', () => {
  test.each([
    ['was not finished', 'finished_at = null'],
    ['not among the provided migrations', "migration_name = '0001_renamed'"],
    ['not among the provided migrations', "migration_name = '0_init'"],
  ])('a record is refused: %s', async (message, change) => {
    const db = await createDatabase()
    await applyAsAdapter(db, PRISMA, steps(1))
    await db.execute(`update _prisma_migrations set ${change}`)
    await expect(migrate(db, PRISMA.migrationsDir(steps(1, 2)))).rejects.toThrow(message)
    await migrate(db, PRISMA.migrationsDir(steps(1, 2)), { baseline: '0001_step' })
    await migrate(db, PRISMA.migrationsDir(steps(1, 2, 3)))
    expect(await logOf(db)).toEqual([1, 2, 3])
  })

  test('the records of squashed migrations are no obstacle', async () => {
    const db = await createDatabase()
    await applyAsAdapter(db, PRISMA, steps(1, 2))
    const squashed = step(0, { text: 'select 1' })
    await applyAsAdapter(db, PRISMA, [squashed])
    await migrate(db, PRISMA.migrationsDir([squashed, step(3)]))
    expect(await logOf(db)).toEqual([1, 2, 3])
  })
})
