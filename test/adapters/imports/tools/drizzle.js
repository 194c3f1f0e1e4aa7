import * as orm from 'drizzle-orm'
import { drizzle as drizzlePostgres } from 'drizzle-orm/node-postgres'
import * as pg from 'drizzle-orm/pg-core'
import { blob, customType, integer, real, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import * as own from 'quorumlite/orms/drizzle'

const FILTERS = {
  '=': orm.eq,
  '<>': orm.ne,
  '<': orm.lt,
  '<=': orm.lte,
  '>': orm.gt,
  '>=': orm.gte,
}

const { asc, avg, desc, max, min, sum } = orm
const FUNCTIONS = { asc, avg, desc, max, min, sum }

const ledgerColumns = ({ numeric, timestamp, date, time }, id, team) => ({
  id,
  team,
  price: numeric({ precision: 12, scale: 2 }),
  whole: numeric({ precision: 10 }),
  wide: numeric({ precision: 65, scale: 30 }),
  free: numeric(),
  zoned: timestamp({ withTimezone: true, precision: 3 }),
  local: timestamp(),
  day: date(),
  clock: time({ precision: 3 }),
})

/** The columns of 0.8.0's guide, without its rounding of compared values. */
const EPOCH = {
  numeric: () => customType({ dataType: () => 'text collate decimal' })(),
  timestamp: () => integer({ mode: 'timestamp_ms' }),
  date: () => text(),
  time: () => text(),
}

export const sampleColumns = (columns = own) => ({
  id: integer().primaryKey(),
  bool: integer({ mode: 'boolean' }),
  int2: integer(),
  int4: integer(),
  int8: customType({ dataType: () => 'integer', fromDriver: BigInt })(),
  float4: real(),
  float8: real(),
  fixed: columns.numeric({ precision: 15, scale: 4 }),
  whole: columns.numeric({ precision: 18 }),
  wide: columns.numeric({ precision: 65, scale: 30 }),
  free: columns.numeric(),
  money: columns.numeric({ precision: 19, scale: 2 }),
  bytea: blob({ mode: 'buffer' }),
  date: columns.date(),
  timestamp: columns.timestamp({ precision: 3 }),
  timestamptz: columns.timestamp({ withTimezone: true, mode: 'string' }),
  time: columns.time(),
  ...named('text varchar char uuid timetz interval inet mood', () => text()),
  ...named('json jsonb integers texts', () => text({ mode: 'json' })),
})

function named(names, create) {
  return Object.fromEntries(names.split(' ').map((name) => [name, create()]))
}

export const onPostgres = (pool) =>
  operations(
    drizzlePostgres(pool),
    pg.pgTable('ledger', ledgerColumns(pg, pg.integer(), pg.integer())),
  )

export function onQuorumlite(db, recipe) {
  const columns = recipe === 'epoch' ? EPOCH : own
  const ledger = sqliteTable('ledger', ledgerColumns(columns, integer(), integer()))
  const sample = sqliteTable('sample', sampleColumns(columns))
  return operations(own.drizzle(db, { integers: 'mixed' }), ledger, sample)
}

function operations(db, ledger, sample) {
  const bind = (column, value) => {
    if (column === 'day') return value.toISOString().slice(0, 10)
    return column === 'clock' ? value.toISOString().slice(11, -1) : value
  }
  const returned = async (query, column) => (await query.returning())[0][column]
  const update = (id, column, value) =>
    returned(
      db
        .update(ledger)
        .set({ [column]: value })
        .where(orm.eq(ledger.id, id)),
      column,
    )
  const ids = async (where, ...order) =>
    (
      await db
        .select()
        .from(ledger)
        .where(where)
        .orderBy(...order, ledger.id)
    ).map(({ id }) => id)
  return {
    insert: ({ newId, column, value }) =>
      returned(
        db.insert(ledger).values({ id: newId, team: 0, [column]: bind(column, value) }),
        column,
      ),
    assign: ({ id, column, value }) => update(id, column, bind(column, value)),
    calculate: ({ id, column, operator, value }) =>
      update(id, column, orm.sql`${ledger[column]} ${orm.sql.raw(operator)} ${value}`),
    filter: ({ column, comparison, value }) =>
      ids(FILTERS[comparison](ledger[column], bind(column, value))),
    list: ({ column, value, other }) =>
      ids(orm.inArray(ledger[column], [bind(column, value), bind(column, other)])),
    sort: ({ column, direction }) =>
      ids(orm.isNotNull(ledger[column]), FUNCTIONS[direction](ledger[column])),
    expired: ({ column }) => ids(orm.lt(ledger[column], orm.sql`current_timestamp`)),
    aggregate: async ({ column, fn }) =>
      (await db.select({ result: FUNCTIONS[fn](ledger[column]) }).from(ledger))[0].result,
    having: async ({ column, fn, comparison, value }) => {
      const bound = orm.sql.param(bind(column, value), ledger[column])
      const groups = await db
        .select({ team: ledger.team })
        .from(ledger)
        .groupBy(ledger.team)
        .having(FILTERS[comparison](FUNCTIONS[fn](ledger[column]), bound))
        .orderBy(ledger.team)
      return groups.map(({ team }) => team)
    },
    async saveSamples() {
      for (const { id, ...values } of await db.select().from(sample))
        await db.update(sample).set(values).where(orm.eq(sample.id, id))
    },
  }
}
