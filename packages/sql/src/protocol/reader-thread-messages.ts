import type { StoreAddress } from '@quorumlite/sqlite'
import type { Statement } from '@quorumlite/wire'
import type { SqlReport } from './messages.ts'
import type {
  CancelCommand,
  CommitCommand,
  GrantCreditCommand,
  RollbackCommand,
  StepCommand,
} from './request-messages.ts'

/** Commands of the SQL worker to a reader thread. Its reports are passed on to the replica as they are. */
export type ReaderCommand =
  | ReaderQuery
  | ReaderBegin
  | ReaderCheck
  | StepCommand
  | CommitCommand
  | RollbackCommand
  | GrantCreditCommand
  | CancelCommand
  | CloseStoreCommand

export interface ReaderQuery {
  readonly kind: 'query'
  readonly requestId: number
  readonly store: StoreAddress
  readonly statement: Statement
  readonly credit: number
}
export interface ReaderBegin {
  readonly kind: 'begin'
  readonly requestId: number
  readonly transaction: number
  readonly store: StoreAddress
}
/** Checks the copy of a file before it is imported. Answer: `rolledBack` if it passed, otherwise `refused`. */
export interface ReaderCheck {
  readonly kind: 'check'
  readonly requestId: number
  readonly store: StoreAddress
}
/** The store is closed: ends its reads. */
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
      | 'slowStatement'
  }
>

/** `transfer` lists buffers that are moved instead of copied. */
export type SendReaderReport = (report: ReaderReport, transfer?: readonly ArrayBuffer[]) => void
