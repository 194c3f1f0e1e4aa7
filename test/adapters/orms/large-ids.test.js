// IDs above 2^53-1 reach the application exactly, or a read fails.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import createKnex from 'knex'
import { createDataSource, knexOptions, sequelizeOptions } from 'quorumlite/orms'
import { createTestDatabase } from 'quorumlite/testing'
import { DataTypes, Sequelize } from 'sequelize'
import { DataSource, EntitySchema } from 'typeorm'

const FIRST = 1790000000000000000n
const db = await createTestDatabase()

const reset = () =>
  db.execute(`drop table if exists person;
    create table person (id integer primary key, name text, visits integer default 0);
    insert into person (id, name) values (${FIRST}, 'first')`)
const idsOf = (rows) => rows.map(({ id }) => id - FIRST)
const names = async () => (await db.query('select name from person')).map(({ name }) => name)

await test('Knex', async (t) => {
  await reset()
  const knex = createKnex(knexOptions(createKnex, db))
  t.after(() => knex.destroy())
  const [id] = await knex('person').insert({ name: 'a' })
  assert.deepEqual(idsOf([{ id }, ...(await knex('person').insert({ name: 'b' }, 'id'))]), [1n, 2n])
  await assert.rejects(knex('person'), { code: 'INTEGER_OUT_OF_RANGE' })
  await knex('person').where({ id }).delete()
  assert.deepEqual(await names(), ['first', 'b'])
})

await test('Sequelize', async () => {
  await reset()
  const open = (options) =>
    new Sequelize({ ...sequelizeOptions(db, options), logging: false }).define(
      'person',
      { name: DataTypes.TEXT },
      { tableName: 'person', timestamps: false },
    )
  const Person = open()
  const created = [
    await Person.create({ name: 'a' }),
    ...(await Person.bulkCreate([{ name: 'b' }, { name: 'c' }])),
  ]
  assert.deepEqual(idsOf(created), [1n, 2n, 3n])
  await assert.rejects(Person.findAll(), /safe integer range/)
  await created[0].destroy()
  await (await open({ integers: 'mixed' }).findByPk(created[1].id)).destroy()
  assert.deepEqual(await names(), ['first', 'c'])
})

await test('TypeORM', async () => {
  await reset()
  const columns = {
    id: { type: Number, primary: true, generated: true },
    name: { type: String },
    visits: { type: Number, default: 0 },
  }
  const entities = [new EntitySchema({ name: 'person', columns })]
  const source = await createDataSource(DataSource, db, { entities }).initialize()
  const people = source.getRepository('person')
  const saved = await people.save({ name: 'a' })
  const { identifiers } = await people.insert([{ name: 'b' }, { name: 'c' }])
  assert.deepEqual(idsOf([saved, ...identifiers]), [1n, 2n, 3n])
  await people.remove(await people.findOneBy({ name: 'b' }))
  assert.deepEqual(idsOf(await people.find({ take: 5 })), [0n, 1n, 3n])
})

await db.close()
