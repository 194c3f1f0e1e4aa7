// Operations on the data directories of nodes that do not run. They load storage and SQLite into the calling thread when called.

import type { RecoverOptions, RecoverResult } from './offline/recover.ts'

/**
 * Continues a cluster whose majority is lost for good. The directory with the best log becomes the only voter of a new timeline.
 * The data of the others is set aside, so that they join it at their next start. Writes that only lost nodes had are missing.
 *
 * Needs memory for the largest database, and disk space for a second copy of all. After a crash it can be called again.
 *
 * @throws QuorumliteError STORAGE_LOCKED if a node runs; INVALID_ARGUMENT, STORAGE_DAMAGED, DISK_FULL, ABORTED
 * @example
 * const { recovered } = await recover(['data/node-1'], { confirm: (plan) => !plan.hasMajority })
 */
export async function recover(
  dataDirs: readonly string[],
  options: RecoverOptions,
): Promise<RecoverResult> {
  return (await import('./offline/recover.ts')).recover(dataDirs, options)
}

/**
 * Moves the data of a node into a subdirectory, so that the node joins as a new member at its next start. Returns the path of the
 * subdirectory; undefined if the node has no data.
 *
 * @throws QuorumliteError STORAGE_LOCKED if the node runs, INVALID_ARGUMENT
 */
export async function setDataAside(dataDir: string): Promise<string | undefined> {
  return (await import('./offline/recover.ts')).setDataAside(dataDir)
}
