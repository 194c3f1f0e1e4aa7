// docs/reference/pragmas.md#foreign-keys. The gateway has its own file, and test/adapters has Prisma,
// Knex, Sequelize and TypeORM.
import { promisify } from 'node:util'
import type { Database } from '@quorumlite/client'
import { createSqlite3 } from '@quorumlite/orms'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { CompiledQuery, Kysely } from 'kysely'
import { beforeEach, describe, expect, test } from 'vitest'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { checkSequence } from '../../support/foreign-key-sequences.mjs'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 35, nodes: 1 })

type Send = (sql: string) => Promise<unknown>
const isPragma = (sql: string): boolean => /^pragma/i.test(sql)
const inVirtualTime =
  (send: Send): Send =>
  (sql) =>
    on.run(send(sql))

const INTERFACES: [string, (db: Database) => Send, { mayRefuse: boolean }?][] = [
  ['execute()', (db) => inVirtualTime((sql) => db.execute(sql))],
  ['batch()', (db) => inVirtualTime((sql) => db.batch([sql]))],
  [
    'transaction()',
    (db) =>
      inVirtualTime((sql) =>
        isPragma(sql) ? db.execute(sql) : db.transaction((tx) => tx.execute(sql)),
      ),
  ],
  ['scripts', (db) => inVirtualTime((sql) => db.execute(`${sql}; select 1`)), { mayRefuse: true }],
  [
    'scripts and transactions',
    (db) =>
      inVirtualTime((sql) =>
        isPragma(sql) ? db.execute(`${sql}; select 1`) : db.transaction((tx) => tx.execute(sql)),
      ),
    { mayRefuse: true },
  ],
  [
    'the shell',
    () => {
      let pragmas = ''
      return (sql) => on.shell(isPragma(sql) ? (pragmas += `${sql};`) : pragmas + sql)
    },
  ],
  [
    'Kysely',
    (database) => {
      const kysely = new Kysely({ dialect: new QuorumliteDialect({ database }) })
      return inVirtualTime((sql) => kysely.executeQuery(CompiledQuery.raw(sql)))
    },
  ],
  [
    'Drizzle',
    (db) => {
      const orm = drizzle(db)
      return inVirtualTime(async (sql) => orm.run(sql))
    },
  ],
  [
    'node-sqlite3',
    (db) => {
      const connection = new (createSqlite3(db).Database)('main')
      return inVirtualTime(promisify(connection.exec.bind(connection)))
    },
  ],
]

describe.each(INTERFACES.map(([name, open, options]) => ({ name, open, options })))(
  'through $name',
  ({ open, options }) => {
    test.each(seeds(scaled(5, { nightly: 200 })))(
      'a random sequence leaves the rows that SQLite leaves (seed %i)',
      (seed) => {
        const other = {
          execute: (sql: string) => on.execute(sql),
          query: (sql: string) => on.run(on.db.query(sql)),
        }
        return checkSequence(seed, other, open(on.client.database(on.db.name)), options)
      },
    )
  },
)

const FAMILY = `create table parent (id integer primary key);
  create table child (id references parent on delete cascade); create table pet (id references parent);
  insert into parent values (1), (2), (3); insert into child values (1), (2); insert into pet values (2);`
const REBUILD = `create table copy (id integer primary key not null); insert into copy select * from parent;
  drop table parent;
  alter table copy rename to parent;`

describe('with a populated parent table', () => {
  beforeEach(() => on.execute(FAMILY))

  test('a script that leaves foreign keys off lets no action run until they are set again', async () => {
    await on.execute('pragma foreign_keys = off; select 1')
    const DELETE = 'delete from parent where id = 1'
    const refusal = { code: 'STATEMENT_REFUSED', hint: expect.stringContaining('foreign_keys') }
    await expect(on.execute(DELETE)).rejects.toMatchObject(refusal)
    const orm = drizzle(on.db)
    const ignored = orm.transaction(async (tx) => {
      await tx.run('pragma foreign_keys = on')
      await tx.run(DELETE)
    })
    await expect(on.run(ignored)).rejects.toMatchObject({ cause: refusal })
    await expect(on.execute('insert into child values (9)')).rejects.toThrow('FOREIGN KEY')
    await on.execute('delete from parent where id = 3')
    await on.execute(`pragma foreign_keys = on; ${DELETE}`)
    await on.execute('delete from pet; delete from parent')
    expect(await on.rows('select * from child')).toEqual([])
  })

  test('the setting of a transaction or batch does not reach later requests', async () => {
    await on.run(on.db.transaction((tx) => tx.execute('pragma foreign_keys = off')))
    await on.run(on.db.batch(['pragma foreign_keys = off', 'select 1']))
    await on.execute('delete from parent where id = 1')
    expect(await on.rows('select * from child')).toEqual([[2]])
  })

  test.each([
    ['a script', (sql: string) => on.execute(sql)],
    ['the shell', (sql: string) => on.shell(sql)],
  ])('%s rebuilds it with foreign keys on, also beside old orphans', async (_, run) => {
    await on.run(on.db.execute('insert into child values (9)', [], { foreignKeysOff: true }))
    await run(REBUILD)
    expect(await on.rows('select * from child')).toEqual([[1], [2], [9]])
    await expect(run(REBUILD.replace('from parent', 'from parent where id > 1'))).rejects.toThrow(
      'rows in table child still reference it',
    )
  })

  test.each([
    'pragma foreign_keys = off; pragma foreign_keys = on; drop table parent',
    'drop table parent; create table parent (id integer primary key); alter table parent rename to other',
    'drop table parent; alter table child rename to kid; alter table pet rename to cat',
  ])('no orphan is committed after: %s', async (sql) => {
    await expect(on.execute(sql)).rejects.toMatchObject({ code: 'CONSTRAINT_FOREIGNKEY' })
  })
})

test('a script that `load` runs follows the same rule for DROP TABLE', async () => {
  const start = `pragma foreign_keys = on; ${FAMILY} delete from pet;`
  for (const rest of ['', 'create table parent (id); insert into parent values (1), (2)'])
    await expect(scriptToFile(`${start} drop table parent; ${rest}`)).rejects.toThrow(
      'rows in table child still reference it',
    )
  await on.run(on.client.importDatabase(on.db.name, await scriptToFile(start + REBUILD)))
  expect(await on.rows('select * from child')).toEqual([[1], [2]])
})
