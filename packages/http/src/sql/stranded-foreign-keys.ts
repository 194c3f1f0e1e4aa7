// Refuses a DROP TABLE whose sender wrongly believes that foreign keys are off. A connection pool,
// such as that of Go, may send `PRAGMA foreign_keys = OFF` on one stream, and DROP TABLE on the
// next. With foreign keys still on, that would delete the rows of child tables.

import type { Client } from '@quorumlite/client'
import { type ParsedSql, parseScript, sharedClientOf } from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import { firstWords, QuorumliteError } from '@quorumlite/wire'

const WINDOW_MS = 60_000

/**
 * The last `PRAGMA foreign_keys = OFF` of each token's client. It is kept until a write has run
 * with that setting.
 */
const unused = new WeakMap<Client, { readonly database: string; readonly atMs: number }>()

export interface SessionState {
  readonly client: Client
  readonly database: string
  readonly hasForeignKeys: boolean
}

/**
 * Notes a `PRAGMA foreign_keys = OFF`, and refuses a DROP TABLE that follows it on another stream.
 * Called before each statement.
 *
 * @throws QuorumliteError STATEMENT_REFUSED
 */
export function checkStrandedSetting(
  parsed: ParsedSql,
  session: SessionState,
  isAutocommit: boolean,
): void {
  const { database } = session
  const client = sharedClientOf(session.client)
  const isSetting = parsed.kind === 'setting' && parsed.name === 'foreign_keys'
  if (isSetting && !parsed.on && isAutocommit)
    return void unused.set(client, { database, atMs: systemClock.nowMs() })
  const last = unused.get(client)
  if (last?.database !== database) return
  const isUsed = !session.hasForeignKeys && parsed.kind !== 'read' && parsed.kind !== 'setting'
  if (isSetting || isUsed || systemClock.nowMs() > last.atMs + WINDOW_MS) unused.delete(client)
  else if (parsed.verb === 'drop' && firstWords(parsed.sql, 2) === 'drop table') throw stranded()
  else if (parsed.kind === 'script')
    for (const each of parseScript(parsed.sql))
      if (each.kind !== 'script') checkStrandedSetting(each, session, false)
}

function stranded(): QuorumliteError {
  const message =
    'DROP TABLE would run with foreign keys on: this token has turned them off on another stream'
  const hint =
    'Send the pragma and its statements on one connection, in Go through db.Conn(). To drop the table with foreign keys on, send PRAGMA foreign_keys = ON first.'
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}
