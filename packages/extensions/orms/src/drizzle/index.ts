/**
 * The Drizzle ORM adapter for quorumlite. See docs/guides/drizzle.md.
 *
 * @module quorumlite/orms/drizzle
 */

export { date, numeric, time, timestamp } from './columns.ts'
export { drizzle, type QuorumliteDrizzleConfig, QuorumliteDatabase } from './database.ts'
export type { QuorumliteRelationalDatabase } from './drizzle-1-types.ts'
export type { QuorumliteRunResult, QuorumliteTransactionConfig } from './session.ts'
