import type { Clock } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import { decodeRows, encodeParameters, encodeStatement, foldName } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'

interface Known {
  readonly version: number
  readonly names: ReadonlySet<string>
}

export const NO_NAMES: ReadonlySet<string> = new Set()

/** The names fit into one chunk of rows. Those of a larger schema count as unknown. */
const CHARS_MAX = 240_000
const CACHED_NAMES_MAX = 200_000
const TIMEOUT_MS = 2_000

/** Selects the schema's version and names, or no row if the version is `?1`. */
const NAMES_SQL = `SELECT schema_version, (SELECT substr(group_concat(name, char(10)), 1, ${CHARS_MAX}) FROM (
    SELECT DISTINCT name FROM (
      SELECT name FROM main.sqlite_schema
      UNION ALL SELECT name FROM temp.pragma_function_list
      UNION ALL SELECT name FROM temp.pragma_pragma_list
      UNION ALL SELECT name FROM temp.pragma_collation_list
      UNION ALL SELECT c.name FROM temp.pragma_table_list t CROSS JOIN temp.pragma_table_xinfo(t.name, 'main') c
        WHERE t.schema = 'main' AND t.ncol > 0)))
  FROM temp.pragma_schema_version WHERE schema_version IS NOT ?1`

/**
 * Finds the names that exist in a database: those of its objects and columns, and of functions,
 * collations and pragmas. Any other word of a failed statement may be a value that is quoted wrongly.
 */
export class SchemaNames {
  readonly #sql: Pick<SqlClient, 'ask' | 'cancel'>
  readonly #clock: Clock
  readonly #known = new LRUCache<number, Known>({
    maxSize: CACHED_NAMES_MAX,
    sizeCalculation: ({ names }) => names.size,
  })
  readonly #reading = new Map<number, Promise<ReadonlySet<string>>>()

  constructor(sql: Pick<SqlClient, 'ask' | 'cancel'>, clock: Clock) {
    this.#sql = sql
    this.#clock = clock
  }

  /** Resolves with the names in lower case, or with those read before if the query fails. */
  of(database: number): Promise<ReadonlySet<string>> {
    const reading =
      this.#reading.get(database) ??
      this.#read(database).finally(() => this.#reading.delete(database))
    this.#reading.set(database, reading)
    return reading
  }

  /** Returns the names that were read last. */
  latestOf(database: number): ReadonlySet<string> {
    return this.#known.get(database)?.names ?? NO_NAMES
  }

  #read(database: number): Promise<ReadonlySet<string>> {
    const before = this.#known.get(database)
    const parameters = encodeParameters([before?.version ?? null])
    const statement = encodeStatement({ sql: NAMES_SQL, parameters })
    const query = { kind: 'query', database, statement, isMaintenance: true } as const
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(TIMEOUT_MS, () => {
        resolve(before?.names ?? NO_NAMES)
        this.#sql.cancel(requestId)
      })
      const requestId = this.#sql.ask(query, (report) => {
        timer.cancel()
        if (report.kind !== 'rows' || report.rowCount === 0)
          return resolve(before?.names ?? NO_NAMES)
        const [[version, text]] = decodeRows(report.cells, 1, report.columns) as [[number, string]]
        const names = new Set(foldName(text).split('\n'))
        this.#known.set(database, { version, names })
        resolve(names)
      })
    })
  }
}
