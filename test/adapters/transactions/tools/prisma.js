import { PrismaClient } from '@prisma/client'
import { PrismaQuorumlite } from 'quorumlite/orms/prisma'

export function openPrisma(database, options) {
  const open = (readOnly) =>
    new PrismaClient({
      adapter: new PrismaQuorumlite(database, { ...options, readOnly }),
      transactionOptions: { maxWait: 600_000, timeout: 600_000 },
    })
  const [prisma, reader] = [open(false), open(true)]
  return {
    pool: operationsOn(prisma),
    transaction: (work) => prisma.$transaction((tx) => work(operationsOn(tx))),
    readOnly: (work) => reader.$transaction((tx) => work(operationsOn(tx))),
    close: () => Promise.all([prisma.$disconnect(), reader.$disconnect()]),
  }
}

/** The functions are async because Prisma sends a query only when it is awaited. */
function operationsOn(db) {
  return {
    find: async (id) => (await db.item.findUnique({ where: { id } }))?.n,
    create: async (id, n) => db.item.create({ data: { id, n } }),
    update: async (id, n) => db.item.update({ where: { id }, data: { n } }),
    query: async (sql) => db.$queryRawUnsafe(sql),
    execute: async (sql) => db.$executeRawUnsafe(sql),
  }
}
