// Runs the same queries of Kysely and Drizzle on an embedded node and on better-sqlite3.

import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { eq } from 'drizzle-orm'
import { BetterSQLiteSession } from 'drizzle-orm/better-sqlite3/session'
import {
  BaseSQLiteDatabase,
  integer,
  SQLiteSyncDialect,
  sqliteTable,
  text,
} from 'drizzle-orm/sqlite-core'
import { type Dialect, Kysely, type SqliteDatabase, SqliteDialect } from 'kysely'
import { open } from 'quorumlite'
import { serveFork } from '../../load/load.ts'
import { type NativeDatabase, openNative } from '../../peers/native-sqlite.ts'
import type { Result } from '../../suite.ts'
import type { EmbeddedSettings } from './embedded.ts'
import { compareProcessorTime } from './processor-time.ts'
import { rowOf } from './rounds.ts'

const USERS = 1_000
const SCHEMA = `
  CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE posts(id INTEGER PRIMARY KEY, author INTEGER, title TEXT);
  CREATE INDEX posts_author ON posts(author);
  INSERT INTO users WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM n WHERE i<${USERS - 1})
    SELECT i, 'user ' || i FROM n;
  INSERT INTO posts WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<${30 * USERS})
    SELECT i, i % ${USERS}, 'title ' || i FROM n`

const users = sqliteTable('users', { id: integer().primaryKey(), name: text() })
const posts = sqliteTable('posts', { id: integer().primaryKey(), author: integer(), title: text() })

/** The queries by the names of their measurements. */
type Queries = Record<string, (n: number) => PromiseLike<unknown[]>>

await serveFork<EmbeddedSettings>(async (settings) => {
  const { directory, names } = settings
  await using service = await open({ dataDir: join(directory, 'node'), bootstrap: true })
  const native = await openNative(() => undefined, join(directory, 'native.db'))
  await service.db.execute(SCHEMA)
  native.exec(`PRAGMA journal_mode = WAL; ${SCHEMA}`)
  const ours = {
    ...kyselyQueries(new QuorumliteDialect({ database: service.db })),
    ...drizzleQueries(drizzle(service.db)),
  }
  const theirs = {
    ...kyselyQueries(new SqliteDialect({ database: native as unknown as SqliteDatabase })),
    ...drizzleQueries(nativeDrizzle(native)),
  }
  const results: Result[] = []
  for (const name of names) {
    const sides = [ours[name]!, theirs[name]!] as const
    const [here, there] = [await sides[0](7), await sides[1](7)]
    if (here.length === 0 || !isDeepStrictEqual(here, there)) {
      throw new Error(`${name}: better-sqlite3 returns another result`)
    }
    const rounds = await compareProcessorTime(settings, 1, sides)
    const bar = { of: 'ratio', is: 'at most', value: 1.5 } as const
    results.push(rowOf(`${name} (CPU µs)`, rounds, 'better-sqlite3', bar))
  }
  return results
})

function kyselyQueries(dialect: Dialect): Queries {
  const db = new Kysely<{
    users: typeof users.$inferSelect
    posts: typeof posts.$inferSelect
  }>({ dialect })
  return {
    'orm: Kysely, point read': (n) =>
      db
        .selectFrom('users')
        .selectAll()
        .where('id', '=', n % USERS)
        .execute(),
    'orm: Kysely, join': (n) =>
      db
        .selectFrom('posts')
        .innerJoin('users', 'users.id', 'posts.author')
        .select(['posts.id', 'posts.title', 'users.name'])
        .where('posts.author', '=', n % USERS)
        .limit(20)
        .execute(),
  }
}

function drizzleQueries(db: BaseSQLiteDatabase<'sync' | 'async', unknown>): Queries {
  return {
    'orm: Drizzle, point read': (n) =>
      db
        .select()
        .from(users)
        .where(eq(users.id, n % USERS)),
    'orm: Drizzle, join': (n) =>
      db
        .select({ id: posts.id, title: posts.title, name: users.name })
        .from(posts)
        .innerJoin(users, eq(users.id, posts.author))
        .where(eq(posts.author, n % USERS))
        .limit(20),
  }
}

/** Does what Drizzle's own driver does. That one imports better-sqlite3, which is no dependency. */
function nativeDrizzle(native: NativeDatabase): BaseSQLiteDatabase<'sync', unknown> {
  const dialect = new SQLiteSyncDialect()
  const session = new BetterSQLiteSession<Record<string, never>, Record<string, never>>(
    native,
    dialect,
    undefined,
  )
  return new BaseSQLiteDatabase('sync', dialect, session, undefined)
}
