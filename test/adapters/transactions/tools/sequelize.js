import { sequelizeOptions } from 'quorumlite/orms'
import { DataTypes, Sequelize } from 'sequelize'

/** With this level, Sequelize sends a pragma after its BEGIN. */
const READ_ONLY = { readOnly: true, isolationLevel: 'READ COMMITTED' }

export function openSequelize(database, options) {
  const sequelize = new Sequelize({ ...sequelizeOptions(database, options), logging: false })
  const table = { tableName: 'item', timestamps: false }
  const Item = sequelize.define('item', { n: DataTypes.INTEGER }, table)
  const operationsOn = (transaction) => ({
    find: async (id) => (await Item.findByPk(id, { transaction, lock: true }))?.n,
    create: (id, n) => Item.create({ id, n }, { transaction }),
    update: (id, n) => Item.update({ n }, { where: { id }, transaction }),
    query: (sql) => sequelize.query(sql, { transaction, type: 'SELECT' }),
    execute: (sql) => sequelize.query(sql, { transaction }),
  })
  return {
    pool: operationsOn(undefined),
    transaction: (work) => sequelize.transaction((tx) => work(operationsOn(tx))),
    readOnly: (work) => sequelize.transaction(READ_ONLY, (tx) => work(operationsOn(tx))),
    close: () => sequelize.close(),
  }
}
