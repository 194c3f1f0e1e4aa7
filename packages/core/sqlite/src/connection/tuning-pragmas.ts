// Handles the pragmas that applications send at their start to tune locks, syncs, caches and files.
// None of them can change a result here. The authorizer refuses them, because they would change a
// shared connection, so a statement without effect is compiled in their place.

import { parsePragma } from '@quorumlite/wire/browser'

interface TuningPragma {
  /**
   * The row that the pragma returns when it is read, as the column list of a SELECT. It states the
   * value in force. Absent if the pragma returns no row.
   */
  readonly row?: string
  /** True if setting the pragma also returns `row`, as it does in SQLite. */
  readonly answersChange?: boolean
  /** The values that are accepted, because others would change results. Default: all. */
  readonly values?: RegExp
}

const ON = /^(1|on|true|yes)$/i
const OFF = /^(0|off|false|no)$/i

/** A switch that may only be set to the value that it has. */
function fixedSwitch(name: string, on: boolean): TuningPragma {
  return { row: `${Number(on)} AS ${name}`, values: on ? ON : OFF }
}

const TUNING_PRAGMAS: ReadonlyMap<string, TuningPragma> = new Map(
  Object.entries<TuningPragma>({
    analysis_limit: { row: '0 AS analysis_limit', answersChange: true },
    // The next three pragmas are only replaced when they are set: the authorizer allows reading
    // them.
    auto_vacuum: {},
    page_size: {},
    journal_mode: { row: "'wal' AS journal_mode", answersChange: true },
    busy_timeout: { row: '0 AS timeout', answersChange: true },
    cache_size: { row: '-16000 AS cache_size' },
    cache_spill: { row: '1 AS cache_spill' },
    cell_size_check: { row: '0 AS cell_size_check' },
    checkpoint_fullfsync: { row: '0 AS checkpoint_fullfsync' },
    fullfsync: { row: '0 AS fullfsync' },
    hard_heap_limit: { row: '0 AS hard_heap_limit', answersChange: true },
    journal_size_limit: { row: '-1 AS journal_size_limit', answersChange: true },
    mmap_size: { row: '0 AS mmap_size', answersChange: true },
    read_uncommitted: { row: '0 AS read_uncommitted' },
    shrink_memory: {},
    soft_heap_limit: { row: '0 AS soft_heap_limit', answersChange: true },
    // 2 means FULL, since a majority of the nodes syncs every commit.
    synchronous: { row: '2 AS synchronous' },
    temp_store: { row: '2 AS temp_store' },
    temp_store_directory: {},
    threads: { row: '0 AS threads', answersChange: true },
    trusted_schema: { row: '1 AS trusted_schema' },
    wal_autocheckpoint: { row: '0 AS wal_autocheckpoint', answersChange: true },
    wal_checkpoint: { row: '0 AS busy, 0 AS log, 0 AS checkpointed', answersChange: true },

    automatic_index: fixedSwitch('automatic_index', true),
    case_sensitive_like: { values: OFF },
    count_changes: fixedSwitch('count_changes', false),
    empty_result_callbacks: fixedSwitch('empty_result_callbacks', false),
    // The authorizer itself allows reading the encoding, and setting it with the spelling UTF-8.
    encoding: { values: /^utf8$/i },
    full_column_names: fixedSwitch('full_column_names', false),
    ignore_check_constraints: fixedSwitch('ignore_check_constraints', false),
    legacy_file_format: { values: OFF },
    locking_mode: { row: "'normal' AS locking_mode", answersChange: true, values: /^normal$/i },
    query_only: fixedSwitch('query_only', false),
    reverse_unordered_selects: fixedSwitch('reverse_unordered_selects', false),
    secure_delete: { ...fixedSwitch('secure_delete', false), answersChange: true },
    short_column_names: fixedSwitch('short_column_names', true),
  }),
)

/** A statement that has no columns and changes nothing. */
const NO_OPERATION = 'PRAGMA page_size = 4096'

/**
 * Returns the SQL to run in place of a refused statement, or undefined unless that statement is a
 * complete tuning pragma with an accepted value.
 *
 * @param sql the text of the refused statement, as far as SQLite has read it
 * @param deniedReason the reason that the authorizer gave for the refusal
 */
export function replaceTuningPragma(sql: string, deniedReason: string): string | undefined {
  const [verb, name = ''] = deniedReason.toLowerCase().split(' ')
  const pragma = verb === 'pragma' && TUNING_PRAGMAS.get(name)
  if (!pragma) return undefined
  const parsed = parsePragma(sql)
  if (!parsed) return undefined
  const { value } = parsed
  if (value !== undefined && pragma.values?.test(value) === false) return undefined
  const hasRow = pragma.row && (value === undefined || pragma.answersChange)
  return hasRow ? `SELECT ${pragma.row}` : NO_OPERATION
}
