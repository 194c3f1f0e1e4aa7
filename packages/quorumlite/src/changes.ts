/**
 * APIs for reacting to a database's commits: the change feed (CDC), webhooks, changesets, live
 * queries and the transactional outbox. See changes.md, live-queries.md and outbox.md in
 * docs/guides.
 *
 * @module quorumlite/changes
 */

export {
  applyChangeset,
  type Change,
  type ChangeBatch,
  changes,
  type ChangesetStep,
  type ChangesetTarget,
  type ChangeSettings,
  changeSettings,
  type ChangesOptions,
  type ChangeStream,
  type Cursor,
  deliverMessages,
  deliverWebhook,
  disableChanges,
  enableChanges,
  type EnableChangesOptions,
  InvalidText,
  listWebhooks,
  type LiveQuery,
  liveQuery,
  type LiveQueryOptions,
  message,
  type MessageDelivery,
  type MessageDeliveryOptions,
  type MessageEffect,
  type MessageHandlers,
  OUTBOX_SCHEMA,
  removeWebhook,
  type RowChange,
  type TableInfo,
  toChangeset,
  trimChanges,
  type WebhookDelivery,
  type WebhookInfo,
  type WebhookOptions,
} from '@quorumlite/feed'
