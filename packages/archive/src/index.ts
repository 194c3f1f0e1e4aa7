// @quorumlite/archive: a continuous archive of a cluster, and restores from it. docs/formats.md has
// its objects.

// First, because it defines Symbol.dispose where Node 20 lacks it.
import '@quorumlite/runtime'

export type { Archive } from './api/archive.ts'
export { ArchiveError, type NearestStates } from './api/archive-error.ts'
export type * from './api/options.ts'
export type * from './api/results.ts'
