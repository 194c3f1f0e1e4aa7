/** @module @quorumlite/prisma */

export { PrismaQuorumlite, type PrismaQuorumliteOptions } from './adapter.ts'
export { migrate } from './migrate.ts'
export type { TimestampFormat } from './values.ts'
