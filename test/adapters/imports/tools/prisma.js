import { PrismaPg } from '@prisma/adapter-pg'
import { PrismaQuorumlite } from 'quorumlite/orms/prisma'
import postgres from '../generated/postgres/index.js'
import sqlite from '../generated/sqlite/index.js'

const FILTERS = { '=': 'equals', '<>': 'not', '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' }
const UPDATES = { '+': 'increment', '-': 'decrement', '*': 'multiply', '/': 'divide' }

export const onPostgres = (pool) =>
  operations(new postgres.PrismaClient({ adapter: new PrismaPg(pool) }), postgres.Prisma)

export function onQuorumlite(db, recipe) {
  const options = recipe === 'epoch' ? { timestampFormat: 'unixepoch-ms' } : {}
  const adapter = new PrismaQuorumlite(db, options)
  return operations(new sqlite.PrismaClient({ adapter }), sqlite.Prisma)
}

function operations({ ledger, sample }, Prisma) {
  const bind = (value) => (typeof value === 'string' ? new Prisma.Decimal(value) : value)
  const read = (value) => (Prisma.Decimal.isDecimal(value) ? value.toFixed() : value)
  const update = async (id, column, value) =>
    read((await ledger.update({ where: { id }, data: { [column]: value } }))[column])
  const ids = async (where, orderBy = []) =>
    (await ledger.findMany({ where, orderBy: [...orderBy, { id: 'asc' }] })).map(({ id }) => id)
  return {
    insert: async ({ newId, column, value }) =>
      read((await ledger.create({ data: { id: newId, team: 0, [column]: bind(value) } }))[column]),
    assign: ({ id, column, value }) => update(id, column, bind(value)),
    calculate: ({ id, column, operator, value }) =>
      update(id, column, { [UPDATES[operator]]: bind(value) }),
    filter: ({ column, comparison, value }) =>
      ids({ [column]: { [FILTERS[comparison]]: bind(value) } }),
    list: ({ column, value, other }) => ids({ [column]: { in: [bind(value), bind(other)] } }),
    sort: ({ column, direction }) => ids({ [column]: { not: null } }, [{ [column]: direction }]),
    aggregate: async ({ column, fn }) =>
      read((await ledger.aggregate({ [`_${fn}`]: { [column]: true } }))[`_${fn}`][column]),
    having: async ({ column, fn, comparison, value }) => {
      const having = { [column]: { [`_${fn}`]: { [FILTERS[comparison]]: bind(value) } } }
      const groups = await ledger.groupBy({ by: ['team'], having, orderBy: { team: 'asc' } })
      return groups.map(({ team }) => team)
    },
    async saveSamples() {
      for (const { id, ...data } of await sample.findMany()) {
        for (const name of ['json', 'jsonb', 'integers', 'texts']) data[name] ??= Prisma.DbNull
        await sample.update({ where: { id }, data })
      }
    },
  }
}
