// The kinds of statements that `ql_prepare` reports: QL_STATEMENT_* in wasm/include/quorumlite.h.

/**
 * The pragmas that a request may switch, in the order in which `ql_conn_set` numbers them. All are
 * off at first, except `foreign_keys`.
 */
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
 * What kind of statement SQLite has compiled. Two kinds need an explanation:
 * - `describes-schema`: EXPLAIN, `PRAGMA index_list` and others. Their rows describe the schema as
 *   it was at the time of compilation.
 * - `savepoint`: SAVEPOINT, RELEASE and ROLLBACK TO.
 *
 * The kinds from `begin` on occur only in `Connection.statements` with `hostControl`.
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
