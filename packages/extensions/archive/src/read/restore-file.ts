import { randomUUID } from 'node:crypto'
import type { Stats } from 'node:fs'
import { rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { syncDirectory, type Clock } from '@quorumlite/runtime'
import { checkDatabaseName, isServing, QuorumliteError, toFileError } from '@quorumlite/wire'
import { ArchiveError } from '../api/archive-error.ts'
import type { RestoreFileOptions } from '../api/options.ts'
import { describeMoment } from '../api/parse-time.ts'
import type { ArchivedDatabase, RestorableRange, RestoredDatabase } from '../api/results.ts'
import { isTenant } from '../objects/lifetimes.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import { PageFile } from './page-file.ts'
import type { PastState, Target } from './past-state.ts'
import { Restorer, withNearest, type Selection } from './restorer.ts'
import { runPlan } from './apply-restore-plan.ts'
import type { TimelineReader } from './timeline-reader.ts'
import { locate, describeTimeline } from './select-timeline.ts'

/** Like an export, the file has no remains of deleted rows, unless `keepsPages` is set. */
export async function restoreFile(
  store: ObjectStore,
  name: string,
  path: string,
  options: RestoreFileOptions & { readonly clock: Clock; readonly keepsPages?: boolean },
): Promise<RestoredDatabase> {
  checkDatabaseName(name)
  const partial = join(dirname(path), `.${basename(path)}.partial-${randomUUID().slice(0, 8)}`)
  try {
    await checkFree(path, options)
    const { reader, target } = await locate(store, options, options.clock.wallMs())
    let restored: RestoredDatabase
    {
      using file = new PageFile(partial)
      restored = await restoreByName(reader, target, name, file, options)
      if (!options.keepsPages) await file.scrub(options.signal)
      await file.finish()
    }
    await checkFree(path, options)
    await rename(partial, path)
    await syncDirectory(dirname(path))
    return restored
  } catch (cause) {
    await rm(partial, { force: true }).catch(() => undefined)
    throw toFileError(path, cause)
  }
}

async function restoreByName(
  reader: TimelineReader,
  target: Target,
  name: string,
  file: PageFile,
  options: RestoreFileOptions & { readonly clock: Clock },
): Promise<RestoredDatabase> {
  const isWanted = (it: { id: number; name: string }): boolean =>
    it.name === name && it.id === (options.databaseId ?? it.id)
  const select: Selection = async (state) => {
    const found = [...state.databases.values()].find((it) => isWanted(it) && isServing(it))
    const isVisible = found && !(found.provisional && (await state.describe(found.id)).provisional)
    return isVisible ? [found.id] : undefined
  }
  const existence = async (): Promise<RestorableRange[]> =>
    (await describeTimeline(reader)).databases.filter(isWanted).flatMap(({ ranges }) => ranges)
  const restore = (at: Target): Promise<RestoredDatabase | PastState> => {
    const restorer = new Restorer(reader, at, existence)
    return restorer.run(select, async (state) => {
      const [id] = (await select(state)) ?? []
      if (id === undefined) return state
      const plan = await state.plan(id)
      await runPlan(reader, plan, file, options)
      const { sequence, pageCount, checksum, pagesMax } = plan.database
      const facts = { id, name, sequence, pageCount, checksum, pagesMax }
      return {
        ...reader.layout.stateAt(state.moment),
        ...facts,
        damaged: [...reader.damage.keys()],
      }
    })
  }
  const result = await restore(target)
  if ('name' in result) return result
  const sameNamed = (await describeTimeline(reader)).databases.filter(isWanted)
  const isLatest = target.index === undefined && target.timeMs === undefined
  const last = sameNamed.at(-1)?.ranges.at(-1)!.to
  const { state, peer } = sameNamed.at(-1)?.placement ?? {}
  // The last state in this cluster is not the latest one if the database has lived on elsewhere.
  if (isLatest && state === 'released' && peer && options.databaseId === undefined) {
    const message = `database '${name}' was moved to cluster ${peer}, but was not found in that cluster's archive`
    const hint = `Specify the archive URL for the whole fleet, and check that the archive option is set on ${peer}. To restore an earlier state, specify a time before the move.`
    throw withNearest(new ArchiveError('ARCHIVE_INCOMPLETE', message, { hint }), { before: last })
  }
  const dropped = isLatest && last && (await restore({ index: last.index }))
  if (dropped && 'name' in dropped) return dropped
  throw notFound(name, options.databaseId, result, sameNamed)
}

function notFound(
  name: string,
  id: number | undefined,
  { moment, databases }: PastState,
  sameNamed: readonly ArchivedDatabase[],
): ArchiveError {
  const names = [...databases.values()].filter(isTenant).map((it) => it.name)
  const others = names.slice(0, 10).join(', ') + (names.length > 10 ? ', ...' : '')
  const withId = id === undefined ? '' : ` with ID ${id}`
  const message = `database '${name}'${withId} did not exist at ${describeMoment(moment)}`
  const hint = `Databases at that time: ${others || 'none'}. Run 'quorumlite archive list' to see all databases, including dropped ones.`
  const error = new ArchiveError('DATABASE_NOT_FOUND', message, { hint })
  const ranges = sameNamed.flatMap((database) => database.ranges)
  const before = ranges.findLast(({ to }) => to.index < moment.index)?.to
  const after = ranges.find(({ from }) => from.index > moment.index)?.from
  return before || after ? withNearest(error, { before, after }) : error
}

/**
 * Checks that the restored file may be put at `path`. No WAL or journal may be there either,
 * because SQLite would apply it to the restored file.
 */
async function checkFree(path: string, { replace }: RestoreFileOptions): Promise<void> {
  const statOf = (file: string): Promise<Stats | undefined> => stat(file).catch(() => undefined)
  const existing = await statOf(path)
  // The rename would put a file in the place of a device such as /dev/null.
  if (existing && !existing.isFile()) {
    const hint = 'Specify a file path. A restore cannot write to a pipe or a device.'
    throw new QuorumliteError('INVALID_ARGUMENT', `${path} is not a regular file`, { hint })
  }
  if (existing && !replace) {
    const hint =
      "Specify a new file, or use the 'replace' option (--replace) to overwrite this one."
    throw new QuorumliteError('INVALID_ARGUMENT', `${path} already exists`, { hint })
  }
  for (const journal of [`${path}-wal`, `${path}-journal`]) {
    if (!(await statOf(journal))?.size) continue
    const hint = 'Close any programs that are using that database, or specify a different file.'
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `cannot restore to this path because the journal file ${journal} exists`,
      { hint },
    )
  }
}
