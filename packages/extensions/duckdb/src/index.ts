/**
 * Replicates quorumlite databases to DuckDB for analytics. See docs/guides/duckdb.md.
 *
 * @module quorumlite/duckdb
 */

export type {
  DuckDBSync,
  DuckDBSyncOptions,
  DuckDBSyncStatus,
  DuckDBSyncWarning,
} from './sync-options.ts'
export { syncToDuckDB } from './sync-to-duckdb.ts'
