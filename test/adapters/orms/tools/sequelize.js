import { inMigration, sequelizeOptions } from 'quorumlite/orms'
import { DataTypes, Op, Sequelize } from 'sequelize'
import { SequelizeStorage, Umzug } from 'umzug'
import { oneOf } from '../values.js'
import { CHOICES, defineAuthors, draw, someId, sometimesFailing } from './author.js'

const named = (names) => names.split(' ').map((name) => DataTypes[name])
const { types, someAuthor, someFields } = defineAuthors([
  [draw.whole, [...named('TINYINT SMALLINT MEDIUMINT INTEGER'), DataTypes.INTEGER(11)]],
  [draw.big, named('BIGINT')],
  [() => oneOf(draw.fraction(), NaN, Infinity), named('FLOAT REAL DOUBLE')],
  [draw.decimal, [DataTypes.DECIMAL, DataTypes.DECIMAL(10, 2)]],
  [draw.boolean, named('BOOLEAN')],
  [
    draw.text,
    [...named('STRING CHAR TEXT CITEXT'), DataTypes.STRING.BINARY, DataTypes.CHAR.BINARY],
  ],
  [draw.bytes, [DataTypes.BLOB, DataTypes.BLOB('tiny'), DataTypes.BLOB('long')]],
  [draw.date, named('DATE DATEONLY')],
  [draw.time, named('TIME')],
  [draw.uuid, named('UUID')],
  [draw.choice, [DataTypes.ENUM(...CHOICES)]],
  [draw.json, named('JSON JSONB')],
])

const id = () => ({ type: DataTypes.INTEGER, primaryKey: true, autoIncrement: true })
const authorColumns = () => ({
  id: id(),
  name: { type: DataTypes.STRING, allowNull: false, unique: true },
  note: DataTypes.STRING,
  ...types,
})
const bookColumns = () => ({
  id: id(),
  author_id: { type: DataTypes.INTEGER, references: { model: 'author' }, onDelete: 'cascade' },
})

export function open(target) {
  const options =
    typeof target === 'string' ? { dialect: 'sqlite', storage: target } : sequelizeOptions(target)
  const define = { timestamps: false, freezeTableName: true }
  const sequelize = new Sequelize({ ...options, logging: false, define })
  const author = sequelize.define('author', authorColumns())
  author.hasMany(sequelize.define('book', bookColumns()), { foreignKey: 'author_id' })
  return sequelize
}

const MIGRATIONS = [
  {
    name: 'create',
    async up({ context }) {
      await context.createTable('author', authorColumns())
      await context.createTable('book', bookColumns())
    },
  },
  {
    name: 'rebuild',
    async up({ context }) {
      const { sequelize } = context
      if (sequelize.options.storage === 'quorumlite')
        return context.changeColumn('author', 'note', DataTypes.TEXT)
      // Sequelize's own rebuild would also remove AUTOINCREMENT and collations.
      await sequelize.query('pragma writable_schema = on')
      await sequelize.query(
        "update sqlite_schema set sql = replace(sql, '`note` VARCHAR(255)', '`note` TEXT')",
      )
      return sequelize.query('pragma writable_schema = reset')
    },
  },
]

export function migrate(sequelize, count, database) {
  const umzug = new Umzug({
    migrations: MIGRATIONS.slice(0, count),
    context: sequelize.getQueryInterface(),
    storage: new SequelizeStorage({ sequelize }),
    logger: undefined,
  })
  return database ? inMigration(database, () => umzug.up()) : umzug.up()
}

const toPlain = (model) => model.get({ plain: true })

export const operations = {
  insert(row = someAuthor()) {
    return ({ models }) => models.author.create(row).then(toPlain)
  },
  upsert(row = someAuthor()) {
    return async ({ models }) => toPlain((await models.author.upsert(row))[0])
  },
  update(where = { id: someId() }, fields = someFields()) {
    return ({ models }) => models.author.update(fields, { where })
  },
  delete(where = { id: someId() }) {
    return ({ models }) => models.author.destroy({ where })
  },
  insertBooks(rows = [{ author_id: someId() }, { author_id: someId() }]) {
    return async ({ models }) => (await models.book.bulkCreate(rows)).map(toPlain)
  },
  select(where = { id: { [Op.lt]: someId() } }) {
    const options = { where, include: 'books', order: ['id', ['books', 'id']] }
    return async ({ models }) => (await models.author.findAll(options)).map(toPlain)
  },
  nested(
    rows = [someAuthor(), someAuthor()],
    inner = sometimesFailing(),
    outer = sometimesFailing(),
  ) {
    return (sequelize) =>
      sequelize.transaction(async (transaction) => {
        const { author } = sequelize.models
        await author.create(rows[0], { transaction })
        const nested = await sequelize
          .transaction({ transaction }, (it) =>
            author.create(rows[1], { transaction: it }).then(inner),
          )
          .catch((error) => error.name)
        outer()
        return [nested, await author.count({ transaction })]
      })
  },
}

export const recreate = (sequelize) => sequelize.sync({ force: true })

export const raw = async (sequelize, sql) => (await sequelize.query(sql))[0]
export const read = ({ models }) => models.author.findOne()
export const transfer = (sequelize, work) =>
  sequelize.transaction((transaction) => work((sql) => sequelize.query(sql, { transaction })))
export const describeError = ({ name, message, fields, parent }) => ({
  name,
  message,
  fields,
  parent: parent?.message,
})
export const close = (sequelize) => sequelize.close()
