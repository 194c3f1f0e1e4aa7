/**
 * A driver adapter that runs Prisma on quorumlite. See docs/guides/prisma.md.
 *
 * @module quorumlite/orms/prisma
 */

export { PrismaQuorumlite, type PrismaQuorumliteOptions } from './adapter.ts'
