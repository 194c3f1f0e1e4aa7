// Tells the leader when a token turns foreign keys off without using the setting on that stream, and
// when that ends. The leader protects child rows meanwhile: see server/cascade-guard.ts in the
// package `node`.

import type { Client } from '@quorumlite/client'
import {
  type ParsedSql,
  parseScript,
  reportForeignKeys,
  sharedClientOf,
} from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import { type QuorumliteError, UNUSED_PRAGMA_MS } from '@quorumlite/wire'

/** Clients turn foreign keys on when they connect, which must also work without a leader. */
const ON_TIMEOUT_MS = 500

/**
 * When each token's client last sent `PRAGMA foreign_keys = OFF` to each database through this
 * gateway. An entry is kept until a write has run with that setting, or the token turns it on.
 */
const unused = new WeakMap<Client, Map<string, number>>()

interface SessionState {
  readonly client: Client
  readonly database: string
  readonly hasForeignKeys: boolean
}

/** `still off` repeats an earlier report before a write, because a new leader does not have it. */
type Report = 'on' | 'off' | 'still off'

/**
 * Called before statements run. Returns undefined if they need no report, as almost all do.
 *
 * @param isAutocommit false if a `PRAGMA foreign_keys = OFF` among them is ignored
 */
export function reportPragmas(
  statements: readonly ParsedSql[],
  session: SessionState,
  isAutocommit: boolean,
  signal: AbortSignal | undefined,
): Promise<void> | undefined {
  const report = findReport(statements, session, isAutocommit)
  if (!report) return undefined
  const { client, database } = session
  const isOff = report !== 'on'
  const options = { ...(signal && { signal }), ...(!isOff && { timeoutMs: ON_TIMEOUT_MS }) }
  const request = { isOff, isRepeated: report === 'still off' }
  return reportForeignKeys(client.database(database), request, options).catch(
    (error: QuorumliteError) => {
      // A lost ON only prolongs the protection. The pragma may name a database that it cannot write.
      if (isOff && !HARMLESS_ERRORS.has(error.code)) throw error
    },
  )
}

const HARMLESS_ERRORS: ReadonlySet<string> = new Set([
  'PERMISSION_DENIED',
  'DATABASE_NOT_FOUND',
  'UPGRADE_REQUIRED',
])

/** Also updates `unused`. */
function findReport(
  statements: readonly ParsedSql[],
  { client, database, hasForeignKeys }: SessionState,
  isAutocommit: boolean,
): Report | undefined {
  const shared = sharedClientOf(client)
  const mayBePragma = ({ kind }: ParsedSql): boolean => kind === 'setting' || kind === 'script'
  if (!unused.get(shared)?.has(database) && !statements.some(mayBePragma)) return undefined
  let report: Report | undefined
  for (const parsed of statements.flatMap(splitAtPragmas)) {
    const times = unused.get(shared)
    if (parsed.kind === 'setting' && parsed.name === 'foreign_keys') {
      if (!parsed.on && !isAutocommit) continue
      hasForeignKeys = parsed.on
      report = parsed.on ? 'on' : 'off'
      if (parsed.on) times?.delete(database)
      else unused.set(shared, withEntry(database, times))
      continue
    }
    const atMs = times?.get(database)
    if (atMs === undefined || (parsed.kind !== 'write' && parsed.kind !== 'script')) continue
    const hasExpired = systemClock.nowMs() > atMs + UNUSED_PRAGMA_MS
    if (hasExpired || !hasForeignKeys) times!.delete(database)
    if (!hasExpired) report = hasForeignKeys ? (report ?? 'still off') : 'on'
  }
  return report
}

function splitAtPragmas(parsed: ParsedSql): readonly ParsedSql[] {
  const hasPragma = parsed.kind === 'script' && /foreign_keys/i.test(parsed.sql)
  return hasPragma ? parseScript(parsed.sql) : [parsed]
}

/** Also removes the entries that have expired, because the pragma can name any database. */
function withEntry(database: string, times = new Map<string, number>()): Map<string, number> {
  const nowMs = systemClock.nowMs()
  times.delete(database)
  for (const [name, atMs] of times) {
    if (nowMs <= atMs + UNUSED_PRAGMA_MS) break
    times.delete(name)
  }
  return times.set(database, nowMs)
}
