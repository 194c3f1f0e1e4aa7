// The sending side of the outbox: its tables, and the statement that adds a message.

import type { Database } from '@quorumlite/client'
import { checkOption, QuorumliteError, rule } from '@quorumlite/wire'

// Migrations record a checksum of this text, so it must never change. Neither table has an INTEGER
// PRIMARY KEY, whose `lastInsertRowid` would make concurrent transactions conflict.
/**
 * The SQL script that creates the tables `quorumlite_outbox` and `quorumlite_inbox`. Run it in each
 * database that sends or receives messages, directly or as a migration. Running it again changes
 * nothing.
 *
 * @example
 * await db.execute(OUTBOX_SCHEMA)
 */
export const OUTBOX_SCHEMA: string = `create table if not exists quorumlite_outbox (
  id text not null primary key default (lower(hex(randomblob(16)))),
  source text not null,
  kind text not null,
  payload text not null,
  error text
);
create table if not exists quorumlite_inbox (
  source text not null,
  id text not null,
  received_at integer not null default (unixepoch()),
  primary key (source, id)
);`

/** The most bytes that the JSON of a payload may have. */
export const PAYLOAD_BYTES_MAX: number = 1 << 20

const KIND_RULE = rule.required(
  rule.where(
    '1 to 64 letters, digits, ., - or _',
    (it) => typeof it === 'string' && /^[\w.-]{1,64}$/.test(it),
  ),
)

/**
 * Builds the statement that adds a message to the outbox of `source`. Execute it in that database,
 * in the batch or transaction whose effect the message announces. `deliverMessages` applies the
 * message after the commit. The payload is stored as JSON, of at most 1 MiB. The optional type
 * argument maps each kind to the type of its payload.
 *
 * @param source the database that executes the statement. The message has its name, so that a copy
 * of the database does not send the message again.
 * @throws QuorumliteError INVALID_ARGUMENT for an invalid kind, and for a payload that is too large
 * or cannot be written as JSON
 * @example
 * const email = 'ann@example.com'
 * await db.batch([sql`insert into member values (${email})`, message(db, 'memberAdded', { email })])
 */
export function message<Messages = Record<string, unknown>>(
  source: Pick<Database, 'name'>,
  ...[kind, payload]: {
    [Kind in keyof Messages]: [kind: Kind & string, payload: Messages[Kind]]
  }[keyof Messages]
): { readonly sql: string; readonly params: string[] } {
  checkOption('source.name', source?.name, rule.required(rule.text))
  checkOption('kind', kind, KIND_RULE)
  return {
    sql: 'insert into quorumlite_outbox (source, kind, payload) values (?, ?, ?)',
    params: [source.name, kind, toJson(payload)],
  }
}

function toJson(payload: unknown): string {
  let cause: unknown
  try {
    const json = JSON.stringify(payload) as string | undefined
    if (json !== undefined && Buffer.byteLength(json) <= PAYLOAD_BYTES_MAX) return json
  } catch (error) {
    cause = error
  }
  throw new QuorumliteError('INVALID_ARGUMENT', 'the payload is not JSON of at most 1 MiB', {
    cause,
    hint: 'Pass null for no payload, convert bigints to strings, and split a large message.',
  })
}
