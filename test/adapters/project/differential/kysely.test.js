import { test } from 'node:test'
import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import Database from 'better-sqlite3'
import { Kysely, sql, SqliteDialect } from 'kysely'
import { compare, openDatabase, useMixedIntegers } from './compare.js'
import * as draw from './values.js'

const COLUMNS = ['int', 'real', 'text', 'blob', 'numeric', 'boolean', 'datetime', 'untyped']
const SCHEMA = `create table item (
  id integer primary key, code text unique check (code is not 'Oslo'),
  ${COLUMNS.map((name) => `"${name}" ${name === 'untyped' ? '' : name}`).join()})`

const id = () => draw.below(12)
const column = () => draw.oneOf(...COLUMNS)
const row = () =>
  draw.someOf(Object.fromEntries(['code', ...COLUMNS].map((name) => [name, draw.bindable])))
const comparison = () => [column(), draw.oneOf('=', '<', '>=', 'is not'), draw.bindable()]

function expression(left = sql.ref(column())) {
  const [before, between, after] = draw.expression().map((text) => sql.raw(text))
  return sql`${before}${left}${between}${draw.bindable()}${after}`
}

/** docs/reference/orms.md: a statement that inserts no row has no `insertId`. */
const withoutInsertId = (result) => ({ ...result, insertId: undefined })

const operations = {
  insert() {
    const values = { ...row(), id: id() + 1 }
    return (db) => db.replaceInto('item').values(values).execute()
  },
  'insert several, returning'() {
    const rows = [row(), row()]
    return (db) => db.insertInto('item').values(rows).returningAll().execute()
  },
  upsert() {
    const [values, set] = [{ ...row(), id: id() }, row()]
    return (db) =>
      db
        .insertInto('item')
        .values(values)
        .onConflict((on) => on.column('id').doUpdateSet(set))
        .executeTakeFirst()
        .then(withoutInsertId)
  },
  update() {
    const [set, where] = [row(), comparison()]
    return (db) =>
      db
        .updateTable('item')
        .set(set)
        .where(...where)
        .execute()
  },
  arithmetic() {
    const [name, operator, operand] = [
      column(),
      draw.oneOf('+', '-', '*', '/', '%'),
      draw.anyOf(draw.whole, draw.number, draw.bigint),
    ]
    return (db) =>
      db
        .updateTable('item')
        .set((eb) => ({ [name]: eb(name, operator, operand) }))
        .returning(name)
        .execute()
  },
  delete() {
    const key = id() + 6
    return (db) => db.deleteFrom('item').where('id', '>', key).execute()
  },
  select() {
    const [where, order, limit, offset] = [comparison(), column(), draw.below(9), draw.below(3)]
    return (db) =>
      db
        .selectFrom('item')
        .selectAll()
        .where(...where)
        .orderBy(order)
        .orderBy('id')
        .limit(limit)
        .offset(offset)
        .execute()
  },
  'select by key'() {
    const key = id()
    return (db) => db.selectFrom('item').selectAll().where('id', '=', key).executeTakeFirst()
  },
  aggregate() {
    const [name, aggregate, value] = [
      column(),
      draw.oneOf('sum', 'avg', 'min', 'max', 'count'),
      expression(),
    ]
    return (db) =>
      db
        .selectFrom('item')
        .select(({ fn }) => [name, fn.agg(aggregate, [value]).as('value')])
        .groupBy(name)
        .execute()
  },
  stream() {
    const value = expression().as('value')
    return async (db) => {
      const rows = []
      for await (const each of db.selectFrom('item').selectAll().select(value).stream())
        rows.push(each)
      return rows
    }
  },
  'raw select'() {
    const query = sql`select ${expression(draw.bindable())} as value, ${draw.anyOf(draw.bindable, () => undefined)} as bound`
    return (db) => query.execute(db)
  },
  'raw update'() {
    const query = sql`update item set ${sql.ref(column())} = ${expression()} where id > ${id()}`
    return (db) => query.execute(db).then(withoutInsertId)
  },
  transaction() {
    const steps = [
      operations.insert(),
      operations.arithmetic(),
      operations.update(),
      operations.stream(),
    ]
    const isUndone = draw.below(4) === 0
    return (db) =>
      db.transaction().execute(async (tx) => {
        const results = []
        for (const step of steps) results.push(await step(tx))
        if (isUndone) throw new Error('undone')
        return results
      })
  },
}

for (const integers of ['mixed', 'bigint']) {
  await test(`Kysely has the same results and cells as on better-sqlite3, with ${integers} integers`, async (t) => {
    const database = await openDatabase()
    t.after(() => database.close())
    const native = new Database(':memory:').exec(SCHEMA).defaultSafeIntegers()
    if (integers === 'mixed') useMixedIntegers(native)
    await database.execute(SCHEMA)
    await compare({
      operations,
      ours: new Kysely({ dialect: new QuorumliteDialect({ database, integers }) }),
      theirs: new Kysely({ dialect: new SqliteDialect({ database: native }) }),
      db: database,
      native,
      table: 'item',
      describeError: ({ message }) => message,
    })
  })
}
