// What to do instead of a statement that is refused. docs/reference/pragmas.md has the same advice.
import { SETTINGS } from '@quorumlite/sqlite'

export const TRANSACTION_HINT =
  'Send the statements together with batch(), or use transaction(): one request makes at most one commit.'
export const READ_ONLY_HINT = 'Queries only read: use execute() for statements that write.'
export const SETTING_HINT = 'Send the PRAGMA with execute(), batch() or transaction().'
export const TEMPORARY_HINT =
  'Create and use it in one script, batch(), transaction() or migration, at whose end it is dropped. In the shell, enter BEGIN first.'
const ATTACH_HINT =
  "To read other databases, give a query or a read-only transaction the option attach: { alias: 'database' }. To copy one, use export() or copyDatabase()."

/**
 * Returns the hint for a statement that the authorizer (wasm/src/sql/authorizer.c) has refused with
 * `reason`. Undefined if the default hint of STATEMENT_REFUSED is enough.
 */
export function refusalHint(reason: string): string | undefined {
  const [verb = '', name = ''] = reason.toLowerCase().split(' ')
  if (['begin', 'commit', 'rollback', 'savepoint'].includes(verb)) return TRANSACTION_HINT
  if (verb === 'attach' || verb === 'detach') return ATTACH_HINT
  if (verb === 'temp') return TEMPORARY_HINT
  if (verb !== 'pragma') return undefined
  const hint = PRAGMA_HINTS.find(([names]) => names.includes(name))?.[1]
  return hint ?? 'docs/reference/pragmas.md lists the pragmas that can be used, and how.'
}

const PRAGMA_HINTS: readonly (readonly [names: readonly string[], hint: string])[] = [
  [SETTINGS, SETTING_HINT],
  [['optimize'], READ_ONLY_HINT],
  [['encoding'], 'Leave it out: all databases have UTF-8 text.'],
  [['max_page_count'], 'Limit the size of a database with `setSizeLimit()`.'],
  [['schema_version'], 'SQLite maintains it. Store a version of your own in `user_version`.'],
  [['query_only'], 'Use `query()`, or a transaction with `readOnly`.'],
  [['case_sensitive_like'], 'Use GLOB, which is case-sensitive.'],
  [['ignore_check_constraints'], 'Correct the rows, or rebuild the table without the constraint.'],
  [
    ['secure_delete'],
    'It would not reach the log and the checkpoints. VACUUM and a purge erase deleted content.',
  ],
  [
    ['automatic_index', 'reverse_unordered_selects'],
    'Control the plan in the statement, with INDEXED BY, NOT INDEXED or ORDER BY.',
  ],
  [
    [
      'count_changes',
      'empty_result_callbacks',
      'full_column_names',
      'legacy_file_format',
      'short_column_names',
    ],
    'SQLite has deprecated it. Use AS, and `changes` and `columns` of the result.',
  ],
]
