import { createDataSource } from 'quorumlite/orms'
import { DataSource, EntitySchema } from 'typeorm'

const Item = new EntitySchema({
  name: 'item',
  columns: { id: { type: Number, primary: true }, n: { type: Number } },
})

export async function openTypeorm(database, options) {
  const open = (readonly) =>
    createDataSource(DataSource, database, { entities: [Item], readonly }, options).initialize()
  const [source, reader] = await Promise.all([open(false), open(true)])
  return {
    pool: operationsOn(source.manager),
    transaction: (work) => source.transaction((tx) => work(operationsOn(tx))),
    // With a level, TypeORM sends a pragma before its BEGIN.
    readOnly: (work) => reader.transaction('SERIALIZABLE', (tx) => work(operationsOn(tx))),
    close: () => Promise.all([source.destroy(), reader.destroy()]),
  }
}

function operationsOn(manager) {
  return {
    find: async (id) => (await manager.findOneBy(Item, { id }))?.n,
    create: (id, n) => manager.insert(Item, { id, n }),
    update: (id, n) => manager.update(Item, { id }, { n }),
    query: (sql) => manager.query(sql),
    execute: (sql) => manager.query(sql),
  }
}
