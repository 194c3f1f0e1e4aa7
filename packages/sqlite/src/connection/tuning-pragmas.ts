// The pragmas that applications send at their start, to tune locks, syncs, caches and files. None
// can change a result here. The authorizer refuses them, because they would change a shared
// connection, so a statement without effect is compiled in their place.

interface TuningPragma {
  /** The row that reading it returns: what is in force. Absent if it returns none. */
  readonly row?: string
  /** As in SQLite, setting it returns that row, too. */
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
    // The authorizer allows reading these three.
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
    locking_mode: { row: "'normal' AS locking_mode", answersChange: true },
    mmap_size: { row: '0 AS mmap_size', answersChange: true },
    read_uncommitted: { row: '0 AS read_uncommitted' },
    shrink_memory: {},
    soft_heap_limit: { row: '0 AS soft_heap_limit', answersChange: true },
    // FULL: a majority of the nodes syncs every commit.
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
    // The authorizer allows reading it, and the spelling UTF-8.
    encoding: { values: /^utf8$/i },
    full_column_names: fixedSwitch('full_column_names', false),
    ignore_check_constraints: fixedSwitch('ignore_check_constraints', false),
    legacy_file_format: { values: OFF },
    query_only: fixedSwitch('query_only', false),
    reverse_unordered_selects: fixedSwitch('reverse_unordered_selects', false),
    secure_delete: { ...fixedSwitch('secure_delete', false), answersChange: true },
    short_column_names: fixedSwitch('short_column_names', true),
  }),
)

/** Has no columns and changes nothing. */
const NO_OPERATION = 'PRAGMA page_size = 4096'

const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|--.*|\/\*[^]*?\*\//g
/** https://sqlite.org/syntax/pragma-stmt.html, without blanks and without quotes. */
const SYNTAX = /^;*pragma[\w.[\]`]+(==?[+-]?[\w.]+|\([+-]?[\w.]+\))?;?$/i

/**
 * The statement to run in place of a refused one; undefined unless that is a complete tuning pragma.
 *
 * @param sql the text that SQLite has read
 * @param deniedReason from the authorizer
 */
export function replaceTuningPragma(sql: string, deniedReason: string): string | undefined {
  const [verb, name = ''] = deniedReason.toLowerCase().split(' ')
  const pragma = verb === 'pragma' && TUNING_PRAGMAS.get(name)
  if (!pragma) return undefined
  // A quoted word stays readable, unless it has signs of the syntax.
  const bare = sql.replace(QUOTED_OR_COMMENT, (match) =>
    /^['"]/.test(match) ? (/^.(\w+).$/.exec(match)?.[1] ?? 'x') : '',
  )
  const syntax = SYNTAX.exec(bare.replace(/\s/g, ''))
  if (!syntax) return undefined
  const value = syntax[1]?.replace(/[=()]/g, '')
  if (value !== undefined && pragma.values?.test(value) === false) return undefined
  const hasRow = pragma.row && (value === undefined || pragma.answersChange)
  return hasRow ? `SELECT ${pragma.row}` : NO_OPERATION
}
