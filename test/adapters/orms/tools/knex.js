import { inMigration, knexOptions } from 'quorumlite/orms'
import createKnex from 'knex'
import { below } from '../values.js'
import { CHOICES, defineAuthors, draw, someId, sometimesFailing } from './author.js'

/** Each type is a method of the table builder, perhaps with arguments. */
const { types, someAuthor, someFields } = defineAuthors([
  [draw.whole, ['tinyint', 'smallint', 'mediumint', 'integer', 'bit']],
  [draw.big, ['bigint', 'bigInteger']],
  [draw.fraction, ['float', 'double', 'real']],
  [draw.decimal, ['decimal', ['decimal', null]]],
  [draw.boolean, ['boolean']],
  [draw.text, ['string', 'text', 'mediumtext', 'longtext', ['specificType', 'nchar(9)']]],
  [draw.text, ['geometry', 'geography', 'point']],
  [draw.bytes, ['binary', ['uuid', { useBinaryUuid: true }]]],
  [draw.date, ['datetime', 'timestamp', 'date']],
  [draw.day, ['date']],
  [draw.time, ['time']],
  [draw.uuid, ['uuid']],
  [draw.choice, [['enu', CHOICES]]],
  [() => JSON.stringify(draw.json()), ['json', 'jsonb']],
])

export function open(target) {
  if (typeof target !== 'string') return createKnex(knexOptions(createKnex, target))
  // Foreign keys are off by default only in node-sqlite3.
  const pool = {
    afterCreate: (connection, done) => connection.run('PRAGMA foreign_keys = ON', done),
  }
  return createKnex({
    client: 'sqlite3',
    connection: { filename: target },
    useNullAsDefault: true,
    pool,
  })
}

const MIGRATIONS = [
  async ({ schema }) => {
    await schema
      .createTable('author', (table) => {
        table.increments()
        table.string('name').notNullable().unique()
        table.string('note')
        for (const [name, type] of Object.entries(types)) {
          const [method, ...args] = Array.isArray(type) ? type : [type]
          table[method](name, ...args)
        }
      })
      .createTable('book', (table) => {
        table.bigIncrements()
        table.integer('author_id').references('author.id').onDelete('cascade')
      })
  },
  ({ schema }) => schema.alterTable('author', (table) => table.text('note').alter()),
]

export function migrate(knex, count, database) {
  const migrationSource = {
    getMigrations: async () => [...MIGRATIONS.keys()].slice(0, count),
    getMigrationName: String,
    getMigration: async (i) => ({ up: MIGRATIONS[i], down() {} }),
  }
  const latest = () => knex.migrate.latest({ migrationSource })
  return database ? inMigration(database, latest) : latest()
}

export const operations = {
  insert(row = someAuthor()) {
    return (knex) => knex('author').insert(row)
  },
  upsert(row = someAuthor()) {
    return (knex) => knex('author').insert(row).onConflict('id').merge().returning('*')
  },
  update(id = someId(), fields = someFields()) {
    return (knex) => knex('author').where({ id }).update(fields)
  },
  delete(id = someId()) {
    return (knex) => knex('author').where({ id }).delete()
  },
  insertBook(id = someId()) {
    return (knex) => knex('book').insert({ author_id: id })
  },
  select(id = someId()) {
    return (knex) => knex('author').where('id', '<', id).orderBy('id')
  },
  compute(values = [below(9), 2 ** 31 + below(9), 0.5, true]) {
    return (knex) => knex.raw('select ? / 2 as a, typeof(?) as b, ? as c, ? as d', values)
  },
  nested(
    rows = [someAuthor(), someAuthor()],
    inner = sometimesFailing(),
    outer = sometimesFailing(),
  ) {
    return (knex) =>
      knex.transaction(async (tx) => {
        await tx('author').insert(rows[0])
        const nested = await tx
          .transaction((it) => it('author').insert(rows[1]).then(inner))
          .catch((error) => error.message)
        outer()
        return [nested, await tx('author').count()]
      })
  },
}

export async function recreate(knex) {
  await knex.schema.dropTable('book').dropTable('author')
  for (const up of MIGRATIONS) await up(knex)
}

export const raw = (knex, sql) => knex.raw(sql)
export const read = (knex) => knex('author').first()
export const transfer = (knex, work) => knex.transaction((tx) => work((sql) => tx.raw(sql)))
export const describeError = ({ message, code, errno }) => ({ message, code, errno })
export const close = (knex) => knex.destroy()
