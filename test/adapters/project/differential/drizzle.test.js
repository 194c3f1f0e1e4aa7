import { test } from 'node:test'
import { drizzle } from 'quorumlite/orms/drizzle'
import Database from 'better-sqlite3'
import { avg, count, eq, gte, lt, max, min, ne, sql, sum } from 'drizzle-orm'
import { drizzle as drizzleNative } from 'drizzle-orm/better-sqlite3'
import {
  blob,
  customType,
  getTableConfig,
  integer,
  numeric,
  real,
  sqliteTable,
  text,
} from 'drizzle-orm/sqlite-core'
import { compare, openDatabase, useMixedIntegers } from './compare.js'
import * as draw from './values.js'

/** Every type and mode of Drizzle, and values for it. */
const COLUMNS = {
  int: [integer(), () => draw.anyOf(draw.whole, draw.number, draw.bigint)],
  flag: [integer({ mode: 'boolean' }), draw.boolean],
  seconds: [integer({ mode: 'timestamp' }), draw.date],
  millis: [integer({ mode: 'timestamp_ms' }), draw.date],
  real: [real(), () => draw.anyOf(draw.number, draw.number, draw.notFinite)],
  text: [text(), () => draw.anyOf(draw.text, draw.text, draw.whole)],
  doc: [text({ mode: 'json' }), draw.json],
  bytes: [blob({ mode: 'buffer' }), draw.bytes],
  packed: [blob({ mode: 'json' }), draw.json],
  huge: [blob({ mode: 'bigint' }), () => draw.bigint() * 1000n],
  decimal: [numeric(), () => String(draw.number())],
  amount: [numeric({ mode: 'number' }), draw.number],
  serial: [numeric({ mode: 'bigint' }), draw.bigint],
  untyped: [customType({ dataType: () => '' })(), draw.bindable],
}
const part = (i) =>
  Object.fromEntries(Object.entries(COLUMNS).map(([name, parts]) => [name, parts[i]]))
const item = sqliteTable('item', { id: integer().primaryKey(), ...part(0) })
const definitions = getTableConfig(item).columns.map(
  (each) => `"${each.name}" ${each.getSQLType()}`,
)
const SCHEMA = `create table item (${definitions.join()}, primary key (id), check (text is not 'Oslo'))`

const id = () => draw.below(12) + 1
const row = () => draw.someOf(part(1))
const anyName = () => draw.oneOf(...Object.keys(COLUMNS))
/** Drizzle can read any number from these. */
const numericName = () => draw.oneOf('int', 'real', 'text', 'decimal', 'amount', 'untyped')

function comparison() {
  const name = anyName()
  return draw.oneOf(eq, ne, lt, gte)(item[name], COLUMNS[name][1]())
}

function expression(left = item[anyName()]) {
  const [before, between, after] = draw.expression().map((each) => sql.raw(each))
  return sql`${before}${left}${between}${draw.bindable()}${after}`
}

/** docs/reference/orms.md: a statement that inserts no row has no `lastInsertRowid`. */
const changesOf = async (result) => (await result).changes

/** Each draws its values, and returns a function that builds a query. */
const builders = {
  upsert() {
    const [values, set] = [{ ...row(), id: id() }, row()]
    return (db) =>
      db.insert(item).values(values).onConflictDoUpdate({ target: item.id, set }).returning()
  },
  arithmetic() {
    const name = numericName()
    const value = sql`${item[name]} ${sql.raw(draw.oneOf('+', '-', '*', '/', '%'))} ${draw.anyOf(draw.whole, draw.number, draw.bigint)}`
    return (db) =>
      db
        .update(item)
        .set({ [name]: value })
        .returning({ value: item[name] })
  },
  select() {
    const [where, order, limit, offset] = [
      comparison(),
      item[anyName()],
      draw.below(9),
      draw.below(3),
    ]
    return (db) =>
      db.select().from(item).where(where).orderBy(order, item.id).limit(limit).offset(offset)
  },
  aggregate() {
    const [group, value] = [
      item[anyName()],
      draw.oneOf(sum, avg, min, max, count)(item[numericName()]),
    ]
    return (db) => db.select({ group, value }).from(item).groupBy(group)
  },
  compute() {
    const value = expression()
    return (db) => db.select({ value }).from(item)
  },
}

const severalQueries = () => Object.values(builders).map((builder) => builder())

/** On better-sqlite3, a transaction is synchronous. */
const inNativeTransaction = (db, queries) =>
  db.transaction((tx) => queries.map((query) => query(tx).all()))

const operations = {
  ...builders,
  insert() {
    const values = { ...row(), id: draw.oneOf(id(), undefined, undefined) }
    return async (db) => {
      const { changes, lastInsertRowid } = await db.insert(item).values(values)
      return { changes, lastInsertRowid }
    }
  },
  update() {
    const [set, where] = [row(), comparison()]
    return (db) => changesOf(db.update(item).set(set).where(where))
  },
  delete() {
    const key = id()
    return (db) => changesOf(db.delete(item).where(gte(item.id, key + 6)))
  },
  'relational query'() {
    const [where, value] = [comparison(), expression().as('value')]
    return (db) => db.query.item.findFirst({ where, extras: { value } })
  },
  placeholders() {
    const values = { key: id(), operand: draw.anyOf(draw.bindable, () => undefined) }
    const half = sql`${sql.placeholder('operand')} / 2`
    return (db) =>
      db
        .select({ item, half })
        .from(item)
        .where(eq(item.id, sql.placeholder('key')))
        .prepare()
        .get(values)
  },
  'raw select'() {
    const query = sql`select *, ${expression(draw.bindable())} as value from item where id > ${id()}`
    const method = draw.oneOf('all', 'get', 'values')
    return (db) => db[method](query)
  },
  'raw update'() {
    const query = sql`update item set untyped = ${expression()} where id > ${id()}`
    return (db) => changesOf(db.run(query))
  },
  transaction() {
    const queries = severalQueries()
    return (db) => {
      if (!db.batch) return inNativeTransaction(db, queries)
      return db.transaction(async (tx) => {
        const results = []
        for (const query of queries) results.push(await query(tx))
        return results
      })
    }
  },
  batch() {
    const queries = severalQueries()
    return (db) =>
      db.batch ? db.batch(queries.map((query) => query(db))) : inNativeTransaction(db, queries)
  },
}

await test('Drizzle has the same results and cells as on better-sqlite3', async (t) => {
  const database = await openDatabase()
  t.after(() => database.close())
  const native = new Database(':memory:').exec(SCHEMA)
  useMixedIntegers(native)
  await database.execute(SCHEMA)
  await compare({
    operations,
    ours: drizzle(database, { schema: { item }, integers: 'mixed' }),
    theirs: drizzleNative(native, { schema: { item } }),
    db: database,
    native,
    table: 'item',
    // Drizzle wraps the errors of asynchronous drivers.
    describeError: (error) => (error.cause ?? error).message,
  })
})
