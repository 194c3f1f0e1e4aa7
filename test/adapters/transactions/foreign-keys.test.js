// A setting of foreign keys belongs to an ORM instance, whichever of its connections runs a statement.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import createKnex from 'knex'
import { createDataSource, inMigration, knexOptions, sequelizeOptions } from 'quorumlite/orms'
import { DataTypes, Sequelize } from 'sequelize'
import { DataSource, TableColumn } from 'typeorm'
import { atOnce, createDatabase, messagesOf } from './cluster.js'
import { checkSequence } from './foreign-key-sequences.mjs'
import { scaled } from './scale.mjs'
import { TOOLS } from './tools/index.js'

const SEED = Number(process.env.QL_SEED)
const ORMS = ['Knex', 'Sequelize', 'TypeORM', 'Kysely', 'Drizzle', 'Prisma']
const OFF = 'pragma foreign_keys = off'

async function createFamily() {
  const database = await createDatabase()
  await database.execute(`create table parent (id integer primary key, name text);
    create table child (id integer references parent (id) on delete cascade);
    create table pet (id integer references parent (id));
    insert into parent (id) values (0), (1), (2), (3), (4); insert into child select id from parent;
    insert into pet values (4)`)
  return database
}

const countChildren = async (database) => (await database.query('select * from child')).length

for (const name of ORMS) {
  await test(`${name} leaves the rows that SQLite leaves after random sequences`, async () => {
    for (let seed = SEED; seed < SEED + scaled(4, { nightly: 100 }); seed++) {
      const database = await createDatabase()
      await database.execute('drop table item')
      const tool = await TOOLS[name](database, {})
      let count = seed
      // Concurrent queries move the statements among the connections of a pool.
      const send = async (sql) => {
        const busy = atOnce(count++ % 3, () => tool.pool.query('select 1'))
        const isAlone = /^pragma/i.test(sql) || count % 2 === 0
        const sent = isAlone ? tool.pool.execute(sql) : tool.transaction((tx) => tx.execute(sql))
        await sent.finally(() => busy)
      }
      await checkSequence(seed, database, send).finally(() => tool.close())
    }
  })

  await test(`a setting applies to all requests of a ${name} instance, and to no other`, async (t) => {
    const database = await createFamily()
    const [tool, other] = [await TOOLS[name](database, {}), await TOOLS[name](database, {})]
    t.after(() => Promise.all([tool.close(), other.close()]))
    await atOnce(3, () => tool.pool.query('select 1'))
    await tool.pool.execute(OFF)
    await atOnce(3, (id) => tool.pool.execute(`delete from parent where id = ${id}`))
    assert.equal(await countChildren(database), 5)
    await other.transaction((tx) => tx.execute(OFF))
    await other.pool.execute('delete from parent where id = 3')
    assert.equal(await countChildren(database), 4)
    await tool.pool.execute('pragma foreign_keys = on')
    await atOnce(3, () => assert.rejects(tool.pool.execute('insert into child values (9)')))
  })
}

/** Each tool with a rebuild of `parent`, its DROP TABLE, and a raw statement. */
const SCHEMA_TOOLS = {
  Knex(database) {
    const knex = createKnex(knexOptions(createKnex, database))
    return {
      rebuild: () =>
        knex.schema
          .alterTable('parent', (t) => t.string('name', 9).alter())
          .alterTable('parent', (t) => t.dropColumn('name')),
      drop: async () => knex.schema.dropTable('parent'),
      run: async (sql) => knex.raw(sql),
      close: () => knex.destroy(),
    }
  },
  async Sequelize(database) {
    const sequelize = new Sequelize({ ...sequelizeOptions(database), logging: false })
    const schema = sequelize.getQueryInterface()
    await sequelize.authenticate()
    return {
      rebuild: () => schema.changeColumn('parent', 'name', DataTypes.STRING(9)),
      drop: () => schema.dropTable('parent'),
      run: (sql) => sequelize.query(sql),
      close: () => sequelize.close(),
    }
  },
  async TypeORM(database) {
    const source = await createDataSource(DataSource, database, {}).initialize()
    const runner = source.createQueryRunner()
    const column = new TableColumn({ name: 'name', type: 'varchar', length: '9', isNullable: true })
    return {
      rebuild: () => runner.changeColumn('parent', 'name', column),
      drop: () => runner.dropTable('parent'),
      run: (sql) => source.query(sql),
      close: () => source.destroy(),
    }
  },
}

for (const [name, openTool] of Object.entries(SCHEMA_TOOLS)) {
  await test(`${name} rebuilds a referenced table, but does not drop it`, async (t) => {
    const database = await createFamily()
    const tool = await openTool(database)
    t.after(() => tool.close())
    let isRebuilding = true
    const rebuilt = Promise.resolve(tool.rebuild()).finally(() => (isRebuilding = false))
    const insertOrphan = () => assert.rejects(tool.run('insert into child values (9)'))
    for (let i = 0; i < 100 && isRebuilding; i++) await insertOrphan()
    await rebuilt
    await atOnce(3, insertOrphan)
    await assert.rejects(tool.drop(), (error) => /FOREIGN KEY/.test(messagesOf(error)))
    assert.equal(await countChildren(database), 5)
  })

  await test(`in a migration, ${name} replaces a parent row only after a pragma`, async (t) => {
    const database = await createFamily()
    const tool = await openTool(database)
    t.after(() => tool.close())
    const replace = () => tool.run("replace into parent values (1, 'new')")
    await assert.rejects(inMigration(database, replace), /ON DELETE CASCADE/)
    await inMigration(database, () => tool.run(OFF).then(replace))
    assert.equal(await countChildren(database), 5)
    await replace()
    assert.equal(await countChildren(database), 4)
  })
}

await test("Knex's afterCreate does not undo a later setting", async (t) => {
  const database = await createFamily()
  const afterCreate = (connection, done) =>
    connection.exec('pragma foreign_keys = on; pragma recursive_triggers = on', done)
  const knex = createKnex({ ...knexOptions(createKnex, database), pool: { max: 5, afterCreate } })
  t.after(() => knex.destroy())
  await knex.schema.raw(OFF)
  await atOnce(4, async (id) => knex('parent').where({ id }).delete())
  assert.equal(await countChildren(database), 5)
  const values = await atOnce(4, async () => knex.raw('pragma recursive_triggers'))
  assert.deepEqual(values.flat(), Array(4).fill({ recursive_triggers: 1 }))
})

await test("Sequelize's foreignKeys option applies to its instance only", async () => {
  const database = await createFamily()
  const options = sequelizeOptions(database)
  for (const [id, foreignKeys] of [false, undefined].entries()) {
    const sequelize = new Sequelize({ ...options, foreignKeys, logging: false })
    await sequelize.query(`delete from parent where id = ${id}`)
    await sequelize.close()
    assert.equal(await countChildren(database), 5 - id)
  }
})
