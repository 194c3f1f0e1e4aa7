// Knex and TypeORM await the statements that they run on better-sqlite3, so those can go to a cluster.
// But both also hand their connection to the application, which sets it up with synchronous calls.
// This file has the object that it gets instead.

import { type ParsedSql, parseScript, parseSql, type RunResult } from '@quorumlite/client/internal'
import { QuorumliteError, tokenize } from '@quorumlite/wire'
import type { Connection, Target } from './connection.ts'
import { toBetterSqlite3Error } from './native-errors.ts'
import { toDriverParameters } from './shared/adapter-values.ts'

/** A prepared statement of better-sqlite3 that has run already, as far as Knex and TypeORM use it. */
export interface FinishedStatement {
  readonly reader: boolean
  all(): object[]
  run(): { changes: number; lastInsertRowid: number | bigint }
  safeIntegers(): void
}

/** Runs a statement. Its error is thrown by `run` of the result, where the tools expect it. */
export async function finishStatement(
  connection: Connection,
  parsed: ParsedSql,
  parameters: readonly unknown[],
  onError?: (cause: Error, error: Error) => void,
): Promise<FinishedStatement> {
  const values = parameters.map((value) => (typeof value === 'boolean' ? Number(value) : value))
  let result: RunResult<object> | undefined
  let error: Error | undefined
  try {
    result = await connection.run(parsed, toDriverParameters(values))
  } catch (cause) {
    error = toBetterSqlite3Error(cause as Error)
    onError?.(cause as Error, error)
  }
  return {
    reader: result !== undefined && result.columns.length > 0,
    all: () => result!.rows,
    run() {
      if (!result) throw error!
      return { changes: result.changes, lastInsertRowid: result.lastInsertRowid ?? 0 }
    },
    safeIntegers() {},
  }
}

/** The error for a synchronous call on the replicated database. */
export function synchronousUse(what: string): QuorumliteError {
  const message = `${what} is synchronous, but the database is replicated, and a commit has to wait for other machines. Use the package sqlite3, Knex or TypeORM, or an adapter: docs/guides/existing-application.md#which-applications-work`
  return new QuorumliteError('STATEMENT_REFUSED', message)
}

export class BetterSqlite3Handle {
  readonly name: string
  readonly open = true
  /** What the connections behind this handle use. */
  readonly target: Target
  /** Settles when the pragmas so far have run. */
  settled: Promise<unknown> = Promise.resolve()
  hasSafeIntegers = false
  readonly #functions: ReadonlySet<string>
  readonly #execute: (sql: string) => Promise<unknown>
  #ignoresCase = false

  /** @param functions the names of the SQL functions in JavaScript that the nodes have */
  constructor(
    name: string,
    target: Target,
    functions: ReadonlySet<string>,
    execute: (sql: string) => Promise<unknown>,
  ) {
    this.name = name
    this.#functions = functions
    this.#execute = execute
    this.target = {
      ...target,
      rewrite: (sql) => (this.#ignoresCase && /regexp/i.test(sql) ? ignoringCase(sql) : sql),
      overrides: () =>
        this.hasSafeIntegers
          ? { ...target.overrides?.(), integers: 'bigint' }
          : target.overrides?.(),
    }
    for (const method of ['transaction', 'backup', 'serialize', 'table', 'loadExtension'])
      Object.assign(this, { [method]: () => this.#refuse(`${method}()`) })
  }

  /** A pragma that sets a value runs before the next statement. Its result is not known yet. */
  pragma(text: string): unknown[] {
    this.exec(`PRAGMA ${text}`)
    return []
  }

  /** Takes only pragmas that set a value. If one fails later, so does `settled`. */
  exec(sql: string): this {
    const statements = parseScript(sql)
    const sets = ({ kind, verb }: ParsedSql): boolean =>
      kind === 'setting' || (kind === 'write' && verb === 'pragma')
    if (!statements.every(sets)) this.#refuse(`'${sql.slice(0, 60)}'`)
    const outcomes = statements.map((statement) => this.#execute(statement.sql))
    this.settled = Promise.all([this.settled, ...outcomes])
    this.settled.catch((error: Error) =>
      process.emitWarning(`quorumlite: ${sql}: ${error.message}`),
    )
    return this
  }

  prepare(sql: string): object {
    if (parseSql(sql).kind !== 'setting' && parseSql(sql).verb !== 'pragma') this.exec(sql)
    const refuse = (): never => this.#refuse(`'${sql.slice(0, 60)}'`)
    return { run: () => void this.exec(sql), get: refuse, all: refuse, iterate: refuse }
  }

  /**
   * SQL runs on the leader, which cannot call a closure of this process. So a function has to be in the
   * module of the nodes, unless it is a `regexp` that answers as the built-in one does.
   */
  function(name: string, ...rest: unknown[]): this {
    if (this.#functions.has(name.toLowerCase())) return this
    const call = rest.at(-1) as (pattern: string, text: string) => unknown
    if (/^regexp$/i.test(name) && call('b\\d+$', 'ab12') && !call('^b', 'ab')) {
      this.#ignoresCase = Boolean(call('a', 'A'))
      return this
    }
    const message = `the SQL function ${name}() cannot be defined on a connection to a replicated database, because SQL runs on the leader. Export it from a module, and name that in QUORUMLITE_FUNCTIONS on all instances: docs/guides/functions.md`
    throw new QuorumliteError('STATEMENT_REFUSED', message)
  }

  aggregate(name: string): this {
    return this.function(name, () => false)
  }

  defaultSafeIntegers(on = true): this {
    this.hasSafeIntegers = on
    return this
  }

  #refuse(what: string): never {
    throw synchronousUse(`${what} on the connection of better-sqlite3`)
  }
}

/** Puts the flag `(?i)` before the pattern of each `x REGEXP pattern` and `regexp(pattern, x)`. */
function ignoringCase(sql: string): string {
  const tokens = [...tokenize(sql)].filter(({ kind }) => kind !== 'blank')
  let [result, from] = ['', 0]
  for (const [i, { kind, text }] of tokens.entries()) {
    if (kind !== 'word' || text.toLowerCase() !== 'regexp') continue
    const isList = tokens[i + 1]?.text === '(' && !/^select$/i.test(tokens[i + 2]?.text ?? '')
    const at = tokens[i + (isList ? 2 : 1)]?.start ?? from
    result += `${sql.slice(from, at)} '(?i)' || `
    from = at
  }
  return result + sql.slice(from)
}
