import { EntitySchema, types as TYPES } from '@mikro-orm/core'
import { Migration, Migrator } from '@mikro-orm/migrations'
import { MikroORM, NodeSqliteDialect, SqliteDriver } from '@mikro-orm/sql'
import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import { inMigration } from 'quorumlite/orms'
import { CHOICES, defineAuthors, draw, someId, sometimesFailing } from './author.js'

const { types, someAuthor, someFields } = defineAuthors([
  [draw.whole, ['integer', 'smallint', 'tinyint', 'mediumint']],
  // node:sqlite refuses to return an integer above 2^53-1.
  [() => BigInt(Math.min(draw.big(), 2 ** 53 - 1)), ['bigint']],
  [draw.fraction, ['float', 'double']],
  [draw.decimal, ['decimal']],
  [draw.boolean, ['boolean']],
  [draw.text, ['character', 'string', 'text', 'unknown']],
  [draw.bytes, ['blob', 'uint8array']],
  [draw.date, ['datetime']],
  [draw.day, ['date']],
  [draw.time, ['time', 'interval']],
  [draw.uuid, ['uuid']],
  [draw.choice, ['enum']],
  [draw.list, ['array', 'enumArray']],
  [draw.json, ['json']],
])
const toProperty = (type) => ({
  nullable: true,
  ...(type.startsWith('enum')
    ? { enum: true, items: CHOICES, array: type === 'enumArray' }
    : { type: TYPES[type] }),
})
const id = { type: 'integer', primary: true }
const Author = new EntitySchema({
  name: 'Author',
  properties: {
    id,
    name: { type: 'string', unique: true },
    note: toProperty('string'),
    ...Object.fromEntries(Object.entries(types).map(([name, type]) => [name, toProperty(type)])),
  },
})
const Book = new EntitySchema({
  name: 'Book',
  properties: { id, author: { kind: 'm:1', entity: () => Author, deleteRule: 'cascade' } },
})

class Create extends Migration {
  async up() {
    const sql = await this.config.getExtension('@mikro-orm/schema-generator').getCreateSchemaSQL()
    for (const statement of sql.split('\n')) this.addSql(statement)
  }
}

/** These are the statements that MikroORM generates when the type of a column changes. */
class Rebuild extends Migration {
  async up() {
    const [{ sql }] = await this.execute(`select sql from sqlite_master where name = 'author'`)
    this.addSql('pragma foreign_keys = off;')
    this.addSql(
      sql.replace('`author`', '`author__temp_alter`').replace('`note` text', '`note` varchar'),
    )
    this.addSql('insert into `author__temp_alter` select * from `author`;')
    this.addSql('drop table `author`;')
    this.addSql('alter table `author__temp_alter` rename to `author`;')
    this.addSql('create unique index `author_name_unique` on `author` (`name`);')
    this.addSql('pragma foreign_keys = on;')
  }
}

export function open(target) {
  return MikroORM.init({
    driver: SqliteDriver,
    dbName: 'main',
    driverOptions:
      typeof target === 'string'
        ? new NodeSqliteDialect(target)
        : new QuorumliteDialect({ database: target }),
    entities: [Author, Book],
    extensions: [Migrator],
    migrations: { migrationsList: [Create, Rebuild], snapshot: false, silent: true },
  })
}

export function migrate({ migrator }, count, database) {
  const up = () => migrator.up(count === 1 ? { to: 'Create' } : undefined)
  if (!database) return up()
  return inMigration(database, async () => (await migrator.getExecuted()).length < count && up())
}

/** node:sqlite returns a blob as a Uint8Array, and better-sqlite3 as a Buffer. */
const toPlain = (author) =>
  Object.entries(author).map(([name, it]) => [name, it instanceof Uint8Array ? [...it] : it])

export const operations = {
  create(row = someAuthor()) {
    return async (orm) => {
      const em = orm.em.fork()
      const author = em.create(Author, { ...row })
      await em.flush()
      return toPlain(author)
    }
  },
  upsert(row = someAuthor()) {
    return async ({ em }) => toPlain(await em.fork().upsert(Author, { ...row }))
  },
  update(where = { id: someId() }, fields = someFields()) {
    return ({ em }) => em.fork().nativeUpdate(Author, where, { ...fields })
  },
  delete(where = { id: someId() }) {
    return ({ em }) => em.fork().nativeDelete(Author, where)
  },
  insertBook(author = someId()) {
    return ({ em }) => em.fork().insert(Book, { author })
  },
  select(where = { id: { $lt: someId() } }) {
    return async ({ em }) =>
      (await em.fork().find(Author, where, { orderBy: { id: 'asc' } })).map(toPlain)
  },
  nested(
    rows = [someAuthor(), someAuthor()],
    inner = sometimesFailing(),
    outer = sometimesFailing(),
  ) {
    return ({ em }) =>
      em.fork().transactional(async (tx) => {
        await tx.insert(Author, { ...rows[0] })
        const nested = await tx
          .transactional((it) => it.insert(Author, { ...rows[1] }).then(inner))
          .catch((error) => error.name)
        outer()
        return [nested, await tx.count(Author)]
      })
  },
}

export const missingTypes = () =>
  Object.keys(TYPES).filter((type) => !Object.values(types).includes(type))

export const recreate = ({ schema }) => schema.drop().then(() => schema.create())

export const raw = ({ em }, sql) => em.fork().execute(sql)
export const read = ({ em }) => em.fork().findAll(Author, { limit: 1 })
export const transfer = ({ em }, work) =>
  em.fork().transactional((tx) => work((sql) => tx.execute(sql)))
export const readOnly = ({ em }, work) =>
  em.fork().transactional((tx) => work((sql) => tx.execute(sql)), { readOnly: true })
export const describeError = ({ name, message }) => ({ name, message })
export const close = (orm) => orm.close()
