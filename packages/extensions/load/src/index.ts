/**
 * Loads CSV files and PostgreSQL databases. See docs/guides/csv.md and docs/guides/postgres.md.
 *
 * @module quorumlite/load
 */

export { loadCsv } from './csv/load-csv.ts'
export type { CsvQuestion, LoadCsvOptions, LoadCsvResult } from './csv/options.ts'
export { loadFromPostgres, planFromPostgres } from './postgres/load-from-postgres.ts'
export type {
  PostgresLoadOptions,
  PostgresLoadResult,
  PostgresPlan,
  PostgresPlanOptions,
  PostgresProgress,
} from './postgres/options.ts'
export type { PostgresFinding } from './postgres/plan/report.ts'
export type { PostgresCast } from './postgres/storage/choose-storage.ts'
