import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PrismaBetterSqlite3 } from '@prisma/adapter-better-sqlite3'
import { Prisma, PrismaClient } from '@prisma/client'
import { PrismaQuorumlite } from 'quorumlite/orms/prisma'
import Database from 'better-sqlite3'
import { compare, openDatabase } from './compare.js'
import * as draw from './values.js'

/** The table of the model, with columns of other declared types for raw queries. */
const SCHEMA = `create table Cargo (
  id INTEGER not null primary key autoincrement, crates INTEGER, serial BIGINT, tons REAL, price DECIMAL,
  insured BOOLEAN, loadedAt DATETIME, seal BLOB, papers JSONB, state TEXT, label TEXT unique check (label is not 'Oslo'),
  ratio float default 0.1, due date default '2026-03-01', cost decimal(9, 2) default 3, rank smallint default 2,
  seen timestamp default 1500, total numeric default 4, untyped default 5)`

const decimal = () => new Prisma.Decimal(draw.anyOf(draw.whole, draw.fraction))
const NUMBERS = { crates: draw.whole, serial: draw.bigint, tons: draw.number, price: decimal }
const COMPARABLE = { ...NUMBERS, loadedAt: draw.date, label: draw.text }
const FIELDS = {
  ...COMPARABLE,
  insured: draw.boolean,
  seal: () => new Uint8Array(draw.bytes()),
  state: () => draw.oneOf('SOLID', 'LIQUID'),
}

/**
 * In a raw query, Prisma's own adapter rounds any other value of an integer column. It does the same
 * if a column's first value is an integer, so the raw queries return one row.
 */
const IS_WHOLE = Prisma.raw(
  `typeof(crates) <> 'real' and typeof(serial) <> 'real' and ifnull(crates, 0) between ${-Number.MAX_SAFE_INTEGER} and ${Number.MAX_SAFE_INTEGER}`,
)

const id = () => draw.below(12) + 1
const keyOf = (object) => draw.oneOf(...Object.keys(object))
const data = () => ({
  ...draw.someOf(FIELDS),
  papers: draw.anyOf(draw.json, draw.json, draw.text, () =>
    draw.oneOf(Prisma.DbNull, Prisma.JsonNull),
  ),
})
const parameter = () =>
  draw.anyOf(...Object.values(COMPARABLE), draw.whole, draw.boolean, () => null)

function filter() {
  const name = keyOf(COMPARABLE)
  const [value, other] = [COMPARABLE[name](), COMPARABLE[name]()]
  return {
    [name]: draw.oneOf(
      { equals: value },
      { not: value },
      { lt: value },
      { gte: value },
      { in: [value, other] },
    ),
  }
}

/** Without blobs: Prisma's adapter throws for one that is not a column (docs/reference/orms.md). */
function expression(left = Prisma.raw(keyOf(COMPARABLE))) {
  const [before, between, after] = draw.expression().map((text) => Prisma.raw(text))
  return Prisma.sql`${before}${left}${between}${parameter()}${after}`
}

const operations = {
  create() {
    const args = { data: { ...data(), id: draw.oneOf(id(), undefined, undefined) } }
    return (db) => db.cargo.create(args)
  },
  createMany() {
    const args = { data: [data(), data()] }
    const method = draw.oneOf('createMany', 'createManyAndReturn')
    return (db) => db.cargo[method](args)
  },
  upsert() {
    const where = { id: id() }
    const args = { where, create: { ...data(), ...where }, update: data() }
    return (db) => db.cargo.upsert(args)
  },
  updateMany() {
    const args = { where: filter(), data: data() }
    return (db) => db.cargo.updateMany(args)
  },
  arithmetic() {
    const name = keyOf(NUMBERS)
    const operand = draw.oneOf(NUMBERS[name](), draw.small(), 100)
    const change = {
      [draw.oneOf('increment', 'decrement', 'multiply', 'divide', 'divide')]: operand,
    }
    const args = { where: { id: { gte: id() } }, data: { [name]: change } }
    return (db) => db.cargo.updateManyAndReturn(args)
  },
  delete() {
    const args = { where: { id: id() } }
    return (db) => db.cargo.delete(args)
  },
  deleteMany() {
    const args = { where: { id: { gt: id() + 9 } } }
    return (db) => db.cargo.deleteMany(args)
  },
  findUnique() {
    const args = { where: { id: id() } }
    return (db) => db.cargo.findUnique(args)
  },
  findMany() {
    const args = {
      where: filter(),
      orderBy: [{ [keyOf(COMPARABLE)]: 'desc' }, { id: 'asc' }],
      take: draw.below(9),
      skip: draw.below(3),
    }
    return (db) => db.cargo.findMany(args)
  },
  aggregate() {
    const [number, any] = [{ [keyOf(NUMBERS)]: true }, { [keyOf(COMPARABLE)]: true }]
    const args = { _sum: number, _avg: number, _min: any, _max: any, _count: true }
    // If the first group has an integer, Prisma's own adapter truncates the fractions of the others.
    const mayMix = ['crates', 'serial', 'price'].some((field) => field in number || field in any)
    const by = mayMix ? undefined : draw.oneOf(undefined, keyOf(FIELDS))
    return (db) => (by ? db.cargo.groupBy({ ...args, by }) : db.cargo.aggregate(args))
  },
  'raw rows'() {
    const query = Prisma.sql`select * from Cargo where (id = ${id()} or seal = ${FIELDS.seal()}) and ${IS_WHOLE} limit 1`
    return (db) => db.$queryRaw(query)
  },
  'raw expressions'() {
    const query = Prisma.sql`select ${expression()} as a, ${expression(parameter())} as b, ${parameter()} as bound,
      count(*) over () as count from Cargo where id > ${id()} limit 1`
    return (db) => db.$queryRaw(query)
  },
  'raw update'() {
    const query = Prisma.sql`update Cargo set untyped = ${expression()}, cost = cost / ${draw.small()} where id = ${id()} and ${IS_WHOLE}`
    const returning = draw.boolean() && Prisma.sql`${query} returning *`
    return (db) => (returning ? db.$queryRaw(returning) : db.$executeRaw(query))
  },
  transaction() {
    const steps = ['upsert', 'arithmetic', 'raw rows', 'findMany'].map((name) => operations[name]())
    if (draw.boolean()) return (db) => db.$transaction(steps.map((step) => step(db)))
    return (db) =>
      db.$transaction(async (tx) => {
        const results = []
        for (const step of steps) results.push(await step(tx))
        return results
      })
  },
}

for (const timestampFormat of ['iso8601', 'unixepoch-ms']) {
  await test(`Prisma has the same results and cells as on better-sqlite3, with ${timestampFormat}`, async (t) => {
    const database = await openDatabase()
    t.after(() => database.close())
    const file = `differential-${timestampFormat}.db`
    const native = new Database(file).exec('pragma journal_mode = wal').exec(SCHEMA)
    await database.execute(SCHEMA)
    const transactionOptions = { maxWait: 120_000, timeout: 120_000 }
    const clientOf = (adapter) => new PrismaClient({ adapter, transactionOptions })
    await compare({
      operations,
      ours: clientOf(new PrismaQuorumlite(database, { timestampFormat })),
      theirs: clientOf(new PrismaBetterSqlite3({ url: `file:${file}` }, { timestampFormat })),
      db: database,
      native,
      table: 'Cargo',
      // Messages quote the code of the driver.
      describeError: ({ name, code, message }) => [name, code ?? message],
    })
  })
}

await test('a raw query keeps a fraction in an integer column, unlike on better-sqlite3', async (t) => {
  const database = await openDatabase()
  t.after(() => database.close())
  await database.execute('create table t (rank smallint); insert into t values (2), (2.5)')
  const prisma = new PrismaClient({ adapter: new PrismaQuorumlite(database) })
  const rows = await prisma.$queryRaw`select rank, rank + 0 as computed from t order by rank`
  assert.deepEqual(rows, [
    { rank: 2, computed: 2 },
    { rank: 2.5, computed: 2.5 },
  ])
})
