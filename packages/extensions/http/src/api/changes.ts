import { batchToJsonPieces, type ChangeBatch, type ChangeStream, changes } from '@quorumlite/feed'
import * as v from 'valibot'
import { lengthOf } from '../json/encode-rows.ts'
import { Count, described, endpoint } from './define-endpoint.ts'
import type { ServerEvent } from './server-sent-events.ts'

const Flag = v.optional(v.picklist(['true', 'false']))

const Batch = v.object({
  cursor: described(v.string(), 'Also the id of the event.'),
  timeMs: Count,
  last: described(v.boolean(), 'False if the next batch has more of the same commit.'),
  consistent: described(v.boolean(), 'Whether a copy now equals a state that the database had.'),
  changes: v.array(
    described(
      v.looseObject({
        op: v.picklist(['insert', 'update', 'delete', 'schema', 'reload', 'reset']),
      }),
      'docs/guides/changes.md has the fields of each kind.',
    ),
  ),
})

export const CHANGES_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/databases/:database/changes',
      operationId: 'followChanges',
      summary:
        'The change feed as server-sent events, one for each batch. An event `error` ends it',
      needs: '`read` for the database',
      isForReaders: true,
      query: v.object({
        after: described(
          v.optional(v.string()),
          'A cursor, `now` (default) or `snapshot`. The header Last-Event-ID replaces it.',
        ),
        follow: described(Flag, 'With false, an event `end` closes the stream at the present.'),
        reloadRows: described(Flag, 'With false, a `reload` is not followed by its rows.'),
      }),
      result: { events: Batch },
    },
    ({ client, param, header, query, respondEvents }) =>
      respondEvents(async (signal) => {
        const lastEventId = header('last-event-id')
        const stream = changes(client.database(param('database')), {
          after: lastEventId || query.after,
          // Last-Event-ID names the last event that the client has received.
          exactlyOnce: !!lastEventId,
          follow: query.follow !== 'false',
          reloadRows: query.reloadRows !== 'false',
          integers: 'bigint',
          signal,
        })
        await stream.ready()
        return toEvents(stream)
      }),
  ),
]

/** The stream keeps the values of a batch, and the rows of the feed that they were decoded from. */
const VALUE_COPIES = 2
const VALUE_BYTES = 32
/** In JSON, a character can take six, such as `\u0001`. */
const ESCAPED_CHARS_MAX = 6

async function* toEvents(stream: ChangeStream): AsyncGenerator<ServerEvent> {
  for await (const batch of stream)
    yield { id: batch.cursor, data: batchToJsonPieces(batch), heldBytes: memoryOf(batch) }
  yield { event: 'end', data: '{}' }
}

/** Estimates the memory of a batch, and of the JSON of its largest change. */
function memoryOf({ changes }: ChangeBatch): number {
  let [batchBytes, changeBytesMax] = [0, 0]
  for (const change of changes) {
    let [valueBytes, nameChars] = [change.op === 'schema' ? change.sql.length : 0, 0]
    for (const row of 'key' in change ? [change.key, change.before, change.after] : []) {
      for (const [name, value] of Object.entries(row ?? {})) {
        nameChars += name.length
        valueBytes += VALUE_BYTES + lengthOf(value)
      }
    }
    batchBytes += VALUE_COPIES * valueBytes
    changeBytesMax = Math.max(changeBytesMax, 2 * valueBytes + ESCAPED_CHARS_MAX * nameChars)
  }
  return batchBytes + changeBytesMax
}
