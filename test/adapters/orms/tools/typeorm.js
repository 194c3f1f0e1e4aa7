import { createDataSource } from 'quorumlite/orms'
import { DataSource, EntitySchema, LessThan, QueryFailedError, Table, TableColumn } from 'typeorm'
import { CHOICES, defineAuthors, draw, someId, sometimesFailing } from './author.js'

const { types, someAuthor, someFields } = defineAuthors([
  [draw.whole, ['int', 'integer', 'tinyint', 'smallint', 'mediumint', 'int2']],
  [draw.big, ['bigint', 'unsigned big int', 'int8']],
  [draw.fraction, ['real', 'double', 'double precision', 'float']],
  [draw.decimal, ['numeric', 'decimal']],
  [draw.boolean, ['boolean']],
  [draw.text, ['character', 'varchar', 'varying character', 'nchar', 'native character']],
  [draw.text, ['nvarchar', 'text', 'clob']],
  [draw.bytes, ['blob']],
  [draw.date, ['datetime']],
  [draw.day, ['date']],
  [draw.time, ['time']],
  [draw.uuid, ['uuid']],
  [draw.choice, ['simple-enum']],
  [draw.list, ['simple-array']],
  [draw.json, ['json', 'jsonb', 'simple-json']],
])
const toColumn = (type) => ({
  type,
  nullable: true,
  ...(type === 'simple-enum' && { enum: CHOICES }),
})
const id = { type: 'integer', primary: true, generated: true }
const entities = [
  new EntitySchema({
    name: 'author',
    columns: {
      id: { type: 'integer', primary: true },
      name: { type: 'varchar', unique: true },
      note: toColumn('varchar'),
      ...Object.fromEntries(Object.entries(types).map(([name, type]) => [name, toColumn(type)])),
    },
  }),
  new EntitySchema({ name: 'book', columns: { id, author_id: { type: 'integer' } } }),
]

class Create1700000000001 {
  async up(runner) {
    const { dataSource } = runner
    await runner.createTable(Table.create(dataSource.getMetadata('author'), dataSource.driver))
    await runner.query(
      'create table book (id integer primary key autoincrement, author_id integer references author (id) on delete cascade)',
    )
  }
}

class Rebuild1700000000002 {
  async up(runner) {
    await runner.changeColumn(
      'author',
      'note',
      new TableColumn({ name: 'note', type: 'text', isNullable: true }),
    )
  }
}

export function open(target) {
  const options = { entities, migrations: [Create1700000000001, Rebuild1700000000002] }
  return (
    typeof target === 'string'
      ? new DataSource({ ...options, type: 'better-sqlite3', database: target })
      : createDataSource(DataSource, target, options)
  ).initialize()
}

export function migrate(dataSource, count) {
  const all = [new Create1700000000001(), new Rebuild1700000000002()]
  return Object.assign(dataSource, { migrations: all.slice(0, count) }).runMigrations()
}

export const operations = {
  insert(row = someAuthor()) {
    return async ({ manager }) => (await manager.insert('author', { ...row })).identifiers
  },
  save(row = someAuthor()) {
    return ({ manager }) => manager.save('author', { ...row })
  },
  update(where = { id: someId() }, fields = someFields()) {
    return async ({ manager }) => (await manager.update('author', where, fields)).affected
  },
  delete(where = { id: someId() }) {
    return async ({ manager }) => (await manager.delete('author', where)).affected
  },
  insertBooks(ids = [someId(), someId()]) {
    return ({ manager }) =>
      manager.save(
        'book',
        ids.map((it) => ({ author_id: it })),
      )
  },
  select(where = { id: LessThan(someId()) }) {
    return ({ manager }) => manager.findAndCount('author', { where, order: { id: 'asc' } })
  },
  compute(values = [someId(), true, 7n]) {
    return (dataSource) => dataSource.query('select ? / 2 as a, typeof(?) as b, ? / 2 as c', values)
  },
  nested(
    rows = [someAuthor(), someAuthor()],
    inner = sometimesFailing(),
    outer = sometimesFailing(),
  ) {
    return (dataSource) =>
      dataSource.transaction(async (tx) => {
        await tx.insert('author', { ...rows[0] })
        const nested = await tx
          .transaction((it) => it.insert('author', { ...rows[1] }).then(inner))
          .catch((error) => error.message)
        outer()
        return [nested, await tx.count('author')]
      })
  },
}

export const missingTypes = ({ driver }) =>
  driver.supportedDataTypes.filter((type) => !Object.values(types).includes(type))

export const recreate = (dataSource) =>
  dataSource.dropDatabase().then(() => dataSource.synchronize())

export const raw = (dataSource, sql) => dataSource.query(sql)
export const read = ({ manager }) => manager.find('author', { take: 1 })
export const transfer = (dataSource, work) =>
  dataSource.transaction((tx) => work((sql) => tx.query(sql)))
export const describeError = (error) => ({
  isQueryError: error instanceof QueryFailedError,
  message: error.message,
  code: error.code,
})
export const close = (dataSource) => dataSource.destroy()
