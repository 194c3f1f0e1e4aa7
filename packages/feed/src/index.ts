// @quorumlite/feed: the change feed, its sinks, and live queries, on top of the driver.

export type * from './change.ts'
export type { ChangesOptions, ChangeStream } from './change-stream.ts'
export { type LiveQuery, liveQuery, type LiveQueryOptions } from './live/live-query.ts'
export { valueToJson } from './value-json.ts'
export {
  type ChangeSettings,
  changeSettings,
  disableChanges,
  enableChanges,
  type EnableChangesOptions,
} from './capture/capture-settings.ts'
