// Ways to use the tools that differ from one to the next, and the module like node-sqlite3 beside
// node-sqlite3 itself.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  createDataSource,
  createSqlite3,
  inMigration,
  knexOptions,
  sequelizeOptions,
} from 'quorumlite/orms'
import createKnex from 'knex'
import { createTestCluster } from 'quorumlite/testing'
import { DataTypes, Sequelize } from 'sequelize'
import sqlite3 from 'sqlite3'
import { DataSource, EntitySchema } from 'typeorm'

const cluster = await createTestCluster({ nodes: 3, client: { timeoutMs: 60_000 } })

/** Returns a new database, as each of the three nodes has it. */
async function createDatabase(name) {
  await cluster.db.createDatabase(name)
  return [0, 1, 2].map((i) => cluster.node(i).database(name))
}

const countOf = async (db, table) => (await db.query(`select * from ${table}`)).length

function openSequelize(db) {
  const sequelize = new Sequelize({ ...sequelizeOptions(db), logging: false })
  const Port = sequelize.define('port', { name: DataTypes.TEXT })
  Port.hasMany(sequelize.define('ship', {}), { onDelete: 'cascade' })
  return sequelize
}

/** Each runs `work` in a transaction, and gives it a function that sends SQL. */
const TRANSACTIONS = {
  async knex(db, options, work) {
    const knex = createKnex(knexOptions(createKnex, db, options))
    await knex.transaction((tx) => work((sql) => tx.raw(sql)))
    await knex.destroy()
  },
  async sequelize(db, options, work) {
    const sequelize = new Sequelize({ ...sequelizeOptions(db, options), logging: false })
    await sequelize.transaction((transaction) =>
      work((sql) => sequelize.query(sql, { transaction })),
    )
  },
  async typeorm(db, options, work) {
    const source = await createDataSource(DataSource, db, {}, options).initialize()
    await source.transaction((manager) => work((sql) => manager.query(sql)))
  },
}

for (const [tool, transaction] of Object.entries(TRANSACTIONS)) {
  await test(`${tool}: with the option concurrent, a transaction lets others write`, async () => {
    const [db, other] = await createDatabase(`concurrent-${tool}`)
    await db.execute(
      'create table t (id integer primary key, n); insert into t values (1, 0), (2, 0)',
    )
    await transaction(db, { concurrent: true }, async (run) => {
      await run('update t set n = 1 where id = 1')
      await other.execute('update t set n = 2 where id = 2', [], { timeoutMs: 10_000 })
    })
    assert.deepEqual(await db.query('select sum(n) as n from t'), [{ n: 3 }])
  })
}

await test('commit() of Knex throws if the transaction was not committed', async () => {
  const [db] = await createDatabase('failed-commit')
  await db.execute(
    'create table parent (id primary key); create table child (parent references parent deferrable initially deferred)',
  )
  const knex = createKnex(knexOptions(createKnex, db))
  const tx = await knex.transaction()
  await tx('child').insert({ parent: 1 })
  await assert.rejects(tx.commit(), /FOREIGN KEY/)
  await assert.rejects(
    knex.transaction((it) => it('child').insert({ parent: 1 })),
    /FOREIGN KEY/,
  )
  await knex.destroy()
})

await test('sequelize: rebuilds without inMigration lose no row, also in two processes at once', async () => {
  const databases = await createDatabase('altered')
  const [writer, ...others] = databases.map(openSequelize)
  await writer.sync()
  await (await writer.models.port.create()).createShip()
  let acknowledged = 1
  const altering = { isDone: false }
  const writing = (async () => {
    for (; !altering.isDone; acknowledged++) await writer.models.port.create()
  })()
  await Promise.all(others.map((sequelize) => sequelize.sync({ alter: true })))
  altering.isDone = true
  await writing
  assert.equal(await countOf(databases[0], 'ports'), acknowledged)
  assert.equal(await countOf(databases[0], 'ships'), 1)
  // A rebuild within the caller's transaction must not wait for that transaction.
  await writer.transaction((transaction) =>
    writer.getQueryInterface().removeColumn('ports', 'name', { transaction }),
  )
})

const REBUILDS = {
  changeColumn: (it, table) => it.changeColumn(table, 'a', { type: DataTypes.STRING }),
  renameColumn: (it, table) => it.renameColumn(table, 'a', 'c'),
  removeColumn: (it, table) => it.removeColumn(table, 'a'),
  addConstraint: (it, table) => it.addConstraint(table, { type: 'unique', fields: ['a'] }),
}

await test('sequelize: rebuilds lose no row with own hooks, or as the first call', async () => {
  const [db] = await createDatabase('unhooked')
  for (const [method, rebuild] of Object.entries(REBUILDS)) {
    for (const own of [{}, { hooks: { beforeCreate() {} } }]) {
      const table = `${method}${own.hooks ? '_backup' : ''}`
      await db.execute(`drop table if exists ${method};
        CREATE TABLE \`${table}\` (id integer primary key, a text, b text)`)
      const definition = () => db.query('select sql from sqlite_schema where name = ?', [table])
      const before = await definition()
      const sequelize = new Sequelize({ ...sequelizeOptions(db), logging: false, ...own })
      let acknowledged = 0
      const altering = { isDone: false }
      const writing = (async () => {
        for (; !altering.isDone; acknowledged++)
          await db.execute(`insert into ${table} (b) values (1)`)
      })()
      await rebuild(sequelize.getQueryInterface(), table).finally(() => (altering.isDone = true))
      await writing
      assert.equal(await countOf(db, table), acknowledged)
      assert.notDeepEqual(await definition(), before)
      await assert.rejects(countOf(db, `${table}_backup`), /no such table/)
      await sequelize.close()
    }
  }
})

await test('sequelize: a rebuild that the hooks miss is refused if it would lose something', async () => {
  const [db] = await createDatabase('missed')
  await db.execute('create table t (a text, b text collate nocase); create index i on t (b)')
  const sequelize = new Sequelize({ ...sequelizeOptions(db), logging: false })
  const remove = () => sequelize.getQueryInterface().removeColumn('t', 'a')
  await assert.rejects(remove(), /would drop collate nocase, index i/)
  await remove()
})

await test('sequelize: overlapping rebuilds with own hooks lose no row', async () => {
  const [db] = await createDatabase('overlapping')
  await db.execute("create table t (a text, b text); insert into t values ('a', 'b')")
  const sequelize = new Sequelize({ ...sequelizeOptions(db), logging: false, hooks: {} })
  const change = (name) => sequelize.getQueryInterface().changeColumn('t', name, DataTypes.STRING)
  const outcomes = await Promise.allSettled([change('a'), change('b')])
  assert.deepEqual(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])
  assert.deepEqual([...(await db.query('select * from t'))], [{ a: 'a', b: 'b' }])
})

await test('sequelize: a seed within inMigration can run transactions at once', async () => {
  const [db] = await createDatabase('seeded')
  const sequelize = openSequelize(db)
  await inMigration(db, async () => {
    await sequelize.sync()
    const seed = (name) => sequelize.models.port.findOrCreate({ where: { name } })
    await Promise.all(['Oslo', 'Sète', 'Oslo'].map(seed))
  })
  assert.equal(await countOf(db, 'ports'), 2)
})

const entities = [
  new EntitySchema({ name: 'port', columns: { id: { type: 'integer', primary: true } } }),
]

await test('typeorm: a migration can use the repositories of the data source', async () => {
  const [db] = await createDatabase('repositories')
  class Seed1700000000001 {
    async up(runner) {
      await runner.query('create table port (id integer primary key)')
      await runner.dataSource.getRepository('port').save({ id: 1 })
    }
  }
  const options = { entities, migrations: [Seed1700000000001], migrationsRun: true }
  await createDataSource(DataSource, db, options).initialize()
  assert.equal(await countOf(db, 'port'), 1)
})

await test('typeorm: destroy() rolls an open transaction back', async () => {
  const [db] = await createDatabase('destroyed')
  const dataSource = createDataSource(DataSource, db, { entities, synchronize: true })
  const runner = (await dataSource.initialize()).createQueryRunner()
  await runner.startTransaction()
  await runner.query('insert into port values (1)')
  await dataSource.destroy()
  await assert.rejects(runner.query('insert into port values (2)'), { code: 'CLOSED' })
  await db.execute('insert into port values (3)')
  assert.equal(await countOf(db, 'port'), 1)
})

/** Returns the arguments of all callbacks of a program, in the order of the calls. */
async function runCallbacks({ Database, OPEN_READONLY }, filename) {
  const seen = []
  const see = () => {
    const calls = []
    seen.push(calls)
    return (error, result) => calls.push([error?.code, result])
  }
  const db = new Database(filename)
  db.configure('busyTimeout', 1000)
  db.serialize(() => {
    db.exec('create table t (id integer primary key, v unique); begin', see())
    const insert = db.prepare('insert into t (v) values (?)', see())
    for (const value of ['a', 2, 0.5, 'a']) {
      const callback = see()
      insert.run(value, function (error) {
        callback(error, error ? undefined : [this.lastID, this.changes, this.sql])
      })
    }
    insert.finalize(see())
    db.exec('insert into t (v) values (null); commit', see())
    db.prepare('selec', see())
    const select = db.prepare('select * from t where id > $id', { $id: 2 })
    select.get(see()).get(see()).get(see()).reset(see()).get(see()).get({ $id: 0 }, see())
    select.bind({ $id: 1 }, see()).all(see()).each({ $id: 2 }, see(), see()).finalize()
    db.each('select * from t where 0', see(), see())
    db.each('select v from t where id < ?', 3, see())
    db.get('select ? as a, ? as b', { 1: 'x', 2: 'y' }, see())
  })
  await new Promise((resolve) => db.close(resolve))
  const reader = new Database(filename, OPEN_READONLY)
  reader.run('delete from t', see()).all('select count(*) from t', see())
  await new Promise((resolve) => reader.close(resolve))
  return seen
}

await test('sqlite3: callbacks get what they get from node-sqlite3', async () => {
  const [db] = await createDatabase('callbacks')
  assert.deepEqual(
    await runCallbacks(createSqlite3(db), 'main'),
    await runCallbacks(sqlite3, `callbacks-${process.pid}.db`),
  )
})

await cluster.close()
