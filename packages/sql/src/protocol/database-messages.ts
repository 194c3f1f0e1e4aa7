import type { Failure, MemoryStatus } from '@quorumlite/wire'
import type { PageBatch } from './page-batch.ts'

// Databases are created, copied, restored, and dropped.

export type DatabaseCommand =
  | CreateDatabaseCommand
  | CopyDatabaseCommand
  | RestorePagesCommand
  | FinishRestoreCommand
  | DiscardUnfinishedRestoresCommand
  | DropDatabaseCommand
  | ResetDatabasesCommand
  | VerifyDatabaseCommand
  | SetSizeLimitCommand
  | MeasureMemoryCommand

export type DatabaseReport = Started | SqlFailed | MemoryReport

/** Creates a database. With `page1` it is complete, otherwise `restorePages` follows. */
export interface CreateDatabaseCommand {
  readonly kind: 'createDatabase'
  readonly database: number
  readonly name: string
  /** Databases of one family may have pages in common; 0: unknown. */
  readonly family: number
  readonly page1?: Uint8Array
}
/**
 * Copies the committed content of `source`. During recovery (`verify` is false) restored pages may be
 * ahead of the log, and `source` may have changed: if the copy itself has restored pages, it gets those.
 */
export interface CopyDatabaseCommand {
  readonly kind: 'copyDatabase'
  readonly database: number
  readonly name: string
  readonly family: number
  readonly source: number
  readonly pageCount: number
  /** 16 hex digits. */
  readonly checksum: string
  readonly verify: boolean
}
/** Pages of a new database, from a checkpoint or a snapshot. */
export interface RestorePagesCommand {
  readonly kind: 'restorePages'
  readonly database: number
  readonly pages: PageBatch
}
export interface FinishRestoreCommand {
  readonly kind: 'finishRestore'
  readonly database: number
  readonly pageCount: number
  /** 16 hex digits. Absent if pages may be ahead of the checkpoint: `verifyDatabase` follows. */
  readonly checksum?: string
}
/** Frees restored pages of databases that the log does not have. */
export interface DiscardUnfinishedRestoresCommand {
  readonly kind: 'discardUnfinishedRestores'
}
/** Drops a database. Its requests and transactions fail. */
export interface DropDatabaseCommand {
  readonly kind: 'dropDatabase'
  readonly database: number
}
/** Drops all databases and their size limits. The only command that runs after `corruption`. */
export interface ResetDatabasesCommand {
  readonly kind: 'resetDatabases'
}
/** Compares the committed state with the checksum in the log. A difference is reported as `corruption`. */
export interface VerifyDatabaseCommand {
  readonly kind: 'verifyDatabase'
  readonly database: number
  readonly checksum: string
}
export interface SetSizeLimitCommand {
  readonly kind: 'setSizeLimit'
  /** 0: the default of all databases. */
  readonly database: number
  /** 0: removes the limit of the database. */
  readonly pagesMax: number
}
/** Answer: `memory`. */
export interface MeasureMemoryCommand {
  readonly kind: 'measureMemory'
  readonly requestId: number
}

/** The first report. */
export interface Started {
  readonly kind: 'started'
  readonly sqliteVersion: string
  /** The only page of an empty database. */
  readonly blankPage1: Uint8Array
  /** The checksum of an empty database, 16 hex digits. */
  readonly blankChecksum: string
}
/** The SQL worker stops, because of a bug or because it has no memory. The node fails with this cause. */
export interface SqlFailed {
  readonly kind: 'sqlFailed'
  readonly failure: Failure
}
export interface MemoryReport extends MemoryFigures {
  readonly kind: 'memory'
  readonly requestId: number
}
/** The WebAssembly memory that all databases of the node share. */
export type MemoryFigures = Omit<MemoryStatus, 'residentBytes' | 'heapBytes'>
