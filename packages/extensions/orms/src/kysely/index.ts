/**
 * A dialect that runs the queries of Kysely on quorumlite. See docs/guides/kysely.md.
 *
 * @module quorumlite/orms/kysely
 */

export { QuorumliteDialect, type QuorumliteDialectConfig } from './dialect.ts'
