import { drizzle } from 'quorumlite/orms/drizzle'
import { eq } from 'drizzle-orm'
import { integer, sqliteTable } from 'drizzle-orm/sqlite-core'

const item = sqliteTable('item', { id: integer().primaryKey(), n: integer() })

export function openDrizzle(database, options) {
  const db = drizzle(database, options)
  return {
    pool: operationsOn(db),
    transaction: (work) => db.transaction((tx) => work(operationsOn(tx))),
    readOnly: (work) => db.transaction((tx) => work(operationsOn(tx)), { accessMode: 'read only' }),
    close() {},
  }
}

/** The functions are async because Drizzle sends a query only when it is awaited. */
function operationsOn(db) {
  return {
    find: async (id) => (await db.select().from(item).where(eq(item.id, id)).get())?.n,
    create: async (id, n) => db.insert(item).values({ id, n }),
    update: async (id, n) => db.update(item).set({ n }).where(eq(item.id, id)),
    query: async (sql) => db.all(sql),
    execute: async (sql) => db.run(sql),
  }
}
