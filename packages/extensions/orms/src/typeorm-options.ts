import { OptionError } from '@quorumlite/wire'

/**
 * The options that TypeORM passes to better-sqlite3, with what to do instead. `enableWAL` and
 * `fileMustExist` are accepted, because readers never block writers, and no database is created.
 */
const ALTERNATIVES = {
  key: 'the data would be stored unencrypted. Use an encrypted disk instead',
  prepareDatabase:
    'there is no better-sqlite3 connection. Run pragmas with dataSource.query() after initialize(), and see docs/guides/functions.md for SQL functions',
  timeout: 'pass timeoutMs in the fourth argument instead',
  verbose: "use TypeORM's logging option instead",
  driver: 'better-sqlite3 is not used',
  nativeBinding: 'better-sqlite3 is not used',
}

export type RefusedOption =
  | 'key'
  | 'prepareDatabase'
  | 'timeout'
  | 'verbose'
  | 'driver'
  | 'nativeBinding'

/** @throws OptionError for an option that would have no effect */
export function checkDataSourceOptions(options: Partial<Record<string, unknown>>): void {
  for (const [name, alternative] of Object.entries(
    ALTERNATIVES satisfies Record<RefusedOption, string>,
  ))
    if ((options[name] ?? '') !== '')
      throw new OptionError(name, `is not supported: ${alternative}`)
}
