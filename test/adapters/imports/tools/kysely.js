import { Kysely, PostgresDialect, sql } from 'kysely'
import { QuorumliteDialect } from 'quorumlite/orms/kysely'

export const onPostgres = (pool) => operations(new PostgresDialect({ pool }))

export const onQuorumlite = (database) =>
  operations(new QuorumliteDialect({ database, integers: 'mixed' }))

function operations(dialect) {
  const db = new Kysely({ dialect })
  const bind = (column, value) =>
    value instanceof Date ? value.toISOString().slice(column === 'clock' ? 11 : 0) : value
  const returned = async (query, column) =>
    (await query.returning(column).executeTakeFirst())[column]
  const update = (id, column, value) =>
    returned(db.updateTable('ledger').set(column, value).where('id', '=', id), column)
  const rows = () => db.selectFrom('ledger').select('id')
  const ids = async (query) => (await query.orderBy('id').execute()).map(({ id }) => id)
  return {
    insert: ({ newId, column, value }) =>
      returned(
        db.insertInto('ledger').values({ id: newId, team: 0, [column]: bind(column, value) }),
        column,
      ),
    assign: ({ id, column, value }) => update(id, column, bind(column, value)),
    calculate: ({ id, column, operator, value }) =>
      update(id, column, (eb) => eb(column, operator, value)),
    filter: ({ column, comparison, value }) =>
      ids(rows().where(column, comparison, bind(column, value))),
    list: ({ column, value, other }) =>
      ids(rows().where(column, 'in', [bind(column, value), bind(column, other)])),
    sort: ({ column, direction }) =>
      ids(rows().where(column, 'is not', null).orderBy(column, direction)),
    expired: ({ column }) => ids(rows().where(column, '<', sql`current_timestamp`)),
    coalesce: ({ column, comparison, value }) =>
      ids(rows().where(db.fn.coalesce(column, sql.lit(0)), comparison, value)),
    aggregate: async ({ column, fn }) =>
      (await db.selectFrom('ledger').select(db.fn[fn](column).as('it')).executeTakeFirst()).it,
    having: async ({ column, fn, comparison, value }) => {
      const groups = await db
        .selectFrom('ledger')
        .select('team')
        .groupBy('team')
        .having(db.fn[fn](column), comparison, bind(column, value))
        .orderBy('team')
        .execute()
      return groups.map(({ team }) => team)
    },
    async saveSamples() {
      for (const { id, ...values } of await db.selectFrom('sample').selectAll().execute())
        await db.updateTable('sample').set(values).where('id', '=', id).execute()
    },
  }
}
