/** @module @quorumlite/kysely */

export { QuorumliteDialect, type QuorumliteDialectConfig } from './dialect.ts'
