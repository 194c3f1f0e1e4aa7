import type { SharedVersion, StoreAddress } from '@quorumlite/sqlite'
import type { Statement } from '@quorumlite/wire'
import type {
  AddressCommand,
  AddressReport,
  IntegrityCommand,
  IntegrityReport,
  CheckpointCommand,
  CheckpointReport,
} from './page-messages.ts'
import type {
  DatabaseCommand,
  DatabaseReport,
  ReplicationCommand,
  ReplicationReport,
} from './replication-messages.ts'
import type {
  RequestCommand,
  RequestOwner,
  RequestReport,
  CancelCommand,
  CommitCommand,
  GrantCreditCommand,
  QueryCommand,
  RollbackCommand,
  StepCommand,
  TransactionTime,
} from './request-messages.ts'

/**
 * Commands of the replica to the SQL worker. The replica owns the log, sessions, and sequence
 * numbers; the SQL worker owns pages, connections, and writer queues.
 *
 * Commands and reports arrive in the order in which they were sent. A report repeats the
 * `requestId` of the command that it answers. Databases are named by their ids.
 */
export type SqlCommand =
  | RequestCommand
  | ReplicationCommand
  | DatabaseCommand
  | CheckpointCommand
  | IntegrityCommand
  | AddressCommand

/** Reports of the SQL worker to the replica. */
export type SqlReport =
  | RequestReport
  | ReplicationReport
  | DatabaseReport
  | CheckpointReport
  | IntegrityReport
  | AddressReport

/** `transfer` lists buffers that are moved instead of copied. */
export type SendReport = (report: SqlReport, transfer?: readonly ArrayBuffer[]) => void

/**
 * Commands of the SQL worker to a reader thread. Its reports are passed on to the replica as they
 * are.
 */
export type ReaderCommand =
  | ReaderQuery
  | ReaderBegin
  | StepCommand
  | CommitCommand
  | RollbackCommand
  | GrantCreditCommand
  | CancelCommand
  | CloseStoreCommand

/** A database that a read attaches under an alias. */
export interface Attached<Store> {
  readonly alias: string
  readonly store: Store
}

interface ReaderRead {
  readonly owner: RequestOwner
  readonly attached: readonly Attached<StoreAddress>[]
}

export interface ReaderQuery extends ReaderRead, Pick<QueryCommand, 'time'> {
  readonly kind: 'query'
  readonly requestId: number
  readonly store: StoreAddress
  readonly statement: Statement
  readonly credit: number
}
export interface ReaderBegin extends ReaderRead {
  readonly kind: 'begin'
  readonly requestId: number
  readonly transaction: number
  readonly time: TransactionTime | undefined
  readonly store: StoreAddress
  readonly shared?: SharedSnapshot | undefined
}
/** The snapshot on which a read-only transaction continues, with its log index. */
export interface SharedSnapshot {
  readonly version: SharedVersion
  readonly index: number
}
/** Ends the reads of a store that is being closed. */
export interface CloseStoreCommand {
  readonly kind: 'closeStore'
  readonly storeId: number
}

export type ReaderReport = Extract<
  SqlReport,
  {
    kind:
      | 'rows'
      | 'refused'
      | 'begun'
      | 'stepped'
      | 'rolledBack'
      | 'transactionEnded'
      | 'statementCounts'
      | 'sqlTime'
  }
>

/** `transfer` lists buffers that are moved instead of copied. */
export type SendReaderReport = (report: ReaderReport, transfer?: readonly ArrayBuffer[]) => void
