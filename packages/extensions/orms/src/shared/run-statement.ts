// The code that the adapters for Kysely, Drizzle and Prisma share. These tools use one method for
// both reads and writes, so the adapter has to tell from the SQL which one it is.

import type { BeginOptions, Database, QueryOptions } from '@quorumlite/client'
import {
  checkConcurrencyConflicts,
  checkReadConflicts,
  HANDLE_SETTINGS,
  HandleSettings,
  keepingForeignKeys,
  NO_RESULT,
  type ParsedSql,
  parseScript,
  parseSql,
  RemoteDatabase,
  type RunResult,
  SHARED_RULES,
  TransactionLevel,
} from '@quorumlite/client/internal'
import { checkOptions, type IntegerMode, type OptionRule, rule } from '@quorumlite/wire'
import { fromDriverRows, toDriverParameters } from './adapter-values.ts'

/**
 * Options that apply to all of an adapter's statements. Read options do not apply inside read-write
 * transactions. `stale` reads use the node embedded in this process, if any, unless `readFrom` is
 * set.
 */
export type AdapterOptions = Omit<QueryOptions, 'values' | 'columnTypes'> &
  Pick<BeginOptions, 'concurrent' | 'long' | 'pipelined'>

const ADAPTER_OPTIONS = [
  'timeoutMs',
  'signal',
  'consistency',
  'position',
  'maxStalenessMs',
  'readFrom',
  'attach',
  'integers',
  'rowsBytesMax',
  'concurrent',
  'long',
  'pipelined',
] satisfies (keyof AdapterOptions)[]
const ADAPTER_RULES = Object.fromEntries(ADAPTER_OPTIONS.map((name) => [name, SHARED_RULES[name]]))

/**
 * Sends a read as a query, and any other text as a write. The target is a database or a
 * transaction.
 */
export async function runStatement<T extends object>(
  target: Pick<Database, 'execute' | 'query'>,
  sql: string,
  params: readonly unknown[],
  options: QueryOptions,
): Promise<RunResult<T>> {
  const parameters = toDriverParameters(params)
  if (!isRead(sql)) {
    const text = target instanceof TransactionLevel ? keepingForeignKeys(sql) : sql
    const result = await target.execute<T>(text, parameters, options)
    return { ...result, rows: fromDriverRows(result.rows) }
  }
  const rows = await target.query<T>(sql, parameters, options)
  const { columns, columnTypes } = rows
  fromDriverRows(rows)
  return { ...NO_RESULT, rows, columns, ...(columnTypes && { columnTypes }) }
}

/** Whether the text is one statement that cannot write. A PRAGMA counts as a write. */
export function isRead(sql: string): boolean {
  const { kind, verb } = parseSql(sql)
  return kind === 'read' && verb !== 'pragma'
}

/** Whether the text can change the database. */
export function mayWrite({ sql, kind, verb }: ParsedSql): boolean {
  if (kind === 'script') return parseScript(sql).some(mayWrite)
  // Programs also send pragmas such as `busy_timeout` to a connection that only reads.
  if (verb === 'pragma') return kind === 'write' && /user_version|application_id/i.test(sql)
  return kind === 'write'
}

/**
 * Checks the options that the application passed to an adapter, before any defaults are added. They
 * may mix read options with options for read-write transactions, because each call uses only those
 * that apply to it.
 *
 * @param ownRules the rules for the options that only this adapter has
 * @throws OptionError if an option is invalid or would never take effect
 */
export function checkAdapterOptions(
  options: AdapterOptions,
  ownRules: Readonly<Record<string, OptionRule>> = {},
): void {
  checkOptions(options, rule.object({ ...ADAPTER_RULES, ...ownRules }))
  checkReadConflicts(options)
  checkConcurrencyConflicts(options)
}

/** Returns the client's `integers` option, unless that would make a large integer an error. */
export function lenientIntegers(database: Database): IntegerMode {
  return RemoteDatabase.integersOf(database) === 'bigint' ? 'bigint' : 'mixed'
}

/**
 * Returns the options that an adapter passes to each call of the driver. They include the default of
 * `readFrom`, and the adapter's own PRAGMA settings.
 */
export function toCallOptions(database: Database, given: AdapterOptions): AdapterOptions {
  const options = {
    ...(given.consistency === 'stale' && { readFrom: 'any' as const }),
    ...given,
    [HANDLE_SETTINGS]: new HandleSettings(RemoteDatabase.settingsOf(database)),
  }
  return options
}
