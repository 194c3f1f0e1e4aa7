import { knexOptions } from 'quorumlite/orms'
import createKnex from 'knex'

export function openKnex(database, options) {
  const knex = createKnex(knexOptions(createKnex, database, options))
  return {
    pool: operationsOn(knex),
    transaction: (work) => knex.transaction((tx) => work(operationsOn(tx))),
    readOnly: (work) => knex.transaction((tx) => work(operationsOn(tx)), { readOnly: true }),
    close: () => knex.destroy(),
  }
}

/** The functions are async because Knex sends a query only when it is awaited. */
function operationsOn(db) {
  return {
    find: async (id) => (await db('item').where({ id }).forUpdate().first())?.n,
    create: async (id, n) => db('item').insert({ id, n }),
    update: async (id, n) => db('item').where({ id }).update({ n }),
    query: async (sql) => db.raw(sql),
    execute: async (sql) => db.raw(sql),
  }
}
