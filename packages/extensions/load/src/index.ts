/**
 * Loads CSV files and PostgreSQL databases. See docs/guides/csv.md.
 *
 * @module quorumlite/load
 */

export { loadCsv } from './csv/load-csv.ts'
export type { LoadCsvOptions, LoadCsvResult } from './csv/options.ts'
