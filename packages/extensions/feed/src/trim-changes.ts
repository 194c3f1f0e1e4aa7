import type { Database, OperationOptions } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import { checkOptions, rule } from '@quorumlite/wire'
import type { Cursor } from './change-types.ts'
import { decodeCursor } from './reading/cursor-codec.ts'

export interface TrimChangesOptions extends OperationOptions {
  /**
   * The changes up to this cursor are deleted, and later ones stay. Default: all changes are
   * deleted.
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
 * Deletes changes from the feed now, instead of after `keep`: they have the values of deleted rows.
 * Consumers that have read them continue; the others fail with CURSOR_INVALID. It does nothing if
 * the feed is off. It needs the role `admin`. See docs/guides/erase-data.md.
 *
 * @throws QuorumliteError CURSOR_INVALID if `through` is of another feed; INVALID_ARGUMENT;
 * the errors of a write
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
