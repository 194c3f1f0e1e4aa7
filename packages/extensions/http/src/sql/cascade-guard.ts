// Refuses a statement that would change child rows while its sender believes that foreign keys are
// off. Many clients send `PRAGMA foreign_keys = OFF` on one stream, and their statements on others,
// where foreign keys are on. DROP TABLE needs no check, because it never changes child rows here.

import type { Client, Transaction } from '@quorumlite/client'
import {
  type ParsedSql,
  parseScript,
  type SessionStatement,
  sharedClientOf,
} from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

const WINDOW_MS = 60_000
/** An INSERT can delete rows, through a conflict clause of its table or a trigger. */
const MAY_CASCADE = /\b(delete|update|replace|insert)\b/i
/** Other names may be spelled differently in a statement, where their quotes are doubled. */
const PLAIN_NAME = /^\w+$/
const USES_ROWID = /last_insert_rowid/i
/** Lists the foreign keys with actions, and says whether a trigger mentions their parent table. */
const ACTIONS = `select t.name as child, k."from" as "column", lower(k."table") as parent,
    exists (select 1 from sqlite_schema where type = 'trigger' and instr(lower(sql), lower(k."table"))) as inTrigger
  from sqlite_schema t, pragma_foreign_key_list(t.name) k
  where t.type = 'table' and (k.on_delete not in ('NO ACTION', 'RESTRICT') or k.on_update not in ('NO ACTION', 'RESTRICT'))`

interface Action {
  readonly child: string
  readonly column: string
  readonly parent: string
  readonly inTrigger: number | bigint
}

/**
 * When each token's client last sent `PRAGMA foreign_keys = OFF` to each database. An entry is kept
 * until a write has run with that setting, or the token turns foreign keys on.
 */
const unused = new WeakMap<Client, Map<string, number>>()

export interface SessionState {
  readonly client: Client
  readonly database: string
  readonly hasForeignKeys: boolean
}

/**
 * Notes a `PRAGMA foreign_keys`. Returns true if the statement needs `refuseCascade`. Called before
 * each statement.
 */
export function followsUnusedOff(
  parsed: ParsedSql,
  { client, database, hasForeignKeys }: SessionState,
  isAutocommit: boolean,
): boolean {
  if (parsed.kind === 'script' && /foreign_keys/i.test(parsed.sql)) {
    const state = { client, database, hasForeignKeys }
    let follows = false
    for (const each of parseScript(parsed.sql)) {
      if (each.kind === 'setting' && each.name === 'foreign_keys') state.hasForeignKeys = each.on
      if (each.kind !== 'script' && followsUnusedOff(each, state, isAutocommit)) follows = true
    }
    return follows
  }
  const shared = sharedClientOf(client)
  const times = unused.get(shared)
  if (parsed.kind === 'setting' && parsed.name === 'foreign_keys') {
    if (parsed.on) times?.delete(database)
    else if (isAutocommit) unused.set(shared, withEntry(database, times))
    return false
  }
  const atMs = times?.get(database)
  if (atMs === undefined || (parsed.kind !== 'write' && parsed.kind !== 'script')) return false
  const isOver = !hasForeignKeys || systemClock.nowMs() > atMs + WINDOW_MS
  if (isOver) times!.delete(database)
  return !isOver && MAY_CASCADE.test(parsed.sql)
}

/** Also removes the entries that have expired, because the pragma can name any database. */
function withEntry(database: string, times = new Map<string, number>()): Map<string, number> {
  const nowMs = systemClock.nowMs()
  times.delete(database)
  for (const [name, atMs] of times) {
    if (nowMs <= atMs + WINDOW_MS) break
    times.delete(name)
  }
  return times.set(database, nowMs)
}

/**
 * Whether a trial within the session's transaction would change the statement's effect. A rollback
 * does not restore last_insert_rowid(), so the real run would get the rowid of the trial.
 */
export function isChangedByTrial({ sql }: ParsedSql): boolean {
  return USES_ROWID.test(sql) && /\b(insert|replace)\b/i.test(sql)
}

/**
 * Runs the statements with and without foreign keys, and undoes both runs. Foreign keys have to be
 * on in `tx`, and are on afterwards.
 *
 * @throws QuorumliteError STATEMENT_REFUSED if the two runs leave different child rows
 */
export async function refuseCascade(
  tx: Transaction,
  statements: readonly SessionStatement[],
): Promise<void> {
  const texts = statements.map(({ parsed }) => parsed.sql.toLowerCase())
  const actions = (await tx.query<Action>(ACTIONS)).filter(
    ({ parent, inTrigger }) =>
      inTrigger || !PLAIN_NAME.test(parent) || texts.some((text) => text.includes(parent)),
  )
  if (actions.length === 0) return
  const tryWith = (foreignKeys: 'ON' | 'OFF'): Promise<string[]> =>
    tx.transaction(async (trial) => {
      await trial.execute(`PRAGMA foreign_keys = ${foreignKeys}`)
      // The real run reports the errors.
      for (const { parsed, params } of statements)
        if (!(await trial.execute(parsed.sql, params).catch(() => undefined))) break
      const summaries: string[] = []
      for (const action of actions) summaries.push(await summarize(trial, action))
      await trial.rollback()
      return summaries
    })
  const [off, on] = [await tryWith('OFF'), await tryWith('ON')]
  const changed = actions.find((_, i) => off[i] !== on[i])
  if (changed) throw cascadeError(changed.child)
}

/** Counts the rows, references and violations of a child table, and adds up the references. */
async function summarize(tx: Transaction, { child, column }: Action): Promise<string> {
  const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`
  const key = quote(column)
  const sql = `select count(*), count(${key}), count(distinct ${key}), total(${key}), (select count(*) from pragma_foreign_key_check(?)) from ${quote(child)}`
  return tx.query(sql, [child], { values: true }).then(
    (rows) => rows.join(),
    (error: Error) => error.message,
  )
}

function cascadeError(child: string): QuorumliteError {
  const message = `the statement would modify rows in table ${child} through a foreign key action: this token disabled foreign keys, but only on another stream`
  const hint =
    'Send the pragma and the statements that depend on it on the same connection or in the same request, for example with client.migrate(), or db.Conn() in Go. To run the statement with foreign keys enabled, send PRAGMA foreign_keys = ON first.'
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}
