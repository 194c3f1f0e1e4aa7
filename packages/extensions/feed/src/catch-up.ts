import type { Database, OperationOptions } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { captureAllTables, refuseAutomaticFeed } from './capture/automatic-feed.ts'
import { changes } from './change-stream.ts'
import type { ChangeBatch, Cursor } from './change-types.ts'

export interface CatchUpOptions extends OperationOptions {
  /** The cursor that was stored with the copy's rows, or undefined for a new copy. */
  readonly after: Cursor | undefined
  /** Whether to enable the feed for all tables, unless the application has configured it. */
  readonly enable?: boolean | undefined
  /** Called before a snapshot replaces an invalid cursor. It may throw to prevent that. */
  readonly onLost: (error: QuorumliteError) => void
}

/**
 * Yields the lossless batches that bring a copy of a database up to date with all commits made
 * before the call. If the cursor has expired or diverged, it continues with a snapshot.
 *
 * @throws QuorumliteError the same errors as `changes`
 */
export async function* catchUp(
  db: Database,
  { after = 'snapshot', enable, onLost, ...call }: CatchUpOptions,
): AsyncGenerator<ChangeBatch, undefined> {
  const background = originOf(db).background.database(db.name)
  for (;;) {
    try {
      // A feed never becomes automatic without a new history, so a valid cursor needs no check.
      if (after === 'snapshot') await refuseAutomaticFeed(background, call)
      return yield* changes(db, {
        after,
        follow: false,
        exactlyOnce: true,
        lossless: true,
        ...call,
      })
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      if (error.code === 'CHANGES_NOT_ENABLED' && enable) {
        enable = false
        await captureAllTables(db, call)
      } else if (error.code === 'CURSOR_INVALID' && after !== 'snapshot') {
        onLost(error)
        after = 'snapshot'
      } else throw error
    }
  }
}
