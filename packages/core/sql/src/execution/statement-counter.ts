import type { ObservedStatement } from '@quorumlite/sqlite'
import {
  isInternalSql,
  normalizeSql,
  noTotals,
  type StatementTotals,
  withoutRestriction,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import type { StatementCounts, StatementSample } from '../protocol/statistics-messages.ts'

/** The queries of an ORM can differ only after thousands of characters. */
const NORMALIZED_LENGTH_MAX = 8_000
const SAMPLE_LENGTH_MAX = 65_536
/** Other statements are not explained, also because compiling a PRAGMA can have effects. */
const DATA_VERB = /^(?:select|with|values|insert|replace|update|delete)\b/i

const PLAIN_LITERALS = /(?:'[^']*')+|\b\d[\w.]*/g
const COMMENT = /--|\/\*/
const SHAPE_LENGTH_MAX = 2_000
const SHAPES_MAX = 500
/** The normalized text for each shape, or false if the shape does not determine it. */
const shapes = new LRUCache<string, string | false>({ max: SHAPES_MAX })

/** What one thread has counted for a normalized statement, and not yet reported. */
export class StatementCounter {
  readonly database: number
  readonly sql: string
  readonly hasUncheckedNames: boolean
  readonly key: string
  /** Whether it is a query, or an INSERT, UPDATE or DELETE. */
  readonly hasPlan: boolean
  sample: StatementSample | undefined
  totals: StatementTotals = noTotals()
  /** Whether the recorder has it among those to report. */
  isListed = false
  /** The runs of the present attempt, whose counters form a linked list. */
  readonly tentative: StatementTotals = noTotals()
  /** The number of those runs, including replays. */
  tentativeRuns = 0
  isTentative = false
  nextTentative: StatementCounter | undefined = undefined

  /**
   * Returns undefined for internal SQL, and for a store that is not a database, such as a file that is
   * being checked.
   */
  static ofCompiled(statement: ObservedStatement): StatementCounter | undefined {
    const { store, sql, parameterCount } = statement
    const database = Number.parseInt(store)
    if (Number.isNaN(database) || isInternalSql(sql)) return undefined
    const counter = new StatementCounter({
      database,
      sql: normalizeByShape(sql),
      sample: undefined,
    })
    if (counter.hasPlan && sql.length <= SAMPLE_LENGTH_MAX) counter.sample = { sql, parameterCount }
    return counter
  }

  /** @param error the message with which the text has failed, unless it is known to compile */
  static ofText(database: number, text: string, error?: string): StatementCounter {
    return new StatementCounter({
      database,
      sql: normalize(withoutRestriction(text), error),
      hasUncheckedNames: error !== undefined,
      sample: undefined,
    })
  }

  constructor({
    database,
    sql,
    hasUncheckedNames = false,
    sample,
  }: Omit<StatementCounts, 'totals'>) {
    this.database = database
    this.sql = sql
    this.hasUncheckedNames = hasUncheckedNames
    this.key = `${database}${hasUncheckedNames ? '?' : ' '}${sql}`
    this.hasPlan = DATA_VERB.test(sql)
    this.sample = sample
  }

  /** Returns the counts, and starts again from zero. */
  take(): StatementCounts {
    const { database, sql, hasUncheckedNames, sample, totals } = this
    this.totals = noTotals()
    this.isListed = false
    return { database, sql, ...(hasUncheckedNames && { hasUncheckedNames }), sample, totals }
  }

  /** Removes it from the present attempt, and returns the next counter of that attempt. */
  leaveAttempt(): StatementCounter | undefined {
    const { tentative, nextTentative } = this
    tentative.calls = tentative.rows = tentative.errors = 0
    tentative.totalMs = tentative.maxMs = tentative.writeLockMs = 0
    this.tentativeRuns = 0
    this.isTentative = false
    this.nextTentative = undefined
    return nextTentative
  }
}

function normalize(sql: string, error?: string): string {
  return normalizeSql(sql, { lengthMax: NORMALIZED_LENGTH_MAX, error }).replace(/^[; ]+| ?;$/g, '')
}

/**
 * Statements with literals instead of parameters are compiled for each call. Their *shape*, the text
 * without anything that looks like a literal, is several times faster to compute than to normalize.
 */
function normalizeByShape(sql: string): string {
  if (sql.length > SHAPE_LENGTH_MAX) return normalize(sql)
  const shape = sql.replace(PLAIN_LITERALS, '?')
  const known = shapes.get(shape)
  if (known !== undefined) return known || normalize(sql)
  const normalized = normalize(sql)
  const isExact = shape === sql || normalize(shape) === normalized
  // A quote within a comment could make a part of a statement look like a literal.
  shapes.set(shape, isExact && !COMMENT.test(shape) && normalized)
  return normalized
}
