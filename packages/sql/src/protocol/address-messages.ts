import type { EngineSharing, StoreAddress } from '@quorumlite/sqlite'
import type { Refused } from './request-messages.ts'

// The replica and the host thread read pages in place, without the SQL worker. These messages tell
// both of them where the pages of each database are.

/** Answer: `readerAttached`, after a `databaseAddress` for each database; `refused` if the memory is not shared. */
export interface AttachReaderCommand {
  readonly kind: 'attachReader'
  readonly requestId: number
}
/** The reader was closed, or has failed. No answer. */
export interface DetachReaderCommand {
  readonly kind: 'detachReader'
  readonly reader: number
}
/** Loads the database if it is evicted. No answer. */
export interface LoadDatabaseCommand {
  readonly kind: 'loadDatabase'
  readonly database: number
}
export type AddressCommand = AttachReaderCommand | DetachReaderCommand | LoadDatabaseCommand

export interface ReaderAttached {
  readonly kind: 'readerAttached'
  readonly requestId: number
  readonly sharing: EngineSharing
  readonly reader: number
}
/**
 * The pages of a database have a new address, or none. The order among all reports holds: when
 * `applied` arrives, all changes of addresses up to that index have arrived.
 */
export interface DatabaseAddress {
  readonly kind: 'databaseAddress'
  readonly database: number
  readonly name: string
  /** 'evicted': `loadDatabase` brings the pages back. Undefined: the database was dropped or replaced. */
  readonly store: StoreAddress | 'evicted' | undefined
}
/** The shared memory is not used any more, and all addresses were withdrawn. Readers have to attach again. */
export interface EngineFailed {
  readonly kind: 'engineFailed'
}
export type AddressReport = EngineFailed | ReaderAttached | DatabaseAddress | Refused
