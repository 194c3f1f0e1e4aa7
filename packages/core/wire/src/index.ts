// Everything that quorumlite processes send to each other: messages, frames, SQL values, errors,
// limits.

export type { OneOf } from '../generated/messages.js'
export * from './messages/access.ts'
export type * from './messages/activity.ts'
export type * from './messages/client-request.ts'
export type * from './messages/client-response.ts'
export * from './messages/fleet.ts'
export type * from './messages/handshake-frame.ts'
export type * from './messages/keys.ts'
export type * from './messages/log-entry.ts'
export type * from './messages/node-description.ts'
export type * from './messages/node-metrics.ts'
export type * from './messages/node-status.ts'
export type * from './messages/replicated-state.ts'
export * from './messages/roles.ts'
export type * from './messages/snapshot-frame.ts'
export type * from './messages/statement.ts'

export { decodeClientRequest, encodeClientRequest } from './codecs/client-request-codec.ts'
export { decodeClientResponse, encodeClientResponse } from './codecs/client-response-codec.ts'
export { decodeNodeDescription, encodeNodeDescription } from './codecs/discovery-codec.ts'
export {
  type ControlFrame,
  decodeControlFrame,
  encodeControlFrame,
  isControlFrame,
} from './codecs/control-codec.ts'
export { decodeEntryPayload, encodeEntryPayload } from './codecs/entry-codec.ts'
export { encodeFleetChange } from './codecs/fleet-codec.ts'
export {
  decodeHandshakeFrame,
  encodeHandshakeFrame,
  MAC_BYTES,
  NONCE_BYTES,
} from './codecs/handshake-codec.ts'
export {
  decodeJoinGrant,
  decodeKeyHistory,
  encodeJoinGrant,
  encodeKeyHistory,
} from './codecs/keys-codec.ts'
export {
  decodeRaftFrame,
  encodeRaftFrame,
  encodeRaftFrames,
  type RaftFrame,
} from './codecs/raft-codec.ts'
export {
  decodeRecordedFailure,
  decodeRecordedResult,
  decodeResultList,
  decodeStatementResult,
  decodeDescription,
  encodeDescription,
  encodeRecordedResult,
  encodeResultList,
  encodeStatementResult,
} from './codecs/result-codec.ts'
export { decodeSnapshotFrame, encodeSnapshotFrame } from './codecs/snapshot-codec.ts'
export {
  decodeMemberChange,
  decodeReplicatedState,
  encodeMemberChange,
  encodeReplicatedState,
  storedDatabases,
} from './codecs/state-codec.ts'
export {
  canCoalesce,
  coalesceWrites,
  decodeBatch,
  decodeStatement,
  decodeWrites,
  encodeBatch,
  encodeMigrationLabels,
  encodeStatement,
  encodeWrite,
  peekBatchSql,
  peekLogsSql,
  peekMigrationLabels,
  peekSql,
  peekSqlAt,
  queuedBytes,
  splitWrites,
} from './codecs/statement-codec.ts'

export { toBuffer, toHex } from './to-buffer.ts'
export { checksumAt, checksumFromHex, checksumToHex } from './checksum-hex.ts'
export * from './commit-header.ts'
export * from './commit-records.ts'
export * from './error-codes.ts'
export * from './errors.ts'
export * from './messages/timeline.ts'
export {
  constraintCode,
  currentCode,
  errorToFailure,
  failureToError,
  type Failure,
} from './failure.ts'
export { toFileError } from './file-error.ts'
export { encodeFrame, frameParts, FrameReader } from './frame.ts'
export * from './messages/lease-message.ts'
export * from './limits.ts'
export { flattenMetric, toPrometheusText } from './monitoring/prometheus-text.ts'
export { redactFailedSql, redactSql } from './monitoring/redact-sql.ts'
export { normalizeSql, SqlNormalizer, withEllipsis } from './monitoring/sql-normalizer.ts'
export * from './messages/statement-statistics.ts'
export * from './name-rules.ts'
export { OneTimeStream } from './collections/one-time-stream.ts'
export { SequentialIdMap } from './collections/sequential-id-map.ts'
export * from './sql/change-format.ts'
export { compareDecimals } from './sql/compare-decimals.ts'
export * from './sql/portable-schema.ts'
export { hasKeyedCursor } from './codecs/keyed-cursor.ts'
export * from './sql/feed-access.ts'
export * from './sql/feed-queries.ts'
export { DroppedParents } from './sql/dropped-parents.ts'
export {
  findNewFault,
  type ForeignKey,
  type ForeignKeyFaults,
  hasFaults,
  type Queries,
  readForeignKeyFaults,
  readForeignKeys,
  readParentColumns,
  runQueries,
} from './sql/foreign-key-check.ts'
export { MigrationWrites } from './sql/migration-writes.ts'
export { parseTableWrites, replacesTable, type TableWrite } from './sql/table-writes.ts'
export { groupedTokens, splitDefinition } from './browser/grouped-tokens.ts'
export * from './sql/internal-statements.ts'
export * from './sql/node-overrides.ts'
export * from './sql/schema-text.ts'
export {
  type IntegerMode,
  type Real,
  real,
  type SqlParameter,
  type SqlParameters,
  type SqlValue,
} from './sql/sql-value.ts'
export { inSqliteOrder, numbersToBind, orderParameters } from './sql/order-parameters.ts'
export type * from './sql/local-connection.ts'
export type * from './sql/page-cache.ts'
export { OWN_TABLES } from './sql/own-tables.ts'
export { postgresHint } from './sql/postgres-hints.ts'
export * from './sql/script-errors.ts'
export * from './sql/slow-path.ts'
export * from './codecs/statement-log.ts'
export * from './sql/table-grants.ts'
export * from './sql/table-list.ts'
export * from './sql/table-projection.ts'
export { beginsMigration } from './sql/begins-migration.ts'
export { createsTemporaryObject } from './sql/temporary-objects.ts'
export * from './browser/index.ts'
export * from './clock-uncertainty.ts'
export { sampleBtree } from './database-file/sample-btree.ts'
export { DamagedFile } from './virtual-indexes/bytes.ts'
export { type ScrubPlan, scrubPages } from './database-file/scrub-pages.ts'
export { dumpIndex, withIndexRows, withoutIndexRows } from './virtual-indexes/dump-indexes.ts'
export type { SeekRow } from './virtual-indexes/shadow-rows.ts'
export { virtualIndexOf } from './virtual-indexes/virtual-index.ts'
export * from './limit-errors.ts'
export * from './options/check-options.ts'
export * from './options/duration.ts'
export * from './options/node-limits.ts'
export type { OptionRule, OptionRules } from './options/option-rules.ts'
export * as rule from './options/option-rules.ts'
export { Tally } from './collections/tally.ts'
export * from './codecs/rows-memory.ts'
export * from './codecs/value-codec.ts'
export * from './version.ts'
export { type Attachment, checkAttachments, writeWithAttachments } from './sql/attachments.ts'
export { keyAt, REQUEST_IDENTITY_VERSION } from './messages/request-key.ts'
export {
  type CommittedHistory,
  haveDiverged,
  isInHistory,
  type LogHistory,
} from './messages/log-history.ts'
export { LEASE_CONSTRAINT, LEASE_DEFINITION, LEASE_TABLE } from './sql/lease-table.ts'
export { PRODUCT_VERSION } from './product-version.ts'
