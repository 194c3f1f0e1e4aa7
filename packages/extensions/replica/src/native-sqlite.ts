// The file is written with a native SQLite, because its readers rely on the system's file locks.

import { createRequire } from 'node:module'
import { ChangesetApplier, type ChangesetTarget } from '@quorumlite/feed'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'

type Parameter = string | number | null

/** The part of `DatabaseSync` from `node:sqlite` that the replica uses. */
export interface NativeConnection extends Pick<ChangesetTarget, 'exec' | 'applyChangeset'> {
  prepare(sql: string): { all(...params: Parameter[]): unknown[] }
  close(): void
}

export type OpenNative = (path: string, options?: { readOnly: true }) => NativeConnection

interface NodeSqlite {
  readonly DatabaseSync: (new (path: string, options: object) => NativeConnection) & {
    readonly prototype: Partial<NativeConnection>
  }
}

type BetterSqlite3 = new (
  path: string,
  options: { readonly: boolean },
) => {
  exec(sql: string): unknown
  prepare(sql: string): {
    readonly reader: boolean
    run(values: readonly SqlValue[]): { changes: number }
    all(values: readonly SqlValue[]): unknown[]
  }
  close(): void
}

/** The result codes that say nothing about the statement: https://sqlite.org/rescode.html */
const FILE_ERRORS = {
  PERM: 3,
  BUSY: 5,
  NOMEM: 7,
  READONLY: 8,
  IOERR: 10,
  CORRUPT: 11,
  FULL: 13,
  CANTOPEN: 14,
  PROTOCOL: 15,
  NOTADB: 26,
} as const

/**
 * Loads `node:sqlite` if it has changesets, and otherwise better-sqlite3.
 *
 * @throws QuorumliteError REPLICA_FAILED
 */
export function loadNativeSqlite(betterSqlite3?: string): OpenNative {
  const builtIn = betterSqlite3 ? undefined : process.getBuiltinModule('node:sqlite')
  const { DatabaseSync } = (builtIn ?? {}) as Partial<NodeSqlite>
  if (DatabaseSync?.prototype.applyChangeset)
    return (path, options) => new DatabaseSync(path, { ...options })
  try {
    const Database = createRequire(import.meta.url)(
      betterSqlite3 ?? 'better-sqlite3',
    ) as BetterSqlite3
    // The addon is loaded by the first connection.
    new Database(':memory:', { readonly: false }).close()
    return (path, options) => adapt(new Database(path, { readonly: !!options?.readOnly }))
  } catch (cause) {
    const message = `Node.js ${process.versions.node} has no node:sqlite, and better-sqlite3 could not be loaded: ${String(cause).split('\n', 1)[0]}`
    throw new QuorumliteError('REPLICA_FAILED', message, {
      cause,
      hint: 'Use Node.js 22.13 or later, or run `npm install better-sqlite3` where quorumlite is installed.',
    })
  }
}

/** Returns the name of SQLite's result code, if the error is about the file or its disk. */
export function fileErrorOf(error: unknown): keyof typeof FILE_ERRORS | undefined {
  const { code, errcode } = Object(error) as { code?: unknown; errcode?: number }
  const names = Object.keys(FILE_ERRORS) as (keyof typeof FILE_ERRORS)[]
  return names.find((name) =>
    errcode ? (errcode & 0xff) === FILE_ERRORS[name] : String(code).startsWith(`SQLITE_${name}`),
  )
}

/** Returns the first column of the first row. */
export function selectValue(connection: NativeConnection, sql: string): unknown {
  return Object.values(connection.prepare(sql).all()[0] ?? {})[0]
}

function adapt(database: InstanceType<BetterSqlite3>): NativeConnection {
  return {
    exec: (sql) => database.exec(sql),
    prepare(sql) {
      const statement = database.prepare(sql)
      return {
        all(...params) {
          if (statement.reader) return statement.all(params)
          statement.run(params)
          return []
        },
      }
    },
    applyChangeset: (changeset) => new ChangesetApplier(database, changeset).apply(),
    close: () => database.close(),
  }
}
