// The operations of all clients and their results, as input for the checkers.

import type { SqlValue } from '@quorumlite/wire'
import type { BankRead } from '../../../checkers/bank.ts'
import type { CounterRead } from '../../../checkers/counter.ts'
import type { ListStep, ListTransaction } from '../../../checkers/list-append.ts'
import type { RegisterAction, RegisterOperation } from '../../../checkers/register.ts'
import type { SetRead } from '../../../checkers/set.ts'
import type { JournalAtIndex, JournalPart } from '../checks/committed-reads.ts'
import type { Refusal } from '../checks/slot-claims.ts'
import type { CopyRead } from './database-copy.ts'

export interface Sql {
  readonly sql: string
  readonly params: SqlValue[]
}

/** One write, with the outcome that its client knows. */
export interface Write {
  /** Unique in the run; the write inserts it into the journal. */
  readonly number: number
  /** Index of the client. */
  readonly client: number
  readonly call: number
  return: number
  outcome: 'executed' | 'not executed' | 'unknown'
  /** The log index of its commit, if its client has learned that. */
  index?: number
  /** Its statements that change data, in order. */
  statements: Sql[]
  // At most one of these is set, for the checker of that kind of write.
  register?: { readonly key: number; readonly action: RegisterAction }
  steps?: ListStep[]
  counter?: { value: number | undefined }
  slot?: number
}

export class History {
  readonly writes: Write[] = []
  readonly registerReads: RegisterOperation[] = []
  readonly listReads: ListTransaction[] = []
  /** The steps of every run of a callback, even if its transaction failed or ran again. */
  readonly callbackRuns: ListStep[][] = []
  readonly bankReads: BankRead[] = []
  readonly counterReads: CounterRead[] = []
  readonly journalReads: SetRead[] = []
  /** Journal reads with session consistency, by client. */
  readonly sessionReads: SetRead[][] = []
  /** Journal rows that any read returned, including stale reads and transactions that failed. */
  readonly journals: JournalPart[] = []
  /** The end of the journal as queries have seen it, with the positions of their results. */
  readonly journalEnds: JournalAtIndex[] = []
  readonly refusals: Refusal[] = []
  readonly copies: CopyRead[] = []
  readonly longReads: CopyRead[] = []
  /** Found during the run. */
  readonly violations: string[] = []
}
