// @quorumlite/feed: the change feed, its sinks, and live queries, on top of the driver.

export type * from './change-types.ts'
export { changes, type ChangesOptions, type ChangeStream } from './change-stream.ts'
export { batchToJsonPieces, changesetToJson } from './changes-to-json.ts'
export { readFeedExtent } from './reading/read-feed.ts'
export { deliverWebhook, type WebhookDelivery } from './webhook/deliver-webhook.ts'
export type { WebhookOptions } from './webhook/options.ts'
export {
  listWebhooks,
  removeWebhook,
  type WebhookError,
  type WebhookInfo,
} from './webhook/webhook-state.ts'
export {
  convertedLiveQuery,
  type LiveQuery,
  liveQuery,
  type LiveQueryOptions,
} from './live/live-query.ts'
export {
  deliverMessages,
  type MessageDelivery,
  type MessageDeliveryOptions,
} from './outbox/deliver-messages.ts'
export type { MessageEffect, MessageHandlers } from './outbox/deliver-oldest.ts'
export { message, OUTBOX_SCHEMA } from './outbox/message.ts'
export { valueToJson } from './value-json.ts'
export {
  type ChangeSettings,
  changeSettings,
  disableChanges,
  enableChanges,
  type EnableChangesOptions,
} from './capture/enable-changes.ts'
export { trimChanges, type TrimChangesOptions } from './trim-changes.ts'
export { applyChangeset, type ChangesetTarget } from './changeset/apply-changeset.ts'
export { type ChangesetStep, toChangeset } from './changeset/to-changeset.ts'
export { InvalidText } from './invalid-text.ts'

// The DuckDB sync, file replicas and offline sync are built on these. They are not public API.
export {
  type CommitListener,
  type CommitSubscription,
  replaceCommitWatch,
  watchAllCommits,
  watchCommits,
} from '@quorumlite/client/internal'
export { captureTables } from './capture/automatic-feed.ts'
export { toPortableStatement } from './changeset/portable-statement.ts'
export { catchUp } from './catch-up.ts'
export type { ChangeSelection } from './reading/change-reader.ts'
export { readFeedContents, readSchemaObjects } from './reading/read-schema.ts'
export { mayPass } from './reading/retrying-source.ts'
export { identityOf, rowidName, valueIdentity } from './row-identity.ts'
