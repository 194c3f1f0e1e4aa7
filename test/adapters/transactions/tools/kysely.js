import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import { Kysely, sql } from 'kysely'

export function openKysely(database, options) {
  const db = new Kysely({ dialect: new QuorumliteDialect({ database, ...options }) })
  const run = (builder, work) => builder.execute((tx) => work(operationsOn(tx)))
  return {
    pool: operationsOn(db),
    transaction: (work) => run(db.transaction(), work),
    readOnly: (work) => run(db.transaction().setAccessMode('read only'), work),
    close: () => db.destroy(),
  }
}

function operationsOn(db) {
  return {
    find: async (id) =>
      (await db.selectFrom('item').select('n').where('id', '=', id).executeTakeFirst())?.n,
    create: (id, n) => db.insertInto('item').values({ id, n }).execute(),
    update: (id, n) => db.updateTable('item').set({ n }).where('id', '=', id).execute(),
    query: async (text) => (await sql.raw(text).execute(db)).rows,
    execute: (text) => sql.raw(text).execute(db),
  }
}
