// Hints that suggest alternatives to rejected statements. docs/reference/pragmas.md quotes the
// pragma hints, and pragmas.test.ts checks that they match.
import { SETTINGS } from '@quorumlite/sqlite'
import { isMigrationHistory } from '@quorumlite/wire'

export const TRANSACTION_HINT =
  'Send the statements together with batch(), or use transaction(). Each request can commit at most once.'
export const READ_ONLY_HINT = 'Queries are read-only. Use execute() for statements that write.'
export const SETTING_HINT = 'Send the PRAGMA with execute(), batch() or transaction().'
export const TEMPORARY_HINT =
  'Create and use the temporary object within a single script, batch(), transaction() or migration. It is dropped when that finishes. In the shell, run BEGIN first.'
const ATTACH_HINT =
  "To read from other databases, pass attach: { alias: 'database' } to a query or a read-only transaction. To copy a database, use export() or copyDatabase()."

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
  return hint ?? 'See docs/reference/pragmas.md for the supported pragmas and how to use them.'
}

const PRAGMA_HINTS: readonly (readonly [names: readonly string[], hint: string])[] = [
  [SETTINGS, SETTING_HINT],
  [['optimize'], READ_ONLY_HINT],
  [['data_version'], 'To detect changes, use a live query or the change feed.'],
  [['encoding'], 'Remove this pragma. All databases use UTF-8.'],
  [['max_page_count'], "To limit a database's size, use `setSizeLimit()`."],
  [
    ['schema_version'],
    'The schema version is maintained by SQLite. Use `user_version` for your own version number.',
  ],
  [['query_only'], 'To prevent writes, use `query()` or a transaction with the `readOnly` option.'],
  [
    ['locking_mode'],
    'Remove this pragma. To let only one instance do some work, use `runExclusively()`.',
  ],
  [['case_sensitive_like'], 'For case-sensitive matching, use GLOB instead of LIKE.'],
  [
    ['ignore_check_constraints'],
    'Fix the rows that violate the constraint, or rebuild the table without it.',
  ],
  [
    ['secure_delete'],
    'This pragma would not erase data from the Raft log or from checkpoints. To erase deleted data, run VACUUM and then a purge.',
  ],
  [
    ['automatic_index', 'reverse_unordered_selects'],
    'To control the query plan, use INDEXED BY, NOT INDEXED or ORDER BY in the statement.',
  ],
  [
    [
      'count_changes',
      'empty_result_callbacks',
      'full_column_names',
      'legacy_file_format',
      'short_column_names',
    ],
    "This pragma is deprecated in SQLite. Use AS to name columns, and read the result's `changes` and `columns` fields.",
  ],
]

const DENIED_WRITE = /^permission denied to (?:insert into|update|delete from) table (.+)$/
const ALL_COLUMNS = /(?:\b(?:select|distinct|all|returning)|[,.])\s*\*/i

/** Returns the hint for a statement that table grants do not allow. */
export function denialHint(message: string, sql: string): string {
  if (message.endsWith(' that keeps deleted values'))
    return "The change feed's table, the samples of ANALYZE and the shadow tables of an index require the role 'admin'. Use changes(), or query the virtual table itself."
  return `${remedyFor(message, sql)} See docs/guides/table-permissions.md.`
}

function remedyFor(message: string, sql: string): string {
  if (message.startsWith('permission denied to run '))
    return "Table grants and the role 'write-data' never allow this statement. A schema change requires the role 'write' on the whole database."
  if (isMigrationHistory(DENIED_WRITE.exec(message)?.[1] ?? ''))
    return "Changing a migration history requires the role 'write' on the whole database, or a grant that names the table."
  if (message.startsWith('permission denied to delete from '))
    return "Deleting or replacing rows requires the role 'write' on the whole table, granted without --columns, and none of its columns may be revoked."
  if (message.startsWith('permission denied to read database '))
    return "A view or virtual table can read only its own database, and those for which the principal has the role 'read'."
  const hasStar = message.startsWith('permission denied to read column ') && ALL_COLUMNS.test(sql)
  const remedy = hasStar ? 'Name the columns instead of using *, or ask' : 'Ask'
  return `This principal can use only the tables and columns that were granted to it. ${remedy} an administrator for a grant.`
}
