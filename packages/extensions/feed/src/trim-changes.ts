import type { Database, OperationOptions } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import { checkOptions, rule } from '@quorumlite/wire'
import type { Cursor } from './change-types.ts'
import { decodeCursor } from './reading/cursor-codec.ts'

export interface TrimChangesOptions extends OperationOptions {
  /**
   * Deletes only the changes up to and including this cursor. By default, all changes are deleted.
   */
  readonly through?: Cursor | undefined
}

const TRIM_RULE = rule.object<TrimChangesOptions>({
  through: rule.text,
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

const NEWEST = { history: 0, number: 0, tag: 0, offset: undefined }

/**
 * Deletes changes from the feed immediately, instead of waiting for `keepMs` to expire. This matters
 * for data erasure, because changes contain the values of deleted rows. See
 * docs/guides/erase-data.md.
 *
 * Consumers that have already read these changes are unaffected, and all others fail with
 * CURSOR_INVALID. The call has no effect if the feed is disabled. Requires the `admin` role.
 *
 * @throws QuorumliteError CURSOR_INVALID if `through` belongs to a different feed;
 * INVALID_ARGUMENT; any error that a write can throw
 * @example
 * for await (const batch of changes(db, { after: cursor, follow: false })) {
 *   await send(batch.changes)
 *   cursor = batch.cursor
 * }
 * await trimChanges(db, { through: cursor })
 */
export async function trimChanges(db: Database, options: TrimChangesOptions = {}): Promise<void> {
  checkOptions(options, TRIM_RULE)
  const { through, ...call } = options
  const { history, number, tag, offset } =
    through === undefined ? NEWEST : decodeCursor(through).feedPosition
  const value = { database: db.name, history, number, tag, keepsRow: offset !== undefined }
  await sendCaptureRequest(db, { kind: 'trimChanges', value }, call)
}
