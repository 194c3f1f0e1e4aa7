import { systemRandom } from '@quorumlite/runtime'
import type { Change, ChangeBatch, Cursor } from '../change-types.ts'
import { batchToJson, changeToJson } from '../changes-to-json.ts'
import type { ChangeReader } from '../reading/change-reader.ts'
import { decodeCursor, encodeFeedPosition } from '../reading/cursor-codec.ts'
import { BODY_BYTES_MAX } from './options.ts'

export interface WebhookMessage {
  readonly id: string
  readonly body: string
  /** The cursor of the message's last batch. */
  readonly cursor: Cursor
  /** Whether another process can rebuild the same message from the previous cursor and `id`. */
  readonly isRepeatable: boolean
}

export interface MessageOptions {
  readonly database: string
  readonly bodyBytesMax: number
  /** The cursor before the message, or `snapshot`. */
  readonly after: string
  /**
   * The id of a repeatable message that may have been sent already. If set, exactly that message is
   * built again.
   */
  readonly repeats: string | undefined
}

/** The bytes that are reserved for the fixed fields of the body, and of each batch. */
const BODY_BYTES = 256
const BATCH_BYTES = 128

/**
 * Builds a message from the batches that can be read without waiting. Resolves with undefined if
 * there are none.
 */
export async function nextMessage(
  reader: ChangeReader,
  { database, bodyBytesMax, after, repeats }: MessageOptions,
): Promise<WebhookMessage | undefined> {
  const until = repeats === undefined ? undefined : decodeCursor(repeats).feedPosition
  const batches: ChangeBatch[] = []
  // A repeated message ignores this process's size limit, because the process that first built it
  // may have had a higher one.
  let leftBytes = (until ? BODY_BYTES_MAX : bodyBytesMax) - BODY_BYTES - after.length
  let isEmpty = true
  const fits = (change: Change): boolean => {
    leftBytes -= Buffer.byteLength(changeToJson(change)) + 1
    if (leftBytes < 0 && !isEmpty) return false
    isEmpty = false
    return true
  }
  let [id, isRepeatable] = ['', true]
  do {
    leftBytes -= BATCH_BYTES + reader.cursor.length
    if (leftBytes < 0 && batches.length > 0) break
    const read = await reader.next({ fits, until, repeatableOnly: !!until || batches.length > 0 })
    if (!read) break
    const position = encodeFeedPosition(read.feedPosition)
    // A trimmed feed ends with a row without changes, which is no reason for a request.
    const isBlank = read.isRepeatable && read.batch.consistent && read.batch.changes.length === 0
    if (isBlank && batches.length === 0 && position !== repeats) continue
    batches.push(read.batch)
    id = position
    isRepeatable = read.isRepeatable
  } while (isRepeatable && id !== repeats)
  const last = batches.at(-1)
  if (!last) return undefined
  // A receiver drops a message whose id it knows, so other content needs another id.
  if (!isRepeatable) id += `_${Buffer.from(systemRandom.bytes(8)).toString('hex')}`
  const head = JSON.stringify({
    type: 'changes',
    timestamp: new Date(last.timeMs),
    data: { database, after },
  })
  const body = `${head.slice(0, -2)},"batches":[${batches.map(batchToJson).join()}]}}`
  return { id, body, cursor: last.cursor, isRepeatable }
}
