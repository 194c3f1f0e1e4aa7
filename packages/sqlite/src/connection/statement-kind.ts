// The kinds of statements that `ql_prepare` reports: QL_STATEMENT_* in wasm/include/quorumlite.h.

/** In the order of `ql_conn_set`. All are off at first, except `foreign_keys`. */
export const SETTINGS = [
  'foreign_keys',
  'defer_foreign_keys',
  'recursive_triggers',
  'legacy_alter_table',
  'writable_schema',
] as const

export type Setting = (typeof SETTINGS)[number]

export interface SettingChange {
  readonly setting: Setting
  readonly on: boolean
}

/**
 * - `describes-schema`: EXPLAIN, `PRAGMA index_list` and others. Their rows are those of the schema
 *   at the time of compilation.
 * - `savepoint`: SAVEPOINT, RELEASE and ROLLBACK TO.
 *
 * Kinds from `begin` on occur only in `Connection.statements` with `hostControl`.
 */
export type StatementKind =
  | 'ordinary'
  | 'describes-schema'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'savepoint'
  | SettingChange

export const STATEMENT_KINDS: readonly StatementKind[] = [
  'ordinary',
  'describes-schema',
  'begin',
  'commit',
  'rollback',
  'savepoint',
  ...SETTINGS.flatMap((setting) => [false, true].map((on) => ({ setting, on }))),
]
