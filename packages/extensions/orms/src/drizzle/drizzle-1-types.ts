// The types that an application with Drizzle 1.0 sees. The compiler resolves them in its project.
// With 0.45, which this package is compiled with, they are `any`.
// The directives are doc comments, because only those reach the declaration file.
/* oxlint-disable typescript/no-redundant-type-constituents */

import type { Database } from '@quorumlite/client'
/** @ts-ignore 0.45 does not have these types. */
import type { AnyRelations, EmptyRelations } from 'drizzle-orm'
import type * as core from 'drizzle-orm/sqlite-core'
/** @ts-ignore 0.45 does not have these types. */
import type { DrizzleSQLiteConfig, SQLiteAsyncTransaction } from 'drizzle-orm/sqlite-core'
import type { SqliteRemoteDatabase } from 'drizzle-orm/sqlite-proxy'
import type { AdapterOptions } from '../shared/run-statement.ts'
import type { QuorumliteRunResult, QuorumliteTransactionConfig } from './session.ts'

export type { AnyRelations, EmptyRelations }

/** `T` with Drizzle 1.0, and `never` with 0.45. */
export type WithDrizzle1<T> = 'SQLiteAsyncDatabase' extends keyof typeof core ? T : never

export type Drizzle1Config<R extends AnyRelations> = DrizzleSQLiteConfig<R> & AdapterOptions

/** The database that `drizzle()` returns with Drizzle 1.0. */
export type QuorumliteRelationalDatabase<R extends AnyRelations = EmptyRelations> = {
  readonly $client: Database
  /**
   * Runs `work` in a transaction. `config` also takes the options of a quorumlite transaction.
   *
   * @example
   * await drizzle(node.db).transaction(async (tx) => tx.run('delete from session'), { timeoutMs: 5000 })
   */
  transaction<T>(
    work: (tx: SQLiteAsyncTransaction<'async', QuorumliteRunResult, R>) => Promise<T>,
    config?: QuorumliteTransactionConfig,
  ): Promise<T>
} & RemoteDatabase<R>

/** @ts-ignore In 0.45, this class has other parameters. */
type RemoteDatabase<R extends AnyRelations> = SqliteRemoteDatabase<QuorumliteRunResult, R>
