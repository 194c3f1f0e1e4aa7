import type { AddressCommand, AddressReport } from './address-messages.ts'
import type { CheckpointCommand, CheckpointReport } from './checkpoint-messages.ts'
import type { DatabaseCommand, DatabaseReport } from './database-messages.ts'
import type { EvictionCommand, EvictionReport } from './eviction-messages.ts'
import type { IntegrityCommand, IntegrityReport } from './integrity-messages.ts'
import type { ReplicationCommand, ReplicationReport } from './replication-messages.ts'
import type { RequestCommand, RequestReport } from './request-messages.ts'
import type { SlowStatementReport } from './slow-statement-messages.ts'

/**
 * Commands of the replica to the SQL worker. The replica owns the log, sessions, and sequence
 * numbers; the SQL worker owns pages, connections, and writer queues.
 *
 * Commands and reports arrive in the order in which they were sent. A report repeats the `requestId`
 * of the command that it answers. Databases are named by their ids.
 */
export type SqlCommand =
  | RequestCommand
  | ReplicationCommand
  | DatabaseCommand
  | CheckpointCommand
  | EvictionCommand
  | IntegrityCommand
  | AddressCommand

/** Reports of the SQL worker to the replica. */
export type SqlReport =
  | RequestReport
  | ReplicationReport
  | DatabaseReport
  | CheckpointReport
  | EvictionReport
  | IntegrityReport
  | AddressReport
  | SlowStatementReport

/** `transfer` lists buffers that are moved instead of copied. */
export type SendReport = (report: SqlReport, transfer?: readonly ArrayBuffer[]) => void
