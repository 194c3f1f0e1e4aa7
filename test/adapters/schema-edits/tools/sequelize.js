import { inMigration, sequelizeOptions } from 'quorumlite/orms'
import { DataTypes, Op, Sequelize } from 'sequelize'
import { defaultOf } from '../model.js'

const id = () => ({ type: DataTypes.INTEGER, primaryKey: true, autoIncrement: true })
const keyOf = (model) => ({ type: DataTypes.INTEGER, references: { model }, onDelete: 'cascade' })

const toAttribute = (column) => ({
  type: column.type === 'text' ? DataTypes.TEXT : DataTypes.INTEGER,
  allowNull: !column.required,
  defaultValue: defaultOf(column),
})

const EDITS = {
  add: (it, { next }, options) => it.addColumn('item', next.name, toAttribute(next), options),
  drop: (it, { old }, options) => it.removeColumn('item', old.name, options),
  rename: (it, { old, next }, options) => it.renameColumn('item', old.name, next.name, options),
  change: (it, { next }, options) => it.changeColumn('item', next.name, toAttribute(next), options),
  async unique(it, { next: { name, unique } }, options) {
    if (!unique) return it.changeColumn('item', name, { unique }, options)
    const constraint = { type: 'unique', fields: [name], name: 'one', ...options }
    await it.addConstraint('item', constraint)
    await it.removeConstraint('item', 'one', options)
    return it.changeColumn('item', name, { unique }, options)
  },
}

export const hasCheck = true
export const hasCollation = true
export const isNeverRefused = true

export function open(db, seed) {
  const sequelize = new Sequelize({ ...sequelizeOptions(db), logging: false })
  const it = sequelize.getQueryInterface()
  const WAYS = [
    (work) => work({}),
    (work) => inMigration(db, () => work({})),
    (work) => sequelize.transaction((transaction) => work({ transaction })),
  ]
  return {
    async create(columns) {
      await it.createTable('owner', { id: id() })
      await it.createTable('item', {
        id: id(),
        owner_id: keyOf('owner'),
        body: DataTypes.CITEXT,
        ...Object.fromEntries(
          columns.map((column) => [column.name, { ...toAttribute(column), unique: column.unique }]),
        ),
      })
      for (const { name, indexed } of columns) if (indexed) await it.addIndex('item', [name])
      await it.addConstraint('item', {
        type: 'check',
        fields: ['body'],
        where: { body: { [Op.ne]: '' } },
      })
      await it.createTable('part', { id: id(), item_id: keyOf('item') })
    },
    edit: (edit) => WAYS[seed % WAYS.length]((options) => EDITS[edit.kind](it, edit, options)),
    close: () => sequelize.close(),
  }
}
