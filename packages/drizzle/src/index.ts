/**
 * Runs the queries and migrations of Drizzle on quorumlite. See docs/guides/drizzle.md.
 *
 * @module @quorumlite/drizzle
 */

export { drizzle, type QuorumliteDrizzleConfig, QuorumliteDatabase } from './database.ts'
export { migrate } from './migrate.ts'
export type { QuorumliteRunResult, QuorumliteTransactionConfig } from './session.ts'
