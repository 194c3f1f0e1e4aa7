// Delivers one message. Any number of processes may do so at once, and may stop at any point: the
// target records the message in its inbox in the same commit as the effect, and refuses a second
// record. A message leaves the outbox only after that, and so before the next one is read.
//
// A tenant may have written anything into its outbox, so nothing in a row is trusted.

import type { Database, StatementInput } from '@quorumlite/client'
import { mayBeCommitted } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { mayPass } from '../reading/retrying-source.ts'
import { PAYLOAD_BYTES_MAX } from './message.ts'

/** What a message does: statements that run as one transaction in one database. */
export interface MessageEffect {
  readonly database: string
  readonly statements: readonly StatementInput[]
}

/**
 * For each kind of message, a function that computes its effect. `from` is the name of the database
 * that has sent it. A handler may be called several times for one message, in several processes,
 * and has to name the same database each time. If it throws, the message is parked.
 */
export type MessageHandlers<Messages = Record<string, unknown>> = {
  readonly [Kind in keyof Messages]: (payload: Messages[Kind], from: string) => MessageEffect
}

export interface DeliveryParts {
  readonly database: (name: string) => Database
  readonly handlers: MessageHandlers
  /** How long an inbox keeps the record of a message. */
  readonly keepMs: number
  readonly onParked: (error: QuorumliteError) => void
}

/** `won` if this process has deleted or parked the message, `lost` if another one was faster. */
export type DeliveryOutcome = 'empty' | 'won' | 'lost'

type OutboxRow = Record<'id' | 'source' | 'kind' | 'payload', string>

const READ_OLDEST = `select id, source, kind, payload from quorumlite_outbox
  where error is null order by rowid limit 1`
/** Each delivery deletes up to eight expired records, so an inbox shrinks without a timer. */
const EXPIRE = `delete from quorumlite_inbox where received_at < unixepoch() - ? / 1000.0
  and rowid in (select rowid from quorumlite_inbox order by rowid limit 8)`
const ID_LENGTH_MAX = 64

/** Delivers or parks the oldest message of a database. If it throws, a later call may succeed. */
export async function deliverOldest(from: string, parts: DeliveryParts): Promise<DeliveryOutcome> {
  const source = parts.database(from)
  const row = await readOldest(source)
  if (!row) return 'empty'
  const subject = `message ${quote(row.id)} of kind ${quote(row.kind)}`
  // During a rollout, a process of the next release may have the handler.
  if (!Object.hasOwn(parts.handlers, row.kind)) throw new Error(`${subject} has no handler`)
  try {
    await apply(row, from, parts)
  } catch (cause) {
    if (isTemporary(cause)) throw cause
    // Only the code is stored, because the sender must not learn about the target from the text.
    const code = cause instanceof QuorumliteError ? cause.code : 'HANDLER_FAILED'
    const park = 'update quorumlite_outbox set error = ? where id is ? and error is null'
    if ((await source.execute(park, [code, row.id])).changes === 0) return 'lost'
    const text = `${subject} in database '${from}' is parked: ${String(cause)}`
    parts.onParked(new QuorumliteError('MESSAGE_PARKED', text, { cause }))
    return 'won'
  }
  const { changes } = await source.execute('delete from quorumlite_outbox where id is ?', [row.id])
  return changes === 0 ? 'lost' : 'won'
}

async function readOldest(source: Database): Promise<OutboxRow | undefined> {
  try {
    const options = { rowsBytesMax: PAYLOAD_BYTES_MAX + 1024 }
    return (await source.query<OutboxRow>(READ_OLDEST, [], options))[0]
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
    if (error.code === 'DATABASE_NOT_FOUND') return undefined
    if (error.message.includes('no such table: quorumlite_outbox')) return undefined
    throw error
  }
}

/** Resolves when the message has taken effect, by this call or by an earlier one. */
async function apply(row: OutboxRow, from: string, parts: DeliveryParts): Promise<void> {
  const { id, source, kind, payload } = row
  if (source !== from) {
    const text = `it was sent by the database ${quote(source)}, of which this may be a copy`
    throw new QuorumliteError('INVALID_NAME', text)
  }
  if (typeof id !== 'string' || id.length > ID_LENGTH_MAX)
    throw new QuorumliteError('MALFORMED', `its id is no text of up to ${ID_LENGTH_MAX} characters`)
  const effect = parts.handlers[kind]!(JSON.parse(payload), from)
  if (typeof effect?.database !== 'string' || !Array.isArray(effect.statements)) {
    // The rejection of an async handler must not end the process.
    Promise.resolve(effect).catch(() => undefined)
    throw new TypeError('a handler has to return { database, statements }, and cannot be async')
  }
  try {
    await parts.database(effect.database).batch([
      // The key includes the source, so that no tenant can suppress a message of another one.
      { sql: 'insert into quorumlite_inbox (source, id) values (?, ?)', params: [from, id] },
      { sql: EXPIRE, params: [parts.keepMs] },
      ...effect.statements,
    ])
  } catch (error) {
    const isDuplicate =
      error instanceof QuorumliteError &&
      error.code === 'CONSTRAINT_PRIMARYKEY' &&
      error.details.statementIndex === 0
    if (!isDuplicate) throw error
  }
}

/** Whether the error concerns the cluster or the client, and not this message or its target. */
function isTemporary(error: unknown): boolean {
  if (!(error instanceof QuorumliteError)) return false
  const { code } = error
  // A tenant could keep its database full, and so hold up a source's messages to all others.
  if (code === 'DATABASE_FULL') return false
  const isOfClient = code === 'CLOSED' || code === 'AUTHENTICATION_FAILED'
  return isOfClient || mayBeCommitted(error) || mayPass(error)
}

function quote(value: unknown): string {
  return JSON.stringify(String(value).slice(0, ID_LENGTH_MAX))
}
