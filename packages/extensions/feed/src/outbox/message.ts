// The sending side of the outbox: its tables, and the statement that adds a message.

import type { Database } from '@quorumlite/client'
import { checkOption, QuorumliteError, rule } from '@quorumlite/wire'

// Migrations record a checksum of this text, so it must never change. Neither table has an INTEGER
// PRIMARY KEY, because only hidden rowids are assigned in commit order.
/**
 * An idempotent SQL script that creates the `quorumlite_outbox` and `quorumlite_inbox` tables. Run
 * it, directly or as a migration, in every database that sends or receives messages.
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

/** The maximum size of a JSON-encoded payload, in bytes. */
export const PAYLOAD_BYTES_MAX: number = 1 << 20

/** Built-in objects whose content is not in their properties. */
const OPAQUE_TYPES = new Set(['ArrayBuffer', 'Blob', 'File', 'Map', 'Promise', 'RegExp', 'Set'])

const KIND_RULE = rule.required(
  rule.where(
    '1 to 64 letters, digits, dots, dashes or underscores',
    (it) => typeof it === 'string' && /^[\w.-]{1,64}$/.test(it),
  ),
)

/**
 * Builds a statement that adds a message to the outbox in `source`. Execute it on that database, in
 * the same batch or transaction as the write that the message describes. `deliverMessages` applies
 * the message after the commit. The payload is stored as JSON, and is limited to 1 MiB. The
 * optional type argument maps each message kind to its payload type.
 *
 * @param source the database that will execute the statement. Its name is stored in the message, so
 * that a copy of the database does not resend it.
 * @throws QuorumliteError INVALID_ARGUMENT if the kind is invalid, or the payload is too large or
 * has a value that JSON cannot hold, such as a bigint, NaN, a Map or a Uint8Array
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
    const json = JSON.stringify(payload, refuseLoss) as string | undefined
    if (json !== undefined && Buffer.byteLength(json) <= PAYLOAD_BYTES_MAX) return json
  } catch (error) {
    cause = error
  }
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    'invalid message payload: expected a JSON-serializable value of at most 1 MiB',
    {
      cause,
      hint: 'Pass null if there is no payload, convert bigints, NaN, Infinity, binary data, maps and sets to strings or arrays, and split large payloads across several messages.',
    },
  )
}

/** A replacer that throws for the values which JSON would turn into null or an unrelated object. */
function refuseLoss(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const type = typeof value === 'object' && Object.prototype.toString.call(value).slice(8, -1)
  const isLost =
    (typeof value === 'number' && !Number.isFinite(value)) ||
    (value === null && this[key] instanceof Date) ||
    (type && OPAQUE_TYPES.has(type)) ||
    ArrayBuffer.isView(value)
  if (isLost) throw new TypeError(`JSON cannot hold the value of ${JSON.stringify(key)}`)
  return value
}
